using System.Globalization;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;

namespace Barnabas.Operations.Reassigning;

/// <summary>Sets and removes the replication throttles of moves, and leaves those of the operator alone. Used by one caller.</summary>
/// <remarks>
/// Another process must be able to remove a throttle after an interruption, so the settings themselves show their origin. A rate is
/// written with a leading zero, and a throttled replica <c>5:1</c> is followed by its twin <c>05:1</c>. Brokers store both forms unchanged,
/// and give them no special meaning.
/// </remarks>
internal sealed class MoveThrottle(Admin admin)
{
    public const string LeaderRateKey = "leader.replication.throttled.rate",
        FollowerRateKey = "follower.replication.throttled.rate",
        LogDirRateKey = "replica.alter.log.dirs.io.max.bytes.per.second",
        LeaderReplicasKey = "leader.replication.throttled.replicas",
        FollowerReplicasKey = "follower.replication.throttled.replicas";

    private const char Mark = '0';

    public static readonly string[] RateKeys = [LeaderRateKey, FollowerRateKey, LogDirRateKey];
    public static readonly string[] ReplicaKeys = [LeaderReplicasKey, FollowerReplicasKey];

    // A broker can describe a configuration that lacks the latest change, so this instance remembers its own changes.
    private readonly HashSet<(int Broker, string Key)> _rates = [];
    private readonly Dictionary<TopicPartition, List<(string Key, string Replica)>> _replicas = [];
    private readonly HashSet<string> _topics = [];

    // The throttles of kafka-reassign-partitions that ClearAsync removes too.
    private readonly HashSet<(string Topic, string Key, string Replica)> _adoptedReplicas = [];
    private readonly HashSet<(int Broker, string Key)> _adoptedRates = [];

    /// <summary>Returns whether a rate or a partition number has the leading zero of this program's throttles.</summary>
    public static bool IsMarked(string number) => number is [Mark, _, ..];

    /// <summary>Returns the throttled replicas of topics.</summary>
    public async Task<Dictionary<(string Topic, string Key), HashSet<string>>> ReadReplicasAsync(
        IEnumerable<string> topics,
        CancellationToken cancellationToken
    ) =>
        (await admin.Configs.GetTopicValuesAsync(topics, ReplicaKeys, cancellationToken).ConfigureAwait(false)).ToDictionary(
            each => each.Key,
            each => each.Value.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries).ToHashSet()
        );

    /// <summary>
    /// Takes over the throttles that <c>kafka-reassign-partitions</c> has set for running moves. That tool leaves no mark, but it throttles
    /// exactly the old replicas as leaders and the new ones as followers.
    /// </summary>
    public async Task AdoptAsync(MovePlan running, CancellationToken cancellationToken)
    {
        var lists = await ReadReplicasAsync(running.Moves.Select(move => move.Partition.Topic), cancellationToken).ConfigureAwait(false);
        foreach (var move in running.Moves.Where(move => move.Adding.Any()))
        {
            var replicas = GetThrottledReplicas(move).Select(each => (move.Partition.Topic, each.Key, each.Replica)).ToList();
            if (
                replicas.TrueForAll(each =>
                    lists.GetValueOrDefault((each.Topic, each.Key)) is { } list
                    && list.Contains(each.Replica)
                    && !list.Contains(Mark + each.Replica)
                )
            )
            {
                _adoptedReplicas.UnionWith(replicas);
                _adoptedRates.UnionWith(
                    GetRateKeys([move], running.Cluster.LiveBrokers).SelectMany(keys => keys, (keys, key) => (keys.Key, key))
                );
            }
        }
    }

    /// <summary>Adds a problem for each rate of the operator that would override a lower one, and a note for each other.</summary>
    /// <exception cref="BarnabasException">The principal may not describe the brokers' configuration.</exception>
    public async Task<MovePlan> CheckAsync(MovePlan plan, long bytesPerSecond, CancellationToken cancellationToken)
    {
        var problems = plan.Problems.ToList();
        var notes = plan.Notes.ToList();
        foreach (var keys in GetRateKeys(plan.Moves, plan.Cluster.LiveBrokers))
        {
            var rates = await ReadRatesAsync(keys.Key, cancellationToken).ConfigureAwait(false);
            foreach (var (key, rate) in rates.Where(rate => keys.Contains(rate.Key) && !IsMarked(rate.Value)))
            {
                if (long.TryParse(rate, CultureInfo.InvariantCulture, out var own) && own <= bytesPerSecond)
                {
                    notes.Add($"broker {keys.Key} keeps its own {key}={rate}");
                }
                else
                {
                    problems.Add(
                        $"broker {keys.Key} has its own {key}={rate}, which exceeds the throttle: remove it with "
                            + $"'barnabas config unset broker {keys.Key} {key}'"
                    );
                }
            }
        }

        return plan with
        {
            Problems = problems,
            Notes = notes,
        };
    }

    /// <summary>Throttles moves. A rate that another process changes after the first call stays in effect.</summary>
    public async Task ApplyAsync(
        IReadOnlyCollection<PartitionMove> moves,
        long bytesPerSecond,
        IReadOnlySet<int> liveBrokers,
        CancellationToken cancellationToken
    )
    {
        var marked = string.Create(CultureInfo.InvariantCulture, $"{Mark}{bytesPerSecond}");
        foreach (var keys in GetRateKeys(moves, liveBrokers))
        {
            var rates = await ReadRatesAsync(keys.Key, cancellationToken).ConfigureAwait(false);
            var due = keys.Where(key => !rates.TryGetValue(key, out var rate) || (IsMarked(rate) && !_rates.Contains((keys.Key, key))))
                .ToList();
            _rates.UnionWith(due.Select(key => (keys.Key, key)));
            await AlterAsync(ConfigResource.Broker(keys.Key), due.Select(key => (key, ConfigOperation.Set, marked)), cancellationToken)
                .ConfigureAwait(false);
        }

        var copying = moves.Where(move => move.Adding.Any()).ToList();
        var lists = await ReadReplicasAsync(copying.Select(move => move.Partition.Topic), cancellationToken).ConfigureAwait(false);
        foreach (var move in copying)
        {
            var replicas = GetThrottledReplicas(move);
            _replicas[move.Partition] =
            [
                .. replicas.Where(each =>
                    lists.GetValueOrDefault((move.Partition.Topic, each.Key)) is not { } list
                    || list.Contains(Mark + each.Replica)
                    || !(list.Contains("*") || list.Contains(each.Replica))
                ),
            ];
            _topics.Add(move.Partition.Topic);
        }

        await ChangeReplicasAsync(copying, ConfigOperation.Append, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Removes the throttled replicas of completed moves, so that the lists stay within the size limit of a value.</summary>
    public Task ReleaseAsync(IEnumerable<PartitionMove> moves, CancellationToken cancellationToken) =>
        ChangeReplicasAsync(moves.Where(move => _replicas.ContainsKey(move.Partition)), ConfigOperation.Subtract, cancellationToken);

    /// <summary>Removes the throttles that any process has set for moves that are no longer running.</summary>
    public async Task ClearAsync(CancellationToken cancellationToken)
    {
        var cluster = await ClusterSnapshot.ReadAsync(admin, cancellationToken).ConfigureAwait(false);
        var running = PartitionMove.FindRunning(cluster).Select(move => move.Partition).ToHashSet();
        var lists = await ReadReplicasAsync(cluster.Topics.Select(topic => topic.Name), cancellationToken).ConfigureAwait(false);
        foreach (var ((topic, key), list) in lists)
        {
            var obsolete = list.Where(item =>
                    IsMarked(item.Split(':')[0])
                    && int.TryParse(item.Split(':')[0], CultureInfo.InvariantCulture, out var number)
                    && !running.Contains(new(topic, number))
                )
                .SelectMany(item => new[] { item, item[1..] })
                .Union(list.Where(item => _adoptedReplicas.Contains((topic, key, item))))
                .ToList();
            if (obsolete.Count > 0 || (list.Count == 0 && _topics.Contains(topic)))
            {
                var operation = list.IsSubsetOf(obsolete) ? ConfigOperation.Delete : ConfigOperation.Subtract;
                await AlterAsync(ConfigResource.Topic(topic), [(key, operation, string.Join(',', obsolete))], cancellationToken)
                    .ConfigureAwait(false);
            }
        }

        foreach (var broker in running.Count == 0 ? cluster.LiveBrokers : Enumerable.Empty<int>())
        {
            await ClearRatesAsync(broker, cancellationToken).ConfigureAwait(false);
        }
    }

    // Any of the current replicas can become the leader during the move.
    private static IEnumerable<(string Key, string Replica)> GetThrottledReplicas(PartitionMove move) =>
        move
            .From.Union(move.To)
            .Select(id => (move.From.Contains(id) ? LeaderReplicasKey : FollowerReplicasKey, $"{move.Partition.Partition}:{id}"));

    private static IEnumerable<IGrouping<int, string>> GetRateKeys(IEnumerable<PartitionMove> moves, IReadOnlySet<int> liveBrokers) =>
        moves
            .SelectMany(move =>
                (move.Adding.Any() ? move.From.Union(move.To) : [])
                    .SelectMany(id => new[] { (Broker: id, Key: LeaderRateKey), (Broker: id, Key: FollowerRateKey) })
                    .Concat(move.LogDirs.Keys.Select(id => (Broker: id, Key: LogDirRateKey)))
            )
            .Where(each => liveBrokers.Contains(each.Broker))
            .Distinct()
            .OrderBy(each => each.Broker)
            .GroupBy(each => each.Broker, each => each.Key);

    private async Task ClearRatesAsync(int broker, CancellationToken cancellationToken)
    {
        try
        {
            var rates = await ReadRatesAsync(broker, cancellationToken).ConfigureAwait(false);
            var own = RateKeys.Where(key =>
                _adoptedRates.Contains((broker, key))
                || (rates.TryGetValue(key, out var rate) ? IsMarked(rate) : _rates.Contains((broker, key)))
            );
            await AlterAsync(ConfigResource.Broker(broker), own.Select(key => (key, ConfigOperation.Delete, "")), cancellationToken)
                .ConfigureAwait(false);
        }
        catch (BarnabasException error) when (error.Error == ErrorCode.ClusterAuthorizationFailed && _rates.Count == 0)
        {
            // Moves without a throttle need no permission on the brokers' configuration.
        }
    }

    // Synonyms have the text that was set, and distinguish a broker's own rate from the cluster-wide default.
    private async Task<Dictionary<string, string>> ReadRatesAsync(int broker, CancellationToken cancellationToken) =>
        (await admin.Configs.DescribeAsync(ConfigResource.Broker(broker), cancellationToken).ConfigureAwait(false))
            .SelectMany(entry => entry.Synonyms)
            .Where(each => each.Source == ConfigSource.Broker && RateKeys.Contains(each.Name))
            .DistinctBy(each => each.Name)
            .ToDictionary(each => each.Name, each => each.Value ?? "");

    private Task ChangeReplicasAsync(IEnumerable<PartitionMove> moves, ConfigOperation operation, CancellationToken cancellationToken) =>
        Task.WhenAll(
            moves
                .GroupBy(move => move.Partition.Topic)
                .Select(topic =>
                    AlterAsync(
                        ConfigResource.Topic(topic.Key),
                        topic
                            .SelectMany(move => _replicas[move.Partition])
                            .GroupBy(each => each.Key, each => $"{each.Replica},{Mark}{each.Replica}")
                            .Select(list => (list.Key, operation, string.Join(',', list))),
                        cancellationToken
                    )
                )
        );

    private async Task AlterAsync(
        ConfigResource resource,
        IEnumerable<(string Key, ConfigOperation Operation, string Value)> changes,
        CancellationToken cancellationToken
    )
    {
        var all = changes.Select(each => (each.Key, each.Operation, each.Operation == ConfigOperation.Delete ? null : each.Value)).ToList();
        try
        {
            await (
                all.Count == 0 ? Task.CompletedTask : admin.Configs.AlterAsync(resource, all, validateOnly: false, cancellationToken)
            ).ConfigureAwait(false);
        }
        catch (BarnabasException error) when (error.Error == ErrorCode.UnknownTopicOrPartition)
        {
            // The topic was deleted, together with its throttles.
        }
    }
}
