using System.Collections.Immutable;
using System.Text;
using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Groups.Assignors;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Groups;

/// <summary>
/// Compares our assignors with Kafka's on randomly generated groups. The range assignor must match exactly. The uniform assignor must be at
/// least as balanced. When it is equally balanced, it must not move more partitions, and may have fewer rack matches only in a fixed number
/// of groups.
/// </summary>
public sealed class AssignorTests
{
    private const int Groups = 1_000;
    private const int GroupsWithFewerMatches = 2; // these groups move one partition fewer in exchange
    private const ulong Seed = 848;

    [BrokerFact(Need.Kafka)]
    public void Range_assignment_matches_Kafka()
    {
        var groups = GenerateGroups();
        var kafka = AssignWithKafka("range", groups);
        for (var i = 0; i < groups.Count; i++)
        {
            var ours = groups[i].FormatAssignment(RangeAssignor.Instance.Assign(groups[i].CreateInput()));
            Assert.True(kafka[i] == ours, $"group {i}:\n{groups[i].FormatInput("range")}");
        }
    }

    [BrokerFact(Need.Kafka)]
    public void Uniform_assignment_is_at_least_as_balanced_as_Kafka()
    {
        var groups = GenerateGroups();
        var kafka = AssignWithKafka("uniform", groups);
        var (worse, moved, fewerRackMatches) = (new List<string>(), new List<string>(), new List<string>());
        for (var i = 0; i < groups.Count; i++)
        {
            var ours = groups[i].Evaluate(groups[i].FormatAssignment(UniformAssignor.Instance.Assign(groups[i].CreateInput())));
            var theirs = groups[i].Evaluate(kafka[i]);
            var text = $"group {i}: ours {ours}, Kafka's {theirs}";
            if (ours.Imbalance > theirs.Imbalance)
            {
                worse.Add(text);
            }
            else if (ours.Imbalance == theirs.Imbalance && ours.Moved > theirs.Moved)
            {
                moved.Add(text);
            }
            else if (ours.Imbalance == theirs.Imbalance && ours.RackMatches < theirs.RackMatches)
            {
                fewerRackMatches.Add(text);
            }
        }

        AssertAtMost(0, worse);
        AssertAtMost(0, moved);
        AssertAtMost(GroupsWithFewerMatches, fewerRackMatches);
    }

    private static void AssertAtMost(int count, List<string> groups) =>
        Assert.True(groups.Count <= count, $"{groups.Count} groups\n{string.Join('\n', groups.Take(40))}");

    private static List<RandomGroup> GenerateGroups()
    {
        var random = new Randomness(Seed);
        return [.. Enumerable.Range(0, Groups).Select(_ => new RandomGroup(random))];
    }

    private static string[] AssignWithKafka(string assignor, List<RandomGroup> groups)
    {
        using var folder = new TempFolder();
        var input = folder.At("groups.txt");
        File.WriteAllText(input, string.Concat(groups.Select(group => group.FormatInput(assignor))));
        var sourceFile = Checkout.At("tests/Barnabas.Conformance/clients/java/AssignorJudge.java");
        var libraries = ApacheKafka.ClassPath;
        var command = $"java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -cp '{libraries}' '{sourceFile}' < '{input}'";
        var lines = Command.Run("/bin/sh", ["-c", command]).Succeeded().Text.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(groups.Count, lines.Length);
        return lines;
    }

    private sealed record RandomMember(
        string Id,
        string? Instance,
        string? Rack,
        List<int> Topics,
        List<(int Topic, int Partition)> PreviousPartitions
    );

    /// <summary>Quality measures of an assignment.</summary>
    /// <param name="Loads">The partition counts of the members, in ascending order.</param>
    /// <param name="Imbalance">The sum of the squared counts. Smaller is more balanced.</param>
    /// <param name="Moved">The number of partitions that are new to their member.</param>
    /// <param name="RackMatches">The number of partitions with a replica in their member's rack.</param>
    private sealed record AssignmentQuality(string Loads, int Imbalance, int Moved, int RackMatches);

    /// <summary>A random group that has changed since its previous assignment.</summary>
    private sealed class RandomGroup
    {
        private readonly List<(Uuid Id, List<string[]> Racks)> _topics = [];
        private readonly List<RandomMember> _members = [];

        public RandomGroup(Randomness random)
        {
            var racks = random.Chance(0.5) ? 1 + random.Next(3) : 0;
            for (var i = 1 + random.Next(4); i > 0; i--)
            {
                var partitions = Enumerable
                    .Range(0, 1 + random.Next(16))
                    .Select(_ => racks == 0 ? [] : new[] { "r" + random.Next(racks) })
                    .ToList();
                _topics.Add((random.NextUuid(), partitions));
            }

            var isHomogeneous = random.Chance(0.5);
            var all = Enumerable.Range(0, _topics.Count).ToList();
            var free = all.SelectMany(t => Enumerable.Range(0, _topics[t].Racks.Count).Select(p => (t, p))).ToList();
            for (var i = 1 + random.Next(8); i > 0; i--)
            {
                var topics = isHomogeneous ? all : all.Where(_ => random.Chance(0.6)).ToList();
                var previousPartitions = free.Where(partition => topics.Contains(partition.t) && random.Chance(0.3)).ToList();
                free.RemoveAll(previousPartitions.Contains);
                _members.Add(
                    new RandomMember(
                        $"m{random.Next(1000)}-{i}",
                        random.Chance(0.2) ? $"i{i}" : null,
                        racks == 0 ? null : "r" + random.Next(racks),
                        topics,
                        previousPartitions
                    )
                );
            }

            _members.Sort((a, b) => string.CompareOrdinal(a.Id, b.Id));
        }

        public string FormatInput(string assignor)
        {
            var text = new StringBuilder($"G {assignor}\n");
            foreach (var (id, racks) in _topics)
            {
                text.Append($"T {id} {string.Join(';', racks.Select(each => each.Length == 0 ? "-" : string.Join(',', each)))}\n");
            }

            foreach (var (id, instance, rack, topics, previousPartitions) in _members)
            {
                text.Append($"M {id} {instance ?? "-"} {rack ?? "-"} ");
                text.Append(topics.Count == 0 ? "-" : string.Join(',', topics)).Append(' ').Append(Join(previousPartitions)).Append('\n');
            }

            return text.Append("E\n").ToString();
        }

        public AssignmentInput CreateInput() =>
            new(
                [
                    .. _members.Select(m => new AssignedMember(
                        m.Id,
                        m.Instance,
                        m.Rack,
                        [.. m.Topics.Select(t => _topics[t].Id).Order()],
                        [
                            .. m
                                .PreviousPartitions.Select(partition => new TopicIdPartition(
                                    _topics[partition.Topic].Id,
                                    partition.Partition
                                ))
                                .Order(),
                        ]
                    )),
                ],
                id => _topics.Find(t => t.Id == id).Racks.Count,
                (partition, rack) => _topics.Find(t => t.Id == partition.TopicId).Racks[partition.Partition].Contains(rack)
            );

        public string FormatAssignment(ImmutableArray<TopicIdPartition>[] assigned) =>
            string.Join(
                ' ',
                assigned.Select(partitions =>
                    Join([
                        .. partitions
                            .Select(partition => (Topic: _topics.FindIndex(t => t.Id == partition.TopicId), partition.Partition))
                            .Order(),
                    ])
                )
            );

        public AssignmentQuality Evaluate(string assigned)
        {
            var (moved, rackMatches) = (0, 0);
            var loads = new List<int>();
            foreach (var (member, text) in _members.Zip(assigned.Split(' ')))
            {
                var parts =
                    text == "-"
                        ? []
                        : text.Split(',')
                            .Select(partition => partition.Split(':'))
                            .Select(partition => (int.Parse(partition[0]), int.Parse(partition[1])))
                            .ToList();
                loads.Add(parts.Count);
                moved += parts.Count(partition => !member.PreviousPartitions.Contains(partition));
                rackMatches += parts.Count(partition =>
                    member.Rack is { } rack && _topics[partition.Item1].Racks[partition.Item2].Contains(rack)
                );
            }

            loads.Sort();
            return new AssignmentQuality(string.Join(' ', loads), loads.Sum(load => load * load), moved, rackMatches);
        }

        private static string Join(List<(int Topic, int Partition)> parts) =>
            parts.Count == 0 ? "-" : string.Join(',', parts.Select(partition => $"{partition.Topic}:{partition.Partition}"));
    }
}
