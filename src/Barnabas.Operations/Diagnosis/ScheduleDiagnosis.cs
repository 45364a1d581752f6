using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Administering.Schedules;
using Barnabas.Client.Connections;
using Barnabas.Operations.Text;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Operations.Diagnosis;

/// <summary>Finds overdue and parked records in schedule topics, and the causes of delays. Used by one caller.</summary>
internal sealed class ScheduleDiagnosis(Admin admin, CancellationToken cancellationToken)
{
    private const string About = "schedules";

    /// <summary>The lateness that is not reported. It covers a leader change, and a small difference between two hosts' clocks.</summary>
    private const long ToleranceMs = 60_000;

    private readonly List<Finding> _findings = [];
    private readonly Dictionary<TopicPartition, ScheduleBacklog> _backlogs = [];
    private long _nowMs;

    /// <summary>The time for reading all schedule topics. Finding an overdue record takes a replay of its whole partition.</summary>
    public TimeSpan ReadTimeLimit { get; init; } = TimeSpan.FromSeconds(5);

    public async Task<List<Finding>> RunAsync()
    {
        // The time is taken first, so that a slow replay does not make records look overdue that were released meanwhile.
        _nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        var topics = (await admin.Topics.ListAsync(cancellationToken).ConfigureAwait(false)).ToDictionary(topic => topic.Name);
        var configs = await ScheduleTopicConfig
            .FindAsync(admin.Calls, [.. topics.Keys], admin.Calls.Begin(cancellationToken))
            .ConfigureAwait(false);
        var schedules = configs
            .FindAll(config => config is { Error: ErrorCode.None, IsOrdinary: false })
            .ConvertAll(config => (topics[config.Topic], config));

        // The source of a mirror topic releases its records.
        var mirrored = await new Mirroring.MirrorAdmin(admin)
            .FindTopicsAsync(schedules.ConvertAll(each => each.Item1), cancellationToken)
            .ConfigureAwait(false);
        schedules.RemoveAll(each => mirrored.Exists(topic => topic.Info == each.Item1 && topic.Settings.IsReadOnly));
        var configsByTopic = configs.ToDictionary(config => config.Topic);
        await ReadBacklogsAsync(schedules).ConfigureAwait(false);
        foreach (var (topic, config) in schedules)
        {
            if (config.Settings is { } settings)
            {
                await CheckAsync(topic, settings).ConfigureAwait(false);
                if (topics.TryGetValue(settings.Target, out var target) && configsByTopic.TryGetValue(target.Name, out var targetConfig))
                {
                    Compare(topic, config, target, targetConfig);
                }
            }
            else if (GetBacklogs(topic).Any(backlog => backlog != new ScheduleBacklog(null, null, 0)))
            {
                _findings.Add(
                    new(
                        About,
                        $"{config.CreateNotScheduleError().Message}; with Barnabas, run 'barnabas schedule create "
                            + $"{topic.Name} --target TOPIC', or export the records with 'barnabas schedule list {topic.Name} -o jsonl'"
                    )
                );
            }
        }

        return _findings;
    }

    private static string FormatAge(long ms) =>
        ms switch
        {
            < 2 * 60_000 => $"{ms / 1000} seconds",
            < 2 * 3_600_000 => $"{ms / 60_000} minutes",
            < 2 * 86_400_000 => $"{ms / 3_600_000} hours",
            _ => $"{ms / 86_400_000} days",
        };

    private static string FormatPartitions(string topic, List<int> partitions) =>
        string.Join(", ", partitions.Take(3).Select(partition => $"{topic}-{partition}"))
        + (partitions.Count > 3 ? $" and {partitions.Count - 3} more partitions" : "");

    private IEnumerable<ScheduleBacklog> GetBacklogs(TopicInfo topic) =>
        _backlogs.Where(backlog => backlog.Key.Topic == topic.Name).Select(backlog => backlog.Value);

    // Short logs are read first, so that one huge topic does not hide the findings of the others.
    private async Task ReadBacklogsAsync(List<(TopicInfo Topic, ScheduleTopicConfig Config)> schedules)
    {
        var listings = schedules.ToDictionary(each => each.Topic.Name, each => new ScheduleListing(admin.Calls, each.Topic, each.Config));
        TopicPartition[] partitions = [.. schedules.SelectMany(each => each.Topic.GetPartitionsWithLeader())];
        var failures = new Dictionary<string, string>();
        using var timeout = new CancellationTokenSource(ReadTimeLimit);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            var starts = await admin.Topics.GetBeginningOffsetsAsync(partitions, limit.Token).ConfigureAwait(false);
            var ends = await admin.Topics.GetEndOffsetsAsync(partitions, limit.Token).ConfigureAwait(false);
            foreach (var partition in partitions.OrderBy(partition => ends[partition] - starts[partition]))
            {
                try
                {
                    _backlogs[partition] =
                        ends[partition] == starts[partition]
                            ? new(null, null, 0)
                            : await ScheduleBacklog
                                .ReadAsync(listings[partition.Topic], partition.Partition, limit.Token)
                                .ConfigureAwait(false);
                }
                catch (BarnabasException exception)
                {
                    failures.TryAdd(
                        partition.Topic,
                        exception.Error == ErrorCode.TopicAuthorizationFailed
                            ? $"that needs Read on topic:{partition.Topic}"
                            : exception.Message
                    );
                }
            }
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            // The time limit has passed. The partitions without a backlog are reported below.
        }

        foreach (var topic in partitions.Where(partition => !_backlogs.ContainsKey(partition)).GroupBy(partition => partition.Topic))
        {
            var names = FormatPartitions(topic.Key, [.. topic.Select(each => each.Partition)]);
            if (failures.TryGetValue(topic.Key, out var failure))
            {
                _findings.Add(Finding.Unknown(About, $"overdue and parked records were not checked in {names}: {failure}"));
                continue;
            }

            var reason =
                $"reading took more than {ReadTimeLimit.TotalSeconds} seconds; run "
                + $"'barnabas schedule list {topic.Key} -n 10', or see the metrics barnabas_schedule_overdue_seconds and "
                + "barnabas_schedule_parked";
            _findings.Add(new(About, $"overdue and parked records were not checked in {names}: {reason}", IsProblem: false));
        }
    }

    private void Compare(TopicInfo topic, ScheduleTopicConfig config, TopicInfo target, ScheduleTopicConfig targetConfig)
    {
        // A target with too few partitions is reported as the cause of blocked releases.
        if (topic.Partitions.Count < target.Partitions.Count)
        {
            _findings.Add(new(About, TargetComparison.ComparePartitions(topic, target)!));
        }

        if (TargetComparison.ExplainUnreadable(topic.Name, targetConfig) is { } reason)
        {
            _findings.Add(Finding.Unknown(About, reason));
        }

        var weaknesses = TargetComparison.CompareDurability(topic, config, target, targetConfig);
        _findings.AddRange(weaknesses.Select(text => new Finding(About, text)));
    }

    /// <summary>Returns the reason why the state of a partition holds back its overdue records, or null.</summary>
    private string? ExplainBacklog(TopicInfo topic, int partition) =>
        _backlogs.GetValueOrDefault(new(topic.Name, partition)) switch
        {
            { FirstDueMs: var dueMs } when !(_nowMs - dueMs > ToleranceMs) => null,
            { AwaitsMarker: true } => "an open transaction has an action for the first record: end it, or wait for its timeout",
            { Parked: >= ScheduleState.GuaranteedParkedCount } => "the leader may lack the memory to park more records that the target "
                + "rejects: repair the target, and resolve the parked records",
            _ => null,
        };

    private async Task CheckAsync(TopicInfo topic, ScheduleSettings settings)
    {
        var foreign = await FindForeignLeadersAsync(topic).ConfigureAwait(false);
        var explainTarget = await InspectDestinationAsync(topic, settings.Target, isTarget: true).ConfigureAwait(false);
        AddDelays(
            topic,
            "releases",
            backlog => backlog.FirstDueMs,
            partition =>
                foreign.Contains(partition.Leader!.Value)
                    ? $"their leader, broker {partition.Leader}, is Apache Kafka or an older Barnabas: move the leadership to a current "
                        + "Barnabas broker with 'barnabas cluster reassign'"
                    : explainTarget(partition.Partition) ?? ExplainBacklog(topic, partition.Partition)
        );
        if (settings.CheckTopic is { } checkTopic)
        {
            var explainCheck = await InspectDestinationAsync(topic, checkTopic, isTarget: false).ConfigureAwait(false);
            AddDelays(
                topic with
                {
                    Partitions = [.. topic.Partitions.Where(partition => !foreign.Contains(partition.Leader ?? -1))],
                },
                "checks",
                backlog => backlog.FirstCheckMs,
                partition => explainCheck(partition.Partition)
            );
        }
        else
        {
            AddDelays(
                topic,
                "checks",
                backlog => backlog.FirstCheckMs,
                _ => null,
                $"records are held, but there is no check topic: set {ScheduleSettings.CheckTopicKey}, or commit or roll back the records"
            );
        }

        if (GetBacklogs(topic).Sum(backlog => (long)backlog.Parked) is > 0 and var parked)
        {
            _findings.Add(
                new(
                    About,
                    $"{topic.Name} has {parked} parked record{(parked == 1 ? "" : "s")}, for which no check got an "
                        + $"outcome or which the target rejects: list them with 'barnabas schedule list {topic.Name} --state parked'. "
                        + "Commit or roll back each half message by its name. After repairing the target, release the others with "
                        + new ShellCommand("schedule commit", topic.Name).WithFlag("--parked")
                )
            );
        }
    }

    /// <summary>Reports the partitions that are overdue or have a known obstacle, with one finding for each cause.</summary>
    private void AddDelays(
        TopicInfo topic,
        string work,
        Func<ScheduleBacklog, long?> getFirstMs,
        Func<PartitionInfo, string?> explain,
        string? fallback = null
    )
    {
        var delays =
            from partition in topic.Partitions
            where partition.Leader is not null
            let backlog = _backlogs.GetValueOrDefault(new TopicPartition(topic.Name, partition.Partition))
            let lateMs = backlog is null ? 0 : _nowMs - getFirstMs(backlog) ?? 0
            let cause = explain(partition)
            where cause is not null || lateMs > ToleranceMs
            group (partition.Partition, LateMs: lateMs) by cause
                ?? fallback
                ?? $"their leader, broker {partition.Leader}, is behind or cannot write: check its log, its clock and its permissions";
        foreach (var group in delays)
        {
            var partitions = FormatPartitions(topic.Name, [.. group.Select(each => each.Partition)]);
            var state = group.Max(each => each.LateMs) is > ToleranceMs and var lateMs ? $"{FormatAge(lateMs)} overdue" : "blocked";
            _findings.Add(new(About, $"the {work} of {partitions} are {state}, because {group.Key}"));
        }
    }

    /// <summary>Returns the leaders that do not know the topic's target, and therefore release nothing.</summary>
    private async Task<List<int>> FindForeignLeadersAsync(TopicInfo topic)
    {
        var foreign = new List<int>();
        foreach (var leader in topic.Partitions.Select(partition => partition.Leader).OfType<int>().Distinct())
        {
            var configs = await ScheduleTopicConfig
                .ReadAsync(admin.Calls, new RequestTarget.Node(leader), [topic.Name], admin.Calls.Begin(cancellationToken))
                .ConfigureAwait(false);
            if (configs is [{ HasLockedKeys: true, Settings: null }])
            {
                foreign.Add(leader);
            }
        }

        return foreign;
    }

    /// <summary>Returns a function that gives the reason why a schedule partition cannot write to a topic, or null.</summary>
    private async Task<Func<int, string?>> InspectDestinationAsync(TopicInfo schedule, string name, bool isTarget)
    {
        var role = isTarget ? "target" : "check topic";
        var count = schedule.Partitions.Count;
        try
        {
            var partitions = (await admin.Topics.DescribeAsync(name, cancellationToken).ConfigureAwait(false)).Partitions;
            return partition =>
                isTarget && partition >= partitions.Count
                    ? $"the target {name} has only {partitions.Count} of {count} partitions: "
                        + $"run 'barnabas topic alter {name} --partitions {count}'"
                : partitions[partition % partitions.Count].Leader is null
                    ? $"their partition of the {role} {name} is offline: start the brokers that have its replicas"
                : null;
        }
        catch (AdminException exception) when (exception.Error is ErrorCode.UnknownTopicOrPartition or ErrorCode.TopicAuthorizationFailed)
        {
            return _ =>
                exception.Error == ErrorCode.TopicAuthorizationFailed
                    ? null
                    : $"the {role} {name} does not exist: run 'barnabas topic create {name} --partitions {count}'";
        }
    }
}
