using Barnabas.Cluster.Groups.Records;
using Barnabas.Messages;

namespace Barnabas.Simulation.Faults;

/// <summary>
/// Corrupts the records that convert a group to the other protocol: those that follow the old group's tombstone within one decision. Owned
/// by the coordinator's loop.
/// </summary>
internal sealed class BrokenConversion
{
    private GroupRecord? _ended;

    /// <summary>Resets the state at the start of a decision.</summary>
    public void Begin() => _ended = null;

    /// <summary>Removes the members' assignments from a group that is converted to the consumer protocol.</summary>
    public GroupRecord WithoutWork(GroupRecord record)
    {
        if (record is ConsumerCurrentRecord { Value: { } value } current && _ended is GroupMetadataRecord)
        {
            return current with
            {
                Value = new ConsumerGroupCurrentMemberAssignmentValue
                {
                    MemberEpoch = value.MemberEpoch, PreviousMemberEpoch = value.PreviousMemberEpoch, State = value.State,
                },
            };
        }

        _ended = record is GroupMetadataRecord { Value: null } ? record : _ended;
        return record;
    }

    /// <summary>Resets the generation of a group that is converted to the classic protocol.</summary>
    public GroupRecord WithoutGeneration(GroupRecord record)
    {
        if (record is GroupMetadataRecord { Value: { } value } && _ended is ConsumerEpochRecord)
        {
            value.Generation = 1;
        }

        _ended = record is ConsumerEpochRecord { IsTombstone: true } ? record : _ended;
        return record;
    }
}
