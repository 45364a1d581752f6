using Barnabas.Base;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Groups.Classic;
using Barnabas.Cluster.Groups.Consumer;
using Barnabas.Simulation.Runs;
using Barnabas.Simulation.Workloads;

namespace Barnabas.Simulation.Checkers;

/// <summary>
/// Models one group that uses the consumer protocol, across restarts: the partitions that each client believes it owns, and the committed
/// offsets. Offsets are issued in ascending order. Owned by the simulator's thread.
/// </summary>
internal sealed class OwnershipModel(SimWorld world, string name)
{
    private readonly List<OwnerClient> _members = [];
    private readonly Dictionary<(Uuid Topic, int Partition), (string Member, int Epoch)> _latestOwners = [];
    private readonly Dictionary<(Uuid Topic, int Partition), long> _attempted = [],
        _seen = [];

    public string Name => name;

    public void Join(OwnerClient member) => _members.Add(member);

    /// <summary>
    /// Verifies that no other current member owns a partition of this member's assignment. A removed member is ignored, because it may not
    /// know of its removal yet.
    /// </summary>
    public void OnAssigned(OwnerClient member)
    {
        if (world.Shadows.FindGroup(name) is not { } group || !IsCurrentMember(group, member))
        {
            return;
        }

        foreach (var partition in member.Owned)
        {
            var other = _members.Find(each => each != member && each.Owned.Contains(partition) && IsCurrentMember(group, each));
            Invariant.SingleOwner.Require(
                other is null,
                $"{name}: {partition} is owned by {member.Name} in epoch {member.Epoch} and by {other?.Name} in epoch {other?.Epoch}"
            );
            _latestOwners[partition] = (member.MemberId, member.Epoch);
        }
    }

    /// <summary>Returns the member that was last assigned the partition, or an empty member ID.</summary>
    public (string Member, int Epoch) GetLatestOwner((Uuid Topic, int Partition) partition) =>
        _latestOwners.GetValueOrDefault(partition, ("", -1));

    /// <summary>Returns the next offset to commit for a partition.</summary>
    public long NextOffset((Uuid Topic, int Partition) partition) => _attempted[partition] = _attempted.GetValueOrDefault(partition) + 1;

    /// <summary>Returns the lowest offset that a fetch sent now may return.</summary>
    public long GetLowerBound((Uuid Topic, int Partition) partition) => _seen.GetValueOrDefault(partition, -1);

    /// <summary>Verifies an acknowledged commit against the partition's latest owner at the time it was sent.</summary>
    public void OnCommitted(
        (Uuid Topic, int Partition) partition,
        long offset,
        string member,
        int epoch,
        (string Member, int Epoch) ownerWhenSent
    )
    {
        Invariant.StaleCommitRejected.Require(
            ownerWhenSent.Member == member || ownerWhenSent.Epoch <= epoch,
            $"{name}: a commit of {member} in epoch {epoch} was accepted for {partition}, which {ownerWhenSent} already owned"
        );
        _seen[partition] = Math.Max(offset, GetLowerBound(partition));
    }

    /// <summary>Verifies a fetched offset against the lower bound at the time of the request.</summary>
    public void OnFetched((Uuid Topic, int Partition) partition, long offset, long atLeast)
    {
        Invariant.FetchedOffsetValid.Require(
            offset >= atLeast && offset <= _attempted.GetValueOrDefault(partition),
            $"{name}: fetched offset {offset} of {partition}, expected {atLeast} to {_attempted.GetValueOrDefault(partition)}"
        );
        _seen[partition] = Math.Max(offset, GetLowerBound(partition));
    }

    private static bool IsCurrentMember(Group group, OwnerClient member) =>
        member.Epoch > 0
        && group switch
        {
            ConsumerGroup consumers => consumers.Find(member.MemberId)?.Epoch == member.Epoch,
            ClassicGroup classic => classic.Generation == member.Epoch && classic.Find(member.MemberId) is not null,
            _ => false,
        };
}
