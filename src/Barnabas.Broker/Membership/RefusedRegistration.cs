using Barnabas.Base;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Log.Directories;

namespace Barnabas.Broker.Membership;

/// <summary>
/// Explains why the controller rejected a broker's registration. The response has only an error code, so the reason is derived from the
/// metadata, which the broker has fetched by then. Stateless.
/// </summary>
internal static class RefusedRegistration
{
    /// <summary>Returns a message with the reason and the remedy.</summary>
    public static string Explain(ErrorCode error, int nodeId, IEnumerable<LogDirectory> directories, MetadataImage image) => error switch
    {
        ErrorCode.DuplicateBrokerRegistration => Twin(nodeId, image),
        ErrorCode.InvalidRegistration => Copy(nodeId, directories, image),
        ErrorCode.UnsupportedVersion => Level(image),
        _ => null,
    } ?? $"the controller rejected the registration of broker {nodeId} ({error.ProtocolName()}); compare its configuration and version with those of the other nodes";

    private static string Twin(int nodeId, MetadataImage image)
    {
        var where = image.Brokers.Find(nodeId) is { Endpoints: [var at, ..] } ? $" at {at.Host}:{at.Port}" : "";
        return $"another broker is running with node.id={nodeId}{where}; stop it, or give the newer of the two a different node.id and directory";
    }

    private static string? Copy(int nodeId, IEnumerable<LogDirectory> directories, MetadataImage image) => (
        from directory in directories
        from other in image.Brokers.Values
        where other.Id != nodeId && other.Directories.Contains(directory.Id)
        select $"{directory.Path} is a copy of a directory of broker {other.Id} (directory.id {directory.Id}); "
            + $"keep it for broker {other.Id}, and give node {nodeId} another directory")
        .FirstOrDefault();

    private static string? Level(MetadataImage image) =>
        image.Features.All.FirstOrDefault(feature => !SupportedFeatures.Has(feature.Name, feature.Level)) is { } lacking
            ? $"the cluster uses {lacking.Name} {lacking.Level}, which this version of Barnabas does not support; run a version that does, or lower "
                + "the level with kafka-features downgrade"
            : null;
}
