using Barnabas.Client;
using Barnabas.Client.Administering;

namespace Barnabas.Operations.Offsets;

/// <summary>The new offsets of a group. Immutable.</summary>
/// <param name="Group">The group before the reset.</param>
/// <param name="Offsets">The offsets that the execution stores, even if the logs have grown since they were read.</param>
internal sealed record OffsetResetPlan(ResetGroup Group, IReadOnlyDictionary<TopicPartition, long> Offsets)
{
    /// <summary>The selected partitions that a shift omits, because they have no committed offset.</summary>
    public IReadOnlyList<TopicPartition> Skipped { get; private init; } = [];

    /// <summary>Resolves a target in the selected partitions. Several groups can share one read of the logs.</summary>
    public static OffsetResetPlan Create(ResetGroup group, OffsetTarget target, IEnumerable<KeyValuePair<TopicPartition, LogOffsets>> logs)
    {
        var resolved = logs.Select(log => (Partition: log.Key, Offset: target.Resolve(log.Key, log.Value, group.FindCommitted(log.Key))))
            .ToLookup(each => each.Offset is not null);
        return new(group, resolved[true].ToDictionary(each => each.Partition, each => each.Offset!.Value))
        {
            Skipped = [.. resolved[false].Select(each => each.Partition)],
        };
    }

    /// <summary>Stores the offsets. A plan without offsets sends no request.</summary>
    /// <exception cref="BarnabasException">The group has members, or the coordinator rejects an offset.</exception>
    public Task ExecuteAsync(Admin admin, CancellationToken cancellationToken) =>
        Offsets.Count == 0 ? Task.CompletedTask
        : Group.IsShare ? admin.ShareGroups.SetOffsetsAsync(Group.Id, Offsets, cancellationToken)
        : admin.Groups.SetOffsetsAsync(
            Group.Id,
            Offsets.ToDictionary(each => each.Key, each => new GroupOffset(each.Value)),
            cancellationToken
        );
}
