using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.Offsets;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Operations.Topics;

/// <summary>The deletion of the oldest records of partitions. Immutable.</summary>
internal sealed class RecordDeletionPlan
{
    private const string PolicyKey = "cleanup.policy";

    private RecordDeletionPlan(IReadOnlyDictionary<TopicPartition, long> offsets, bool allowsInternal)
    {
        Offsets = offsets;
        Warnings =
        [
            .. Topics.SelectMany(topic => StateLoss.Check(topic, "deleting its records", allowsInternal, "Brokers do not allow that")),
        ];
    }

    /// <summary>The state that the change destroys.</summary>
    public IReadOnlyList<string> Warnings { get; }

    /// <summary>The new log start offsets. Records that arrive after the planning are not deleted.</summary>
    public IReadOnlyDictionary<TopicPartition, long> Offsets { get; }

    private IEnumerable<string> Topics => Offsets.Keys.Select(partition => partition.Topic).Distinct();

    /// <summary>
    /// Plans to delete the records before a target. It explains in advance why brokers would reject DeleteRecords, whose response has only
    /// an error code, for the topics whose configuration the principal may describe.
    /// </summary>
    /// <exception cref="ArgumentException">A topic is internal, is only compacted, or is a mirror topic.</exception>
    public static async Task<RecordDeletionPlan> CreateAsync(
        Admin admin,
        OffsetTarget target,
        IReadOnlyDictionary<TopicPartition, LogOffsets> logs,
        CancellationToken cancellationToken
    )
    {
        var plan = new RecordDeletionPlan(
            logs.ToDictionary(log => log.Key, log => target.Resolve(log.Key, log.Value)!.Value),
            allowsInternal: false
        );
        await CheckConfigsAsync(admin, plan.Topics, cancellationToken).ConfigureAwait(false);
        return plan;
    }

    /// <summary>Plans exact offsets, or -1 for the end, and leaves the rejection of each partition to its leader.</summary>
    public static RecordDeletionPlan FromOffsets(IReadOnlyDictionary<TopicPartition, long> offsets) => new(offsets, allowsInternal: true);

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

    private static async Task CheckConfigsAsync(Admin admin, IEnumerable<string> topics, CancellationToken cancellationToken)
    {
        var configs = await admin.Configs.TryDescribeAsync(ConfigKind.Topic, topics, cancellationToken).ConfigureAwait(false);
        foreach (var (topic, result) in configs.Where(config => config.Value.Failure is null))
        {
            var values = result.GetValue().ToDictionary(entry => entry.Name, entry => entry.Value);
            if (MirrorTopicSettings.Read(values.GetValueOrDefault) is { IsReadOnly: true })
            {
                throw new ArgumentException($"{topic} is a mirror topic, which is read-only. Delete the records on its source");
            }

            if (values.GetValueOrDefault(PolicyKey) is { Length: > 0 } policy && !policy.Contains("delete", StringComparison.Ordinal))
            {
                throw new ArgumentException(
                    $"{topic} is compacted, and brokers delete records only if {PolicyKey} includes delete. Write tombstones, or set "
                        + $"{PolicyKey}=compact,delete, with which retention also deletes old records"
                );
            }
        }
    }
}
