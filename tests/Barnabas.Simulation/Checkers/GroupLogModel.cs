using Barnabas.Cluster.Groups.Records;
using Barnabas.Simulation.Faults;

namespace Barnabas.Simulation.Checkers;

/// <summary>
/// Models one partition of <c>__consumer_offsets</c> across restarts. Tracks the position of each offset commit, and verifies that epochs
/// never decrease, even when a group changes its protocol. Owned by the simulator's thread.
/// </summary>
internal sealed class GroupLogModel(FaultCounts counts)
{
    private readonly Dictionary<(string Group, string Topic, int Partition, long Offset), long> _commits = [];
    private readonly Dictionary<(string Group, string Member), int> _epochs = [];
    private readonly Dictionary<string, int> _classicMembers = [];
    private (string Group, int Epoch, long Offset) _lastDeleted = ("", -1, -1);
    private long _committedEnd;
    private long _readEnd;

    /// <summary>Whether a record below the high watermark holds the offset commit. Transactional commits count too.</summary>
    public bool HasCommitted(string group, string topic, int partition, long offset) =>
        _commits.TryGetValue((group, topic, partition, offset), out var recordOffset) && recordOffset < _committedEnd;

    /// <summary>Prepares for a replay from the start of a log that now ends at <paramref name="end"/>.</summary>
    public void Restart(long end)
    {
        _epochs.Clear();
        _readEnd = Math.Min(_readEnd, end);
        foreach (var (commit, _) in _commits.Where(commit => commit.Value >= end).ToList())
        {
            _commits.Remove(commit);
        }
    }

    /// <summary>Records the log's high watermark.</summary>
    public void Commit(long highWatermark) => _committedEnd = Math.Max(_committedEnd, highWatermark);

    /// <summary>Applies the next record.</summary>
    public void Read(GroupRecord record, long offset)
    {
        switch (record)
        {
            case GroupMetadataRecord { Value: null } classic:
                _lastDeleted = (classic.GroupId, _epochs.GetValueOrDefault((classic.GroupId, "")), offset);
                _epochs.Remove((classic.GroupId, ""));
                break;
            case GroupMetadataRecord { Value: { } value } classic:
                if (value.Members.Count > 0)
                {
                    TrackConversion(classic.GroupId, offset, "classic");
                }

                CheckEpoch(classic.GroupId, "", value.Generation);
                _classicMembers[classic.GroupId] = value.Members.Count;
                break;
            case OffsetRecord { Value: { } value } committed:
                _commits.TryAdd((committed.GroupId, committed.Topic, committed.Partition, value.Offset), offset);
                break;
            case ConsumerEpochRecord { IsTombstone: true } group:
                _lastDeleted = (group.GroupId, _epochs.GetValueOrDefault((group.GroupId, "")), offset);
                _epochs.Remove((group.GroupId, ""));
                break;
            case ConsumerEpochRecord { Value: { } value } group:
                CheckEpoch(group.GroupId, "", value.Epoch);
                break;
            case ConsumerMemberRecord { IsTombstone: true } member:
                _epochs.Remove((member.GroupId, member.MemberId));
                break;
            case ConsumerMemberRecord member when _classicMembers.GetValueOrDefault(member.GroupId) > 0:
                TrackConversion(member.GroupId, offset, "consumer");
                break;
            case ConsumerCurrentRecord { Value: { MemberEpoch: >= 0 } value } current:
                CheckEpoch(current.GroupId, current.MemberId, value.MemberEpoch);
                break;
        }

        _readEnd = Math.Max(_readEnd, offset + 1);
    }

    // If the previous record deleted this group, the group was converted to the other protocol and keeps its epoch.
    private void TrackConversion(string group, long offset, string protocol)
    {
        if (_lastDeleted.Group == group && _lastDeleted.Offset == offset - 1)
        {
            _epochs[(group, "")] = _lastDeleted.Epoch;
            if (offset >= _readEnd)
            {
                counts.Add($"live group became {protocol}");
            }
        }
    }

    private void CheckEpoch(string group, string member, int epoch)
    {
        var before = _epochs.GetValueOrDefault((group, member), -1);
        Invariant.EpochsMonotonic.Require(
            epoch >= before,
            $"{group}: the epoch of {(member.Length > 0 ? member : "the group")} decreased from {before} to {epoch}"
        );
        _epochs[(group, member)] = epoch;
    }
}
