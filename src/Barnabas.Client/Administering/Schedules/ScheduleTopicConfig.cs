using System.Globalization;
using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Messages;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Client.Administering.Schedules;

/// <summary>What the configuration of a topic says about its schedule. Immutable.</summary>
/// <param name="Topic">The topic name.</param>
/// <param name="Error">The reason why the configuration could not be read.</param>
/// <param name="Settings">The schedule settings, or null if the broker reported no target.</param>
/// <param name="HasLockedKeys">Whether the topic has the overrides of Kafka's keys that every schedule topic gets. They identify a schedule
/// topic even to Apache Kafka, which does not report its other settings.</param>
internal sealed record ScheduleTopicConfig(string Topic, ErrorCode Error, ScheduleSettings? Settings, bool HasLockedKeys)
{
    /// <summary>The effective values of <see cref="TargetComparison.DurabilityKeys"/>, and whether the topic overrides each.</summary>
    public Dictionary<string, (string Value, bool IsOverride)> Durability { get; private init; } = [];

    /// <summary>Whether the configuration shows that the topic is not a schedule topic.</summary>
    public bool IsOrdinary => this is { Error: ErrorCode.None, Settings: null, HasLockedKeys: false };

    /// <summary>Reads the configuration of topics. In a cluster with Apache Kafka brokers, it looks for a Barnabas broker.</summary>
    public static async Task<List<ScheduleTopicConfig>> FindAsync(AdminCalls calls, IReadOnlyList<string> topics, Deadline deadline)
    {
        var configs = await ReadAsync(calls, RequestTarget.Any, topics, deadline).ConfigureAwait(false);
        foreach (var broker in configs.Exists(IsUnreported) ? await calls.GetBrokerIdsAsync(deadline).ConfigureAwait(false) : [])
        {
            string[] unreported = [.. configs.Where(IsUnreported).Select(config => config.Topic)];
            var found = await ReadAsync(calls, new RequestTarget.Node(broker), unreported, deadline).ConfigureAwait(false);
            configs = configs.ConvertAll(config =>
                found.Find(other => other.Topic == config.Topic && other.Settings is not null) ?? config
            );
        }

        return configs;

        static bool IsUnreported(ScheduleTopicConfig config) => config is { HasLockedKeys: true, Settings: null };
    }

    /// <summary>Reads the configuration of topics from one broker.</summary>
    public static async Task<List<ScheduleTopicConfig>> ReadAsync(
        AdminCalls calls,
        RequestTarget broker,
        IReadOnlyList<string> topics,
        Deadline deadline
    )
    {
        if (topics.Count == 0)
        {
            return [];
        }

        List<string> keys =
        [
            .. ScheduleSettings.LockedValues.Keys,
            ScheduleSettings.TargetKey,
            ScheduleSettings.DelayKey,
            ScheduleSettings.MaxDelayKey,
            ScheduleSettings.CheckTopicKey,
            ScheduleSettings.CheckAfterKey,
            ScheduleSettings.CheckIntervalKey,
            ScheduleSettings.CheckAttemptsKey,
            .. TargetComparison.DurabilityKeys,
        ];
        var request = new DescribeConfigsRequest
        {
            Resources =
            [
                .. topics.Select(topic => new DescribeConfigsRequest.DescribeConfigsResource
                {
                    ResourceType = (sbyte)ConfigKind.Topic,
                    ResourceName = topic,
                    ConfigurationKeys = keys,
                }),
            ],
        };
        var reply = await calls
            .SendAsync<DescribeConfigsResponse>(
                broker,
                request,
                response => AdminCalls.GetSharedError((response.Results ?? []).Select(result => result.ErrorCode)),
                deadline
            )
            .ConfigureAwait(false);
        return [.. (reply.Results ?? []).Select(Parse)];
    }

    /// <summary>Returns the topic keys for the settings that are not null.</summary>
    public static Dictionary<string, string> ToConfigs(ScheduleTopic topic) =>
        new Dictionary<string, string?>
        {
            [ScheduleSettings.TargetKey] = topic.Target,
            [ScheduleSettings.DelayKey] = Format(topic.Delay),
            [ScheduleSettings.MaxDelayKey] = Format(topic.MaxDelay),
            [ScheduleSettings.CheckTopicKey] = topic.CheckTopic,
            [ScheduleSettings.CheckAfterKey] = Format(topic.CheckAfter),
            [ScheduleSettings.CheckIntervalKey] = Format(topic.CheckInterval),
            [ScheduleSettings.CheckAttemptsKey] = topic.CheckAttempts?.ToString(CultureInfo.InvariantCulture),
        }
            .Where(config => config.Value is not null)
            .ToDictionary(config => config.Key, config => config.Value!);

    /// <summary>Returns the description of the schedule topic, or null if the broker reported no target.</summary>
    public ScheduleTopic? ToScheduleTopic() =>
        Settings is not { } settings
            ? null
            : new(Topic, settings.Target)
            {
                Delay = TimeSpan.FromMilliseconds(settings.DelayMs),
                MaxDelay = TimeSpan.FromMilliseconds(settings.MaxDelayMs),
                CheckTopic = settings.CheckTopic,
                CheckAfter = TimeSpan.FromMilliseconds(settings.CheckAfterMs),
                CheckInterval = TimeSpan.FromMilliseconds(settings.CheckIntervalMs),
                CheckAttempts = settings.CheckAttempts,
            };

    /// <summary>Returns the error for an operation that needs a schedule topic.</summary>
    public BarnabasException CreateNotScheduleError() =>
        new(
            ErrorCode.InvalidTopicException,
            HasLockedKeys
                ? $"no broker reports {ScheduleSettings.TargetKey} for topic '{Topic}', so nothing releases its records: the brokers are "
                    + "Apache Kafka, or the setting was removed"
                : $"topic '{Topic}' is not a schedule topic: it has no {ScheduleSettings.TargetKey}"
        );

    // Rounding up keeps a delay from ending early.
    private static string? Format(TimeSpan? duration) =>
        duration is { } known ? Math.Ceiling(known.TotalMilliseconds).ToString("F0", CultureInfo.InvariantCulture) : null;

    private static ScheduleTopicConfig Parse(DescribeConfigsResponse.DescribeConfigsResult result)
    {
        var values = (result.Configs ?? [])
            .Where(config => (ConfigSource)config.ConfigSource == ConfigSource.Topic)
            .ToLookup(config => config.Name, config => config.Value?.Trim());
        var settings = Find(ScheduleSettings.TargetKey) is { } target ? new ScheduleSettings(target) : null;
        settings = settings is null
            ? null
            : settings with
            {
                DelayMs = FindNumber(ScheduleSettings.DelayKey) ?? settings.DelayMs,
                MaxDelayMs = FindNumber(ScheduleSettings.MaxDelayKey) ?? settings.MaxDelayMs,
                CheckTopic = Find(ScheduleSettings.CheckTopicKey),
                CheckAfterMs = FindNumber(ScheduleSettings.CheckAfterKey) ?? settings.CheckAfterMs,
                CheckIntervalMs = FindNumber(ScheduleSettings.CheckIntervalKey) ?? settings.CheckIntervalMs,
                CheckAttempts = (int?)FindNumber(ScheduleSettings.CheckAttemptsKey) ?? settings.CheckAttempts,
            };
        var hasLockedKeys = ScheduleSettings.LockedValues.All(locked => Find(locked.Key) == locked.Value);
        return new(result.ResourceName, result.ErrorCode, settings, hasLockedKeys)
        {
            Durability = (result.Configs ?? [])
                .Where(config => config.Value is not null)
                .IntersectBy(TargetComparison.DurabilityKeys, config => config.Name)
                .ToDictionary(config => config.Name, config => (config.Value!, (ConfigSource)config.ConfigSource == ConfigSource.Topic)),
        };

        string? Find(string key) => values[key].FirstOrDefault(value => !string.IsNullOrEmpty(value));

        long? FindNumber(string key) =>
            long.TryParse(Find(key), CultureInfo.InvariantCulture, out var number) && number is >= 0 and <= ScheduleSettings.MaxDurationMs
                ? number
                : null;
    }
}
