using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Client.Administering;

/// <summary>Sends DescribeQuorum for the metadata partition. Stateless.</summary>
internal static class QuorumRequests
{
    public static DescribeQuorumRequest CreateRequest() =>
        new() { Topics = [new() { TopicName = "__cluster_metadata", Partitions = [new() { PartitionIndex = 0 }] }] };

    public static async Task<DescribeQuorumResponse> DescribeAsync(AdminCalls calls, Deadline deadline)
    {
        try
        {
            return await calls
                .SendAsync<DescribeQuorumResponse>(RequestTarget.Any, CreateRequest(), "quorum", GetError, deadline)
                .ConfigureAwait(false);
        }
        catch (BarnabasException error) when (error.Error == ErrorCode.NotLeaderOrFollower)
        {
            throw new BarnabasException(
                error.Error,
                $"there is no active controller: start the controllers that are down ({error.Message})",
                error
            );
        }
    }

    public static DescribeQuorumResponse.PartitionData GetPartition(DescribeQuorumResponse response) =>
        AdminCalls.GetSingle(AdminCalls.GetSingle(response.Topics).Partitions);

    private static (ErrorCode Error, string? Message) GetError(DescribeQuorumResponse response) =>
        response.ErrorCode != ErrorCode.None
            ? (response.ErrorCode, response.ErrorMessage)
            : (GetPartition(response).ErrorCode, GetPartition(response).ErrorMessage);
}
