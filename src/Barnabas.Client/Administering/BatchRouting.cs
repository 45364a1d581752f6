using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Client.Administering;

/// <summary>Finds the brokers for the items of a batched request. Immutable.</summary>
/// <param name="GetTarget">Returns the broker of one item.</param>
/// <param name="GroupAsync">Groups items by their broker.</param>
internal sealed record BatchRouting<TKey>(Func<TKey, RequestTarget> GetTarget, Func<TKey[], Deadline, Task<TKey[][]>> GroupAsync);

/// <summary>The routings to leaders and to coordinators. Stateless.</summary>
internal static class BatchRouting
{
    public static BatchRouting<TopicPartition> ToLeaders(AdminCalls calls) =>
        new(
            partition => new RequestTarget.Leader(partition.Topic, partition.Partition),
            async (partitions, deadline) =>
            {
                var view = await calls
                    .GetMetadataAsync([.. partitions.Select(each => each.Topic).Distinct()], deadline)
                    .ConfigureAwait(false);
                return
                [
                    .. partitions
                        .GroupBy(each => view.Topics[each.Topic].Partitions.ElementAtOrDefault(each.Partition)?.Leader)
                        .Select(led => led.ToArray()),
                ];
            }
        );

    public static BatchRouting<string> ToCoordinators(AdminCalls calls, CoordinatorKind kind = CoordinatorKind.Group) =>
        new(
            key => new RequestTarget.Coordinator(kind, key),
            async (keys, deadline) =>
            {
                var response = await calls
                    .SendAsync<FindCoordinatorResponse>(
                        RequestTarget.Any,
                        version => FindCoordinatorMessages.CreateRequest(kind, keys, version),
                        _ => ErrorCode.None,
                        deadline,
                        short.MaxValue
                    )
                    .ConfigureAwait(false);
                var nodes = response
                    .Coordinators.Where(each => each.ErrorCode == ErrorCode.None || each.ErrorCode.IsRetriable())
                    .DistinctBy(each => each.Key)
                    .ToDictionary(each => each.Key, each => each.NodeId);

                // Each batch is sent to the coordinator of its first key, which would otherwise be looked up again.
                foreach (var first in response.Coordinators.Where(each => each.ErrorCode == ErrorCode.None).DistinctBy(each => each.NodeId))
                {
                    calls.AddCoordinator(kind, first);
                }

                // A key that is denied, or that a broker before Kafka 3.0 cannot look up with others, gets its own request.
                return
                [
                    .. keys.GroupBy(key => nodes.TryGetValue(key, out var node) ? (node, null) : (-1, key)).Select(each => each.ToArray()),
                ];
            }
        );
}
