using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Client.Administering;

/// <summary>Sends DescribeQuorum on behalf of several admin operations. Stateless.</summary>
internal static class QuorumRequests
{
    public static async Task<DescribeQuorumResponse> DescribeAsync(AdminCalls calls, Deadline end)
    {
        var request = new DescribeQuorumRequest { Topics = [new() { TopicName = "__cluster_metadata", Partitions = [new() { PartitionIndex = 0 }] }] };
        return await calls.AskAsync<DescribeQuorumResponse>(Target.Any, request, "quorum", ErrorOf, end).ConfigureAwait(false);
    }

    public static DescribeQuorumResponse.PartitionData Partition(DescribeQuorumResponse response) =>
        AdminCalls.One(AdminCalls.One(response.Topics).Partitions);

    private static (ErrorCode Error, string? Message) ErrorOf(DescribeQuorumResponse response) =>
        response.ErrorCode != ErrorCode.None
            ? (response.ErrorCode, response.ErrorMessage)
            : (Partition(response).ErrorCode, Partition(response).ErrorMessage);
}
