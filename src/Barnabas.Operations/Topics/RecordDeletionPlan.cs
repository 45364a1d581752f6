using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.Offsets;
using Barnabas.Protocol;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Operations.Topics;

/// <summary>The deletion of the oldest records of partitions. Immutable.</summary>
internal sealed class RecordDeletionPlan
{
    private const string PolicyKey = "cleanup.policy";

    private RecordDeletionPlan(IReadOnlyDictionary<TopicPartition, long> offsets, string[] warnings) =>
        (Offsets, Warnings) = (offsets, warnings);

    /// <summary>The state that the change destroys.</summary>
    public IReadOnlyList<string> Warnings { get; }

    /// <summary>The new log start offsets. Records that arrive after the planning are not deleted.</summary>
    public IReadOnlyDictionary<TopicPartition, long> Offsets { get; }

    /// <summary>The logs before the deletion. Empty for exact offsets.</summary>
    public IReadOnlyDictionary<TopicPartition, LogOffsets> Logs { get; private init; } = new Dictionary<TopicPartition, LogOffsets>();

    /// <summary>
    /// Plans to delete the records before a target. It explains in advance why brokers would reject DeleteRecords, whose response has only
    /// an error code, for the topics whose configuration the principal may describe.
    /// </summary>
    /// <param name="admin">The client.</param>
    /// <param name="topics">The topics.</param>
    /// <param name="readLogs">Returns the target and the logs. It runs after the checks, whose errors explain more than its own.</param>
    /// <param name="cancellationToken">Cancels the requests.</param>
    /// <exception cref="ArgumentException">A topic is internal, is only compacted, or is a mirror topic.</exception>
    public static async Task<RecordDeletionPlan> CreateAsync(
        Admin admin,
        string[] topics,
        Func<Task<(OffsetTarget Target, IReadOnlyDictionary<TopicPartition, LogOffsets> Logs)>> readLogs,
        CancellationToken cancellationToken
    )
    {
        var warnings = CheckState(topics, allowsInternal: false);
        await CheckConfigsAsync(admin, topics, cancellationToken).ConfigureAwait(false);
        var (target, logs) = await readLogs().ConfigureAwait(false);
        return new(logs.ToDictionary(log => log.Key, log => target.Resolve(log.Key, log.Value)!.Value), warnings) { Logs = logs };
    }

    /// <summary>Plans exact offsets, or -1 for the end, and leaves the rejection of each partition to its leader.</summary>
    public static RecordDeletionPlan FromOffsets(IReadOnlyDictionary<TopicPartition, long> offsets) =>
        new(offsets, CheckState(offsets.Keys.Select(partition => partition.Topic).Distinct(), allowsInternal: true));

    /// <summary>Deletes the records.</summary>
    /// <exception cref="AdminException">The deletion failed for some partitions.</exception>
    public Task ExecuteAsync(Admin admin, CancellationToken cancellationToken) =>
        admin.Topics.DeleteRecordsAsync(Offsets, cancellationToken);

    /// <summary>Deletes the records of the partitions that exist, and returns the new log start offset or the error of each.</summary>
    public async Task<Dictionary<TopicPartition, ItemResult<long>>> TryExecuteAsync(Admin admin, CancellationToken cancellationToken)
    {
        var deadline = admin.Calls.Begin(cancellationToken);
        var leaders = await admin.Calls.TryFindLeadersAsync([.. Offsets.Keys], deadline).ConfigureAwait(false);
        var starts = await admin
            .Topics.TryDeleteRecordsAsync(Offsets.Where(each => leaders[each.Key].Failure is null).ToDictionary(), deadline)
            .ConfigureAwait(false);
        return Offsets.Keys.ToDictionary(each => each, each => leaders[each].Failure is { } failure ? new(default, failure) : starts[each]);
    }

    private static string[] CheckState(IEnumerable<string> topics, bool allowsInternal) =>
        [.. topics.SelectMany(topic => StateLoss.Check(topic, "deleting its records", allowsInternal, "Brokers do not allow that"))];

    private static async Task CheckConfigsAsync(Admin admin, IEnumerable<string> topics, CancellationToken cancellationToken)
    {
        var configs = await admin.Configs.TryDescribeAsync(ConfigKind.Topic, topics, cancellationToken).ConfigureAwait(false);
        foreach (var (topic, result) in configs.Where(config => config.Value.Failure is null))
        {
            var values = result.GetValue().ToDictionary(entry => entry.Name, entry => entry.Value);
            if (MirrorTopicSettings.Read(values.GetValueOrDefault) is { IsReadOnly: true } mirror)
            {
                throw new ArgumentException(
                    $"{topic} is a mirror topic, which is read-only. If this cluster's copy is damaged, replace it with "
                        + $"'barnabas mirror resync {mirror.Mirror} {topic}'. "
                        + "To delete the records in both clusters, delete them on its source"
                );
            }

            if (values.GetValueOrDefault(PolicyKey) is { Length: > 0 } policy && !policy.Contains("delete", StringComparison.Ordinal))
            {
                throw new ArgumentException(
                    $"{topic} is compacted, and brokers delete records only if {PolicyKey} includes delete. "
                        + (
                            StateTopics.Find(topic) is { } state
                                ? $"Keep that policy, because this is a state topic: without its records, {state.Consequence}"
                                : $"Write tombstones, or set {PolicyKey}=compact,delete, with which retention also deletes old records"
                        )
                );
            }
        }
    }
}
