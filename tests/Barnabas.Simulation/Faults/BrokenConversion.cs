using Barnabas.Cluster.Groups.Records;
using Barnabas.Messages;

namespace Barnabas.Simulation.Faults;

/// <summary>
/// Corrupts the records that convert a group to the other protocol: those that follow the old group's tombstone within one decision. Owned
/// by the coordinator's loop.
/// </summary>
internal sealed class BrokenConversion
{
    private GroupRecord? _tombstone;

    /// <summary>Resets the state at the start of a decision.</summary>
    public void Begin() => _tombstone = null;

    /// <summary>Removes the members' assignments from a group that is converted to the consumer protocol.</summary>
    public GroupRecord DropAssignment(GroupRecord record)
    {
        if (record is ConsumerCurrentRecord { Value: { } value } current && _tombstone is GroupMetadataRecord)
        {
            return current with
            {
                Value = new ConsumerGroupCurrentMemberAssignmentValue
                {
                    MemberEpoch = value.MemberEpoch,
                    PreviousMemberEpoch = value.PreviousMemberEpoch,
                    State = value.State,
                },
            };
        }

        _tombstone = record is GroupMetadataRecord { Value: null } ? record : _tombstone;
        return record;
    }

    /// <summary>Resets the generation of a group that is converted to the classic protocol.</summary>
    public GroupRecord ResetGeneration(GroupRecord record)
    {
        if (record is GroupMetadataRecord { Value: { } value } && _tombstone is ConsumerEpochRecord)
        {
            value.Generation = 1;
        }

        _tombstone = record is ConsumerEpochRecord { IsTombstone: true } ? record : _tombstone;
        return record;
    }
}
