namespace Barnabas.Client.Consuming.Assignors;

/// <summary>The assignment of one topic in progress. Owned by one call of <see cref="RangeAssignor"/>.</summary>
internal sealed class RangeTopic
{
    private readonly IReadOnlyList<string?> _memberRacks;
    private readonly int[] _assignedCounts;
    private readonly int _quota;
    private int _extraSlots;

    /// <summary>Creates an empty assignment from the replica racks of each partition, the ordered subscribers and their racks.</summary>
    public RangeTopic(string name, IReadOnlyList<IReadOnlyCollection<string>> racks, List<int> members, IReadOnlyList<string?> memberRacks)
    {
        Name = name;
        Racks = racks;
        Members = members;
        Owners = new int[racks.Count];
        Array.Fill(Owners, -1);
        _memberRacks = memberRacks;
        _assignedCounts = new int[members.Count];
        (_quota, _extraSlots) = Math.DivRem(racks.Count, members.Count);
        var all = racks.SelectMany(each => each).ToHashSet();
        RacksMatter = memberRacks.Any(rack => rack is not null && all.Contains(rack)) && !racks.All(all.SetEquals);
    }

    public string Name { get; }

    public IReadOnlyList<IReadOnlyCollection<string>> Racks { get; }

    /// <summary>The subscribers, as indexes into the group's members.</summary>
    public List<int> Members { get; }

    /// <summary>The owner of each partition, or -1 if it is unassigned.</summary>
    public int[] Owners { get; }

    /// <summary>False if rack placement cannot affect the assignment.</summary>
    public bool RacksMatter { get; }

    /// <summary>Whether the partition is unassigned, has a replica in the subscriber's rack, and fits the subscriber's quota.</summary>
    public bool IsRackLocalCandidate(int partition, int subscriber) =>
        Owners[partition] < 0 && GetRemainingQuota(subscriber) > 0
            && (_memberRacks[subscriber] is not { } rack || Racks[partition].Contains(rack));

    public void Assign(int partition, int subscriber)
    {
        Owners[partition] = Members[subscriber];
        if (++_assignedCounts[subscriber] > _quota)
        {
            _extraSlots--;
        }
    }

    /// <summary>Assigns the remaining partitions in order.</summary>
    public void FillRanges()
    {
        var partition = 0;
        for (var subscriber = 0; subscriber < Members.Count; subscriber++)
        {
            for (var remaining = GetRemainingQuota(subscriber); remaining > 0; partition++)
            {
                if (partition == Owners.Length)
                {
                    return;
                }

                if (Owners[partition] < 0)
                {
                    Assign(partition, subscriber);
                    remaining--;
                }
            }
        }
    }

    private int GetRemainingQuota(int subscriber) => _quota + (_extraSlots > 0 ? 1 : 0) - _assignedCounts[subscriber];
}
