using System.Runtime.CompilerServices;
using Barnabas.Base;
using Barnabas.Client.Administering.Schedules;

namespace Barnabas.Client.Administering;

/// <summary>Creates and inspects schedule topics, which delay records or hold them until they are committed. Immutable.</summary>
public sealed class ScheduleAdmin
{
    private readonly AdminCalls _calls;

    internal ScheduleAdmin(AdminCalls calls) => _calls = calls;

    /// <summary>
    /// Creates a schedule topic with the partition count, the replication factor and the durability settings of its target. A missing
    /// target is created with the broker's defaults, and a missing check topic is created like the target.
    /// </summary>
    /// <remarks>The call can be repeated. An existing schedule topic gets the settings that are not null, and keeps its records. An empty
    /// ordinary topic becomes a schedule topic.</remarks>
    /// <returns>The names of the topics that the call created.</returns>
    /// <exception cref="ArgumentException">A name is empty, or two of the three topics are the same.</exception>
    /// <exception cref="BarnabasException">A setting is invalid, or the active controller is Apache Kafka (INVALID_CONFIG). The name
    /// belongs to an ordinary topic with records, or to a schedule topic with another target (TOPIC_ALREADY_EXISTS).</exception>
    public Task<IReadOnlyList<string>> CreateAsync(ScheduleTopic topic, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(topic);
        string[] names = topic.CheckTopic is null ? [topic.Name, topic.Target] : [topic.Name, topic.Target, topic.CheckTopic];
        return names.Any(string.IsNullOrWhiteSpace) || names.Distinct().Count() < names.Length
            ? throw new ArgumentException(
                $"the schedule topic, its target and its check topic need different, non-empty names, not '{string.Join("', '", names)}'"
            )
            : new ScheduleCreation(_calls, topic, cancellationToken).RunAsync();
    }

    /// <summary>Describes the schedule topics for which the principal has the DescribeConfigs permission, sorted by name.</summary>
    public async Task<IReadOnlyList<ScheduleTopic>> ListAsync(CancellationToken cancellationToken = default)
    {
        var topics = await new TopicAdmin(_calls).ListAsync(cancellationToken).ConfigureAwait(false);
        var configs = await ScheduleTopicConfig
            .FindAsync(_calls, [.. topics.Select(topic => topic.Name)], _calls.Begin(cancellationToken))
            .ConfigureAwait(false);
        return
        [
            .. configs
                .Select(config => config.ToScheduleTopic())
                .OfType<ScheduleTopic>()
                .OrderBy(topic => topic.Name, StringComparer.Ordinal),
        ];
    }

    /// <summary>Describes a schedule topic, including the settings that have their default value.</summary>
    /// <exception cref="BarnabasException">The topic does not exist, or is not a schedule topic (INVALID_TOPIC_EXCEPTION).</exception>
    public async Task<ScheduleTopic> DescribeAsync(string topic, CancellationToken cancellationToken = default)
    {
        var config = await FindConfigAsync(topic, cancellationToken).ConfigureAwait(false);
        AdminFailureCollector.ThrowIf(topic, config.Error);
        return config.ToScheduleTopic() ?? throw config.CreateNotScheduleError();
    }

    /// <summary>
    /// Lists the waiting, held and parked records of a schedule topic by due time. Records of open transactions are omitted. It needs the
    /// Read permission on the topic.
    /// </summary>
    /// <remarks>The client replays the topic, so the first record takes one pass over the whole log. Memory is bounded: above a million
    /// waiting records, further passes follow. A record that stays in the topic throughout is listed exactly once. A record that is
    /// produced, released or dropped meanwhile may be omitted. <see cref="AdminOptions.CallTimeout"/> applies to each request.</remarks>
    /// <exception cref="BarnabasException">The topic does not exist or is an ordinary topic, or a partition cannot be read.</exception>
    public async IAsyncEnumerable<ScheduledRecord> ListRecordsAsync(
        string topic,
        ScheduledRecordFilter? filter = null,
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        var info = await new TopicAdmin(_calls).DescribeAsync(topic, cancellationToken).ConfigureAwait(false);
        var config = await FindConfigAsync(topic, cancellationToken).ConfigureAwait(false);
        if (config.Error != ErrorCode.TopicAuthorizationFailed)
        {
            AdminFailureCollector.ThrowIf(topic, config.Error);
        }

        var listing = config.IsOrdinary ? throw config.CreateNotScheduleError() : new ScheduleListing(_calls, info, config);
        await foreach (var record in listing.ReadAsync(filter ?? new(), cancellationToken).ConfigureAwait(false))
        {
            yield return record;
        }
    }

    /// <summary>Describes how an existing schedule topic differs from its target, with the remedies.</summary>
    internal async Task<List<string>> CompareWithTargetAsync(ScheduleTopic topic, CancellationToken cancellationToken)
    {
        var topics = new TopicAdmin(_calls);
        var schedule = await topics.DescribeAsync(topic.Name, cancellationToken).ConfigureAwait(false);
        var target = await topics.DescribeAsync(topic.Target, cancellationToken).ConfigureAwait(false);
        var scheduleConfig = await FindConfigAsync(topic.Name, cancellationToken).ConfigureAwait(false);
        var targetConfig = await FindConfigAsync(topic.Target, cancellationToken).ConfigureAwait(false);
        return
        [
            .. TargetComparison
                .CompareDurability(schedule, scheduleConfig, target, targetConfig)
                .Append(TargetComparison.ExplainUnreadable(topic.Name, targetConfig))
                .Prepend(TargetComparison.ComparePartitions(schedule, target))
                .OfType<string>(),
        ];
    }

    /// <summary>Reads the configuration of a topic. An error for the topic is returned, not thrown.</summary>
    internal async Task<ScheduleTopicConfig> FindConfigAsync(string topic, CancellationToken cancellationToken) =>
        AdminCalls.GetSingle(await ScheduleTopicConfig.FindAsync(_calls, [topic], _calls.Begin(cancellationToken)).ConfigureAwait(false));
}
