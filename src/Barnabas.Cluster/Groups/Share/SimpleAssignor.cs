using System.Collections.Immutable;
using Barnabas.Cluster.Groups.Assignors;

namespace Barnabas.Cluster.Groups.Share;

/// <summary>
/// Assigns the partitions of a share group. Topics with the same subscribers are assigned together: each partition gets
/// ceil(members / partitions) members, the members' shares differ by at most one, and members keep their partitions where that allows.
/// Owned by one call.
/// </summary>
internal sealed class SimpleAssignor
{
    public const string Name = "simple";

    private readonly IReadOnlyList<AssignedMember> _members;
    private readonly List<TopicIdPartition>[] _assigned;

    private SimpleAssignor(IReadOnlyList<AssignedMember> members)
    {
        _members = members;
        _assigned = [.. members.Select(_ => new List<TopicIdPartition>())];
    }

    /// <summary>Returns each member's sorted partitions, in member order.</summary>
    /// <param name="members">The members, ordered by ID.</param>
    /// <param name="partitions">The partitions that may be assigned.</param>
    public static ImmutableArray<TopicIdPartition>[] Assign(IReadOnlyList<AssignedMember> members, IEnumerable<TopicIdPartition> partitions)
    {
        var subscribers = members
            .SelectMany((member, index) => member.Topics.Select(topic => (topic, index)))
            .ToLookup(each => each.topic, each => each.index);
        var assignor = new SimpleAssignor(members);
        foreach (var topics in partitions.GroupBy(each => each.TopicId).GroupBy(topic => string.Join(',', subscribers[topic.Key])))
        {
            assignor.Distribute([.. subscribers[topics.First().Key]], [.. topics.SelectMany(topic => topic)]);
        }

        return [.. assignor._assigned.Select(each => each.Order().ToImmutableArray())];
    }

    private void Distribute(int[] members, List<TopicIdPartition> partitions)
    {
        if (members.Length == 0)
        {
            return;
        }

        // Members that have few partitions of other topics get the larger shares.
        members = [.. members.OrderBy(member => _assigned[member].Count)];
        var sharing = (members.Length + partitions.Count - 1) / partitions.Count;
        var (quota, extras) = Math.DivRem(partitions.Count * sharing, members.Length);
        var vacancies = partitions.ToDictionary(partition => partition, _ => sharing);
        var shares = members.Select(_ => new HashSet<TopicIdPartition>()).ToArray();
        var firstVacant = 0;
        Fill(quota, int.MaxValue, Previous);
        extras -= Fill(quota + 1, extras, member => shares[member].Count == quota ? Previous(member) : []);
        Fill(quota, int.MaxValue, _ => Vacant());
        Fill(quota + 1, extras, _ => Vacant());
        for (var member = 0; member < members.Length; member++)
        {
            _assigned[members[member]].AddRange(shares[member]);
        }

        IEnumerable<TopicIdPartition> Previous(int member) => _members[members[member]].Current;

        IEnumerable<TopicIdPartition> Vacant()
        {
            while (firstVacant < partitions.Count && vacancies[partitions[firstVacant]] == 0)
            {
                firstVacant++;
            }

            return partitions.Skip(firstVacant);
        }

        // Gives each member candidates until it has the wanted number. Returns how many were given, which is at most the limit.
        int Fill(int wanted, int limit, Func<int, IEnumerable<TopicIdPartition>> getCandidates)
        {
            var given = 0;
            for (var member = 0; member < members.Length; member++)
            {
                foreach (var partition in getCandidates(member).TakeWhile(_ => shares[member].Count < wanted && given < limit))
                {
                    if (vacancies.GetValueOrDefault(partition) > 0 && shares[member].Add(partition))
                    {
                        vacancies[partition]--;
                        given++;
                    }
                }
            }

            return given;
        }
    }
}
