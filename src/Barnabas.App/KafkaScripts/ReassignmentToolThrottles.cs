using System.Globalization;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.Reassigning;

namespace Barnabas.App.KafkaScripts;

/// <summary>
/// The throttles of <c>kafka-reassign-partitions</c>. Like Kafka's tool, it overwrites and removes the settings regardless of their origin,
/// so that either tool can verify what the other has started. Immutable.
/// </summary>
internal sealed class ReassignmentToolThrottles(Admin admin, TextWriter output, CancellationToken token)
{
    /// <summary>Throttles the plan and the running reassignments. A negative rate sets no throttle.</summary>
    public async Task SetAsync(ClusterSnapshot cluster, List<Assignment> plan, long rate, long dirRate)
    {
        if (rate >= 0 || dirRate >= 0)
        {
            output.WriteLine(
                "Warning: You must run --verify periodically, until the reassignment completes, to ensure the throttle is removed."
            );
        }

        if (rate >= 0)
        {
            var running = PartitionMove.FindRunning(cluster).ToDictionary(move => move.Partition);
            var moves = plan.Select(each => new PartitionMove(
                    each.Partition,
                    running.GetValueOrDefault(each.Partition)?.From ?? cluster.Partitions[each.Partition].Replicas,
                    each.Replicas,
                    0
                ))
                .UnionBy(running.Values, move => move.Partition)
                .ToList();
            foreach (var topic in moves.GroupBy(move => move.Partition.Topic))
            {
                string List(Func<PartitionMove, IEnumerable<int>> select) =>
                    string.Join(
                        ',',
                        topic.SelectMany(select, (move, id) => $"{move.Partition.Partition}:{id}").Order(StringComparer.Ordinal)
                    );
                await admin
                    .Configs.SetAsync(
                        ConfigResource.Topic(topic.Key),
                        new Dictionary<string, string?>
                        {
                            [MoveThrottle.LeaderReplicasKey] = List(move => move.From),
                            [MoveThrottle.FollowerReplicasKey] = List(move => move.Adding),
                        },
                        token
                    )
                    .ConfigureAwait(false);
            }

            var brokers = moves.SelectMany(move => move.From.Union(move.To)).Intersect(cluster.LiveBrokers);
            await SetAsync(brokers.Select(ConfigResource.Broker), rate, MoveThrottle.LeaderRateKey, MoveThrottle.FollowerRateKey)
                .ConfigureAwait(false);
            output.WriteLine($"The inter-broker throttle limit was set to {rate} B/s");
        }

        if (dirRate >= 0)
        {
            await SetAsync(
                    plan.SelectMany(each => each.LogDirs.Keys).Distinct().Select(ConfigResource.Broker),
                    dirRate,
                    MoveThrottle.LogDirRateKey
                )
                .ConfigureAwait(false);
            output.WriteLine($"The replica-alter-dir throttle limit was set to {dirRate} B/s");
        }
    }

    /// <summary>Removes the throttles of all live brokers, and of the plan's topics.</summary>
    public async Task ClearAsync(ClusterSnapshot cluster, List<Assignment> plan)
    {
        var brokers = cluster.LiveBrokers.Order().ToList();
        output.WriteLine($"Clearing broker-level throttles on broker{(brokers.Count == 1 ? "" : "s")} {string.Join(',', brokers)}");
        await SetAsync(
                brokers.Select(ConfigResource.Broker),
                null,
                MoveThrottle.LeaderRateKey,
                MoveThrottle.FollowerRateKey,
                MoveThrottle.LogDirRateKey
            )
            .ConfigureAwait(false);
        var topics = plan.Select(each => each.Partition.Topic).Intersect(cluster.Topics.Select(topic => topic.Name)).ToList();
        output.WriteLine($"Clearing topic-level throttles on topic{(topics.Count == 1 ? "" : "s")} {string.Join(',', topics)}");
        await SetAsync(topics.Select(ConfigResource.Topic), null, MoveThrottle.LeaderReplicasKey, MoveThrottle.FollowerReplicasKey)
            .ConfigureAwait(false);
    }

    private Task SetAsync(IEnumerable<ConfigResource> resources, long? value, params string[] keys) =>
        Task.WhenAll(
            resources.Select(resource =>
                admin.Configs.SetAsync(resource, keys.ToDictionary(key => key, _ => value?.ToString(CultureInfo.InvariantCulture)), token)
            )
        );
}
