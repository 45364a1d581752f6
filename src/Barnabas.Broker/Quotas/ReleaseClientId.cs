using System.Buffers.Text;
using System.Text;
using Barnabas.Base;
using Barnabas.Cluster.Metadata;

namespace Barnabas.Broker.Quotas;

/// <summary>
/// The client ID with which a broker releases scheduled records to another broker. Those records were charged to a quota when they were
/// produced, so a release is exempt. The ID contains the broker's incarnation ID, which is random and which only nodes can read, so that a
/// client cannot claim the exemption even in a cluster without an authorizer. Stateless.
/// </summary>
internal static class ReleaseClientId
{
    /// <summary>Returns the client ID of a broker process.</summary>
    public static string Create(int nodeId, Uuid incarnationId) => $"broker-{nodeId}-schedules-{incarnationId}";

    /// <summary>Returns whether a client ID, in UTF-8, is that of a registered broker.</summary>
    public static bool IsValid(ReadOnlySpan<byte> clientId, MetadataImage image) =>
        clientId.StartsWith("broker-"u8)
        && Utf8Parser.TryParse(clientId["broker-".Length..], out int nodeId, out _)
        && image.Brokers.Find(nodeId) is { } broker
        && Ascii.Equals(clientId, Create(nodeId, broker.IncarnationId));
}
