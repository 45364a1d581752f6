using Barnabas.Base;
using Barnabas.Broker.Raft;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Admin.Cluster;

/// <summary>Returns the leader's view of the metadata quorum: the leader, the voters and their replication progress.</summary>
public sealed class DescribeQuorumHandler(AdminContext context)
    : ControllerHandler<DescribeQuorumRequest, DescribeQuorumResponse>(context, ApiKey.DescribeQuorum)
{
    // The request has no timeout field.
    private const long DefaultTimeoutMs = 10_000;

    /// <inheritdoc/>
    protected override long GetTimeoutMs(DescribeQuorumRequest request) => DefaultTimeoutMs;

    /// <inheritdoc/>
    protected override DescribeQuorumResponse CreateErrorResponse(DescribeQuorumRequest request, ErrorCode error) =>
        QuorumDescription.Create(Context.Quorum, request, version: 0);
}
