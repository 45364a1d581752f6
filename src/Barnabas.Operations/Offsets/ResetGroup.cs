using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;

namespace Barnabas.Operations.Offsets;

/// <summary>A group before the reset of its offsets. It does not have to exist. Immutable.</summary>
/// <param name="Id">The group ID.</param>
/// <param name="IsShare">Whether the group is a share group, or is to be created as one.</param>
/// <param name="Committed">The committed offsets, or the start offsets of a share group.</param>
internal sealed record ResetGroup(string Id, bool IsShare, IReadOnlyDictionary<TopicPartition, GroupOffset> Committed)
{
    /// <summary>Reads the type and the offsets of a group.</summary>
    /// <exception cref="ArgumentException">A share group is required, and the group has another type.</exception>
    public static async Task<ResetGroup> ReadAsync(Admin admin, string id, bool requiresShare, CancellationToken cancellationToken)
    {
        GroupKind? kind = null;
        try
        {
            kind = (await admin.Groups.DescribeAsync(id, cancellationToken).ConfigureAwait(false)).Kind;
        }
        catch (BarnabasException exception) when (exception.Error == ErrorCode.GroupIdNotFound)
        {
            // The reset creates the group.
        }

        if (requiresShare && kind is not (null or GroupKind.Share))
        {
            throw new ArgumentException($"{id} is a {$"{kind}".ToLowerInvariant()} group, not a share group; remove --share");
        }

        return new(
            id,
            requiresShare || kind == GroupKind.Share,
            await admin.Groups.GetOffsetsAsync(id, cancellationToken).ConfigureAwait(false)
        );
    }

    /// <summary>Returns the committed offset of a partition, or null.</summary>
    public long? FindCommitted(TopicPartition partition) => Committed.GetValueOrDefault(partition)?.Offset;

    /// <summary>Returns the sorted topics of the group. A share group also knows those in which it has acknowledged nothing yet.</summary>
    public async Task<string[]> ListTopicsAsync(Admin admin, CancellationToken cancellationToken)
    {
        var partitions = IsShare
            ? (await admin.ShareGroups.GetOffsetsAsync(Id, cancellationToken).ConfigureAwait(false)).Keys
            : Committed.Keys;
        return [.. partitions.Order().Select(partition => partition.Topic).Distinct()];
    }
}
