using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.Groups.Records;

namespace Barnabas.Cluster.Groups.Offsets;

/// <summary>All committed offsets of one coordinator. Changed only by replay, and owned by the coordinator's loop.</summary>
internal sealed class OffsetStore
{
    private readonly Dictionary<string, GroupOffsets> _groups = [];

    /// <summary>The offsets of open transactions.</summary>
    public PendingOffsets Pending { get; } = new();

    /// <summary>Returns a group's offsets, or null if it has none.</summary>
    public GroupOffsets? Find(string groupId) => _groups.GetValueOrDefault(groupId);

    public void Replay(OffsetRecord record, long recordOffset)
    {
        if (record.Value is not { } value)
        {
            // Also remove pending transactional offsets, whose commit would otherwise restore the deleted offset.
            Pending.Remove(record.GroupId, record.Topic, record.Partition);
            Remove(record.GroupId, record.Topic, record.Partition);
        }
        else if (record.ProducerId >= 0)
        {
            Pending.Put(record.ProducerId, record.GroupId, record.Topic, record.Partition, new StoredOffset(value, recordOffset));
        }
        else
        {
            Put(record.GroupId, record.Topic, record.Partition, new StoredOffset(value, recordOffset));
        }
    }

    public void Replay(TransactionEndRecord end)
    {
        foreach (var (group, topic, partition, stored) in Pending.Take(end.ProducerId))
        {
            // A non-transactional commit that came later takes precedence.
            if (
                end.IsCommit
                && !(
                    Find(group) is { } offsets
                    && offsets.TryGet(topic, partition, out var existing)
                    && existing.RecordOffset > stored.RecordOffset
                )
            )
            {
                Put(group, topic, partition, stored);
            }
        }
    }

    /// <summary>Estimates the memory of the committed and the pending offsets.</summary>
    public StateSize Measure()
    {
        var bytes = 0L;
        foreach (var (id, offsets) in _groups)
        {
            bytes += StateSize.Measure(id) + offsets.SizeBytes;
        }

        return new StateSize(bytes, Pending.Measure());
    }

    public void Clear()
    {
        _groups.Clear();
        _groups.TrimExcess();
        Pending.Clear();
    }

    private void Put(string group, string topic, int partition, StoredOffset stored)
    {
        if (!_groups.TryGetValue(group, out var offsets))
        {
            _groups[group] = offsets = new GroupOffsets();
        }

        offsets.Put(topic, partition, stored);
    }

    private void Remove(string group, string topic, int partition)
    {
        if (_groups.TryGetValue(group, out var offsets))
        {
            offsets.Remove(topic, partition);
            if (offsets.Topics.Count == 0)
            {
                _groups.Remove(group);
            }
        }
    }
}
