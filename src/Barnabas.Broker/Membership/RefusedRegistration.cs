using Barnabas.Base;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Log.Directories;

namespace Barnabas.Broker.Membership;

/// <summary>
/// What the operator is told of a broker that the controller does not take. The answer is a code alone: the reason is found in the metadata,
/// which the broker has copied by then. Stateless.
/// </summary>
internal static class RefusedRegistration
{
    /// <summary>The reason and what to do, in one sentence.</summary>
    public static string Explain(ErrorCode error, int nodeId, IEnumerable<LogDirectory> directories, MetadataImage image) => error switch
    {
        ErrorCode.DuplicateBrokerRegistration => Twin(nodeId, image),
        ErrorCode.InvalidRegistration => Copy(nodeId, directories, image),
        ErrorCode.UnsupportedVersion => Level(image),
        _ => null,
    } ?? $"the controller does not take node {nodeId} as a broker ({error.ProtocolName()}); compare its settings and its version with those of the others";

    private static string Twin(int nodeId, MetadataImage image)
    {
        var where = image.Brokers.Find(nodeId) is { Endpoints: [var at, ..] } ? $" at {at.Host}:{at.Port}" : "";
        return $"another broker runs with node.id={nodeId}{where}; stop that one, or give the newer of the two its own node.id and directory";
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
            ? $"the cluster runs at {lacking.Name} {lacking.Level}, which this version of Barnabas lacks; start a version that has it, or lower "
                + "the level with kafka-features downgrade"
            : null;
}
