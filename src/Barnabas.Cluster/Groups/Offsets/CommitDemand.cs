using Barnabas.Cluster.Budgets;

namespace Barnabas.Cluster.Groups.Offsets;

/// <summary>Adds up the state that a commit would create. A commit that only moves offsets creates none. Owned by its creator.</summary>
internal struct CommitDemand(GroupCoordinator coordinator, string groupId, bool isTransactional)
{
    // Metadata may grow to this size without admission, because some clients store a number or a host name in it.
    private const int GuaranteedMetadataBytes = 160;

    private readonly GroupOffsets? _offsets = coordinator.Offsets.Find(groupId);
    private long _storedBytes,
        _pendingBytes;
    private string? _newTopic;

    /// <summary>The demand of all added partitions, and of the group if it does not exist.</summary>
    public readonly StateDemand Total
    {
        get
        {
            var isNew = _offsets is null && !coordinator.Contains(groupId);
            var groupBytes = isNew ? GroupSizes.MeasureGroup(groupId, isClassic: true) : 0;
            var indexBytes = _offsets is null ? GroupOffsets.EmptyBytes + StateSize.Measure(groupId) : 0;
            return new StateDemand(new StateSize(_storedBytes + groupBytes + indexBytes, _pendingBytes), isNew);
        }
    }

    public void Add(string topic, int partition, string? metadata)
    {
        if (metadata?.Length > coordinator.Config.MaxOffsetMetadataLength)
        {
            return;
        }

        var known = _offsets?.Find(topic, partition);
        if (known is not null)
        {
            _storedBytes += StateSize.GetGrowth(StateSize.Measure(known.Metadata), StateSize.Measure(metadata), GuaranteedMetadataBytes);
        }
        else
        {
            _storedBytes += GroupOffsets.MeasureOffset(metadata);
            if (topic != _newTopic && _offsets?.Topics.ContainsKey(topic) != true)
            {
                _storedBytes += GroupOffsets.MeasureTopic(_newTopic = topic);
            }
        }

        // One pending offset for each committed offset needs no admission, so that existing transactional applications continue.
        if (isTransactional && (known is null || coordinator.Offsets.Pending.Contains(groupId, topic, partition)))
        {
            _pendingBytes += PendingOffsets.MeasureOffset(groupId, topic, metadata);
        }
    }
}
