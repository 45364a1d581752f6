using Barnabas.Base;
using Barnabas.Broker.Raft;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Admin.Cluster;

/// <summary>Tells who leads the metadata quorum, who votes in it and how far everyone is: what its leader knows.</summary>
public sealed class DescribeQuorumHandler(AdminContext context)
    : ControllerHandler<DescribeQuorumRequest, DescribeQuorumResponse>(context, ApiKey.DescribeQuorum)
{
    // The request does not say how long the client waits.
    private const long PatienceMs = 10_000;

    /// <inheritdoc/>
    protected override long TimeoutMs(DescribeQuorumRequest request) => PatienceMs;

    /// <inheritdoc/>
    protected override DescribeQuorumResponse Failed(DescribeQuorumRequest request, ErrorCode error) =>
        QuorumDescription.Of(Context.Quorum, request, version: 0);
}
