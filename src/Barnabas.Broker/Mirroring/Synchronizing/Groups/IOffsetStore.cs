using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Log;
using Barnabas.Messages;

namespace Barnabas.Broker.Mirroring.Synchronizing.Groups;

/// <summary>The position of a group in one partition.</summary>
/// <param name="Offset">The next record to read, or -1 if a share group has not begun to read the partition.</param>
/// <param name="Metadata">The text that was committed with the offset.</param>
/// <param name="HasLeaderEpoch">Whether the offset has a leader epoch, which only a consumer of the same cluster commits.</param>
internal readonly record struct GroupPosition(long Offset, string Metadata = "", bool HasLeaderEpoch = false);

/// <summary>The positions of a group, or the reason why they are unknown. Immutable.</summary>
internal sealed record GroupPositions(string Group, ErrorCode Error, IReadOnlyDictionary<TopicPartition, GroupPosition> Positions)
{
    public GroupPositions(string group, ErrorCode error)
        : this(group, error, new Dictionary<TopicPartition, GroupPosition>()) { }

    /// <summary>Returns whether the group has a position in one of some topics.</summary>
    public bool Reads(ICollection<string> topics) => Positions.Keys.Any(partition => topics.Contains(partition.Topic));
}

/// <summary>The requests for the positions of one kind of groups. Use it on the mirrors' loop.</summary>
internal interface IOffsetStore
{
    /// <summary>Returns whether a group is of this kind.</summary>
    bool Contains(ListGroupsResponse.ListedGroup group);

    /// <summary>Reads groups from their coordinator in the source. A failed request is recorded in the context.</summary>
    Procedure<IEnumerable<GroupPositions>> ReadSourceAsync(SyncContext context, HostAndPort coordinator, IEnumerable<string> groups);

    /// <summary>Reads a local group.</summary>
    Procedure<GroupPositions> ReadAsync(string group);

    /// <summary>Sets positions of a local group without members.</summary>
    Procedure<ErrorCode> WriteAsync(string group, IReadOnlyDictionary<TopicPartition, GroupPosition> positions);

    /// <summary>Deletes positions of a local group without members.</summary>
    Procedure<ErrorCode> DeleteAsync(string group, IReadOnlyList<TopicPartition> partitions);
}
