using Barnabas.Base;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Log.Directories;

namespace Barnabas.Broker.Membership;

/// <summary>
/// Explains why the controller rejected a broker's registration. The response has only an error code, so the reason is derived from the
/// metadata, which the broker has fetched by then. Stateless.
/// </summary>
internal static class RegistrationErrors
{
    /// <summary>Returns a message with the reason and the remedy.</summary>
    public static string Explain(ErrorCode error, int nodeId, IEnumerable<LogDirectory> directories, MetadataImage image) =>
        error switch
        {
            ErrorCode.DuplicateBrokerRegistration => ExplainDuplicateId(nodeId, image),
            ErrorCode.InvalidRegistration => ExplainCopiedDirectory(nodeId, directories, image),
            ErrorCode.UnsupportedVersion => ExplainUnsupportedFeature(image),
            ErrorCode.KafkaStorageError => $"the active controller cannot store the registration of broker {nodeId}; "
                + "give it disk space or file descriptors, as its log says",
            _ => null,
        }
        ?? $"the controller rejected the registration of broker {nodeId} ({error.ProtocolName()}); "
            + $"compare its configuration and version with those of the other nodes";

    private static string ExplainDuplicateId(int nodeId, MetadataImage image)
    {
        var location = image.Brokers.Find(nodeId) is { Endpoints: [var endpoint, ..] } ? $" at {endpoint.Host}:{endpoint.Port}" : "";
        return $"another broker is running with node.id={nodeId}{location}; stop it, "
            + $"or give the newer of the two a different node.id and directory";
    }

    private static string? ExplainCopiedDirectory(int nodeId, IEnumerable<LogDirectory> directories, MetadataImage image) =>
        (
            from directory in directories
            from broker in image.Brokers.Values
            where broker.Id != nodeId && broker.Directories.Contains(directory.Id)
            select $"{directory.Path} is a copy of a directory of broker {broker.Id} (directory.id {directory.Id}); "
                + $"keep it for broker {broker.Id}, and give node {nodeId} another directory"
        ).FirstOrDefault();

    private static string? ExplainUnsupportedFeature(MetadataImage image) =>
        image.Features.All.FirstOrDefault(feature => !SupportedFeatures.IsSupported(feature.Name, feature.Level)) is { } unsupported
            ? $"the cluster uses {unsupported.Name} {unsupported.Level}, which this version of Barnabas does not support; "
                + $"run a version that does, or lower "
                + "the level with kafka-features downgrade"
            : null;
}
