using Barnabas.Base;
using Barnabas.Base.Failures;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Client.Administering.Schedules;

/// <summary>Creates a schedule topic, with its target and its check topic, or restores its settings. Owned by one operation.</summary>
internal sealed class ScheduleCreation(AdminCalls calls, ScheduleTopic schedule, CancellationToken cancellationToken)
{
    private static readonly RetryBackoff Backoff = new(InitialMs: 5, MaxMs: 200);

    private readonly TopicAdmin _topics = new(calls);
    private readonly Dictionary<string, string> _configs = ScheduleTopicConfig.ToConfigs(schedule);
    private readonly List<string> _created = [];

    /// <summary>Returns the names of the topics that were created.</summary>
    public async Task<IReadOnlyList<string>> RunAsync()
    {
        try
        {
            var existing = await FindAsync(schedule.Name).ConfigureAwait(false);
            await ValidateAsync(existing).ConfigureAwait(false);
            var target = await FindOrCreateAsync(new NewTopic(schedule.Target)).ConfigureAwait(false);
            var partitions = target.Partitions.Count;
            var replicas = TargetComparison.CountReplicas(target);
            var targetConfig = await WaitForAsync($"topic '{schedule.Target}'", FindTargetConfigAsync).ConfigureAwait(false);
            var durability = targetConfig
                .Durability.Where(setting => setting.Value.IsOverride)
                .ToDictionary(setting => setting.Key, setting => setting.Value.Value);
            if (schedule.CheckTopic is { } checkTopic)
            {
                await FindOrCreateAsync(new NewTopic(checkTopic, partitions, replicas) { Configs = durability }).ConfigureAwait(false);
            }

            var topic = new NewTopic(schedule.Name, partitions, replicas) { Configs = _configs.Concat(durability).ToDictionary() };
            if (existing is not null || !await TryCreateAsync(topic).ConfigureAwait(false))
            {
                await RestoreAsync(partitions, durability).ConfigureAwait(false);
            }

            return _created;
        }
        catch (AdminException exception)
            when (exception.Failures[0].BrokerMessage is { } message
                && message.StartsWith("Unknown topic config name: barnabas.schedule.", StringComparison.Ordinal)
            )
        {
            throw new BarnabasException(
                ErrorCode.InvalidConfig,
                $"the active controller does not know {ScheduleSettings.TargetKey}, so it is Apache Kafka or an older Barnabas; schedule "
                    + "topics need a current Barnabas as the active controller",
                exception
            );
        }
    }

    /// <summary>Lets the controller validate the request first, so that a rejected request leaves no target behind.</summary>
    private async Task ValidateAsync(TopicInfo? existing)
    {
        try
        {
            await (
                existing is null
                    ? _topics.ValidateAsync(new NewTopic(schedule.Name, 1, 1) { Configs = _configs }, cancellationToken)
                    : ValidateExistingAsync(existing)
            ).ConfigureAwait(false);
        }
        catch (AdminException exception)
            when (exception.Error == ErrorCode.InvalidConfig
                && exception.Message.Contains("the topic does not exist", StringComparison.Ordinal)
            )
        {
            // The target or the check topic is missing, which the controller checks after the other settings.
        }
    }

    private async Task<TopicInfo?> FindAsync(string topic)
    {
        try
        {
            return await _topics.DescribeAsync(topic, cancellationToken).ConfigureAwait(false);
        }
        catch (AdminException exception) when (exception.Error == ErrorCode.UnknownTopicOrPartition)
        {
            return null;
        }
    }

    private async Task<ScheduleTopicConfig?> FindTargetConfigAsync()
    {
        var config = await new ScheduleAdmin(calls).FindConfigAsync(schedule.Target, cancellationToken).ConfigureAwait(false);
        return config.Error == ErrorCode.UnknownTopicOrPartition ? null : config;
    }

    private async Task<TopicInfo> FindOrCreateAsync(NewTopic topic)
    {
        if (await FindAsync(topic.Name).ConfigureAwait(false) is { } found)
        {
            return found;
        }

        await TryCreateAsync(topic).ConfigureAwait(false);
        return await WaitForAsync($"topic '{topic.Name}'", () => FindAsync(topic.Name)).ConfigureAwait(false);
    }

    // Several instances of a service may create the same topics concurrently.
    private async Task<bool> TryCreateAsync(NewTopic topic)
    {
        try
        {
            await _topics
                .CreateAsync([topic], acceptsExistingAfterRetry: topic.Name != schedule.Name, cancellationToken)
                .ConfigureAwait(false);
            _created.Add(topic.Name);
            return true;
        }
        catch (AdminException exception) when (exception.Error == ErrorCode.TopicAlreadyExists)
        {
            return false;
        }
    }

    private async Task<ScheduleTopicConfig> ReadConfigAsync()
    {
        var config = AdminCalls.GetSingle(
            await ScheduleTopicConfig.FindAsync(calls, [schedule.Name], calls.Begin(cancellationToken)).ConfigureAwait(false)
        );
        AdminFailureCollector.ThrowIf(schedule.Name, config.Error);
        return config;
    }

    /// <summary>Rejects a change that would send existing records where their producers did not intend.</summary>
    private async Task<ScheduleTopicConfig> ValidateExistingAsync(TopicInfo existing)
    {
        var config = await ReadConfigAsync().ConfigureAwait(false);
        if (config.Settings is { Target: var current } && current != schedule.Target)
        {
            throw new BarnabasException(
                ErrorCode.TopicAlreadyExists,
                $"schedule topic '{schedule.Name}' already has the target "
                    + $"'{current}'; to redirect its records to '{schedule.Target}', change its {ScheduleSettings.TargetKey}"
            );
        }

        if (config.IsOrdinary && await HasRecordsAsync(existing).ConfigureAwait(false))
        {
            throw new BarnabasException(
                ErrorCode.TopicAlreadyExists,
                $"topic '{schedule.Name}' is an ordinary topic with records; as a "
                    + $"schedule topic, it would move them to '{schedule.Target}'. Choose another name, or delete its records first"
            );
        }

        await SetConfigsAsync(validateOnly: true).ConfigureAwait(false);
        return config;
    }

    private async Task<bool> HasRecordsAsync(TopicInfo topic)
    {
        TopicPartition[] partitions = [.. topic.Partitions.Select(partition => new TopicPartition(topic.Name, partition.Partition))];
        var starts = await _topics.GetBeginningOffsetsAsync(partitions, cancellationToken).ConfigureAwait(false);
        var ends = await _topics.GetEndOffsetsAsync(partitions, cancellationToken).ConfigureAwait(false);
        return ends.Any(end => end.Value > starts[end.Key]);
    }

    private async Task RestoreAsync(int partitions, Dictionary<string, string> durability)
    {
        var existing = await WaitForAsync($"topic '{schedule.Name}'", () => FindAsync(schedule.Name)).ConfigureAwait(false);
        var config = await ValidateExistingAsync(existing).ConfigureAwait(false);

        // With the target's partition count, a key has the same partition in both topics. A topic that may hold scheduled records keeps its
        // count, because a cancel by key would otherwise miss them.
        if (config.IsOrdinary && existing.Partitions.Count < partitions)
        {
            await _topics.SetPartitionCountAsync(schedule.Name, partitions, cancellationToken).ConfigureAwait(false);
        }

        // The topic's own overrides are deliberate, and its waiting records must not become less durable than they are.
        var copied = durability
            .Where(setting =>
                !config.Durability.TryGetValue(setting.Key, out var own)
                || (!own.IsOverride && !TargetComparison.IsWeaker(setting.Key, setting.Value, own.Value))
            )
            .ToDictionary();
        foreach (var (key, value) in copied)
        {
            _configs[key] = value;
        }

        await SetConfigsAsync(validateOnly: false).ConfigureAwait(false);
        await WaitForAsync($"the settings of '{schedule.Name}'", async () =>
            {
                var stored = await ReadConfigAsync().ConfigureAwait(false);
                return copied.Keys.All(key => stored.Durability.GetValueOrDefault(key).IsOverride) ? stored.Settings : null;
            })
            .ConfigureAwait(false);
    }

    private Task SetConfigsAsync(bool validateOnly) =>
        new ConfigAdmin(calls).SetAsync(
            ConfigResource.Topic(schedule.Name),
            _configs.ToDictionary(config => config.Key, string? (config) => config.Value),
            validateOnly,
            cancellationToken
        );

    // Brokers learn of a change after the controller has acknowledged it.
    private async Task<T> WaitForAsync<T>(string subject, Func<Task<T?>> find)
        where T : class
    {
        var deadline = calls.Begin(cancellationToken);
        for (var attempts = 1; deadline.RemainingMs > 1; attempts++)
        {
            if (await find().ConfigureAwait(false) is { } found)
            {
                return found;
            }

            await Task.Delay((int)Backoff.GetDelayMs(attempts - 1, Random.Shared), cancellationToken).ConfigureAwait(false);
        }

        throw new BarnabasException(ErrorCode.RequestTimedOut, $"the controller has stored {subject}, but no broker reports it");
    }
}
