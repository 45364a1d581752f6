using Barnabas.Cluster.Groups.Streams;
using Barnabas.Messages;

namespace Barnabas.Tests.Cluster.Groups;

/// <summary>
/// Tests the partition counts of topologies. A subtopology is its ID followed by its topics. The source topics a, b and c have 1, 2 and 3
/// partitions. "&lt;x" reads a repartition topic, "&lt;x2" also fixes its count, "&gt;x" writes to it, and "+x" is a changelog. "=ax"
/// copartitions a and x. The repartition topic e exists with 3 partitions.
/// </summary>
public sealed class TopologyPlannerTests
{
    [Theory]
    [InlineData("0 a >x; 1 b >x; 2 <x", "x1")]
    [InlineData("9 b >x; 10 a <x >y; 11 <y", "x2 y2")]
    [InlineData("10 b >x; 11 a <x >y; 12 <y", "x2 y1")]
    [InlineData("0 <x >y; 1 c >x; 2 <y; 3 a >y", "x3 y1")]
    [InlineData("0 <x >y; 1 <y <z >w; 2 c >x; 3 a >z; 4 <w", "w3 x3 y3 z1")]
    [InlineData("0 b <y >x; 1 <x >y", "x2 y2")]
    [InlineData("0 <x1 <y2 =", "x1 y2")]
    [InlineData("0 c >x; 2 a <x =ax; 1 b <x =bx", "x1")]
    [InlineData("0 a >x >y; 1 c <x =cx; 2 <x <y =xy", "x3 y3")]
    [InlineData("9 a +x; 10 b +x", "x2")]
    [InlineData("10 a +x; 11 b +x", "x1")]
    [InlineData("0 a >e >x; 1 <e <x =ex >y +z; 2 <y", "x3 y1 z3")]
    [InlineData("0 <x100000", "x100000")]
    public void Internal_topics_get_their_derived_counts(string topology, string expected)
    {
        var plan = Plan(topology);
        Assert.Equal(expected, string.Join(' ', plan.TopicsToCreate.Select(topic => $"{topic.Name}{topic.NumPartitions}")));
        Assert.All(plan.TopicsToCreate, topic => Assert.Equal(-1, topic.ReplicationFactor));
        Assert.Empty(plan.TaskCounts);
    }

    [Theory]
    [InlineData("0 n m; 1 m <x", "Create the source topics m, n.")]
    [InlineData("0 a b =ab; 1 <x", "The repartition topic x has no partition count")]
    [InlineData("0 <x >y; 1 <y >x", "The partition counts of the repartition topics cannot be derived")]
    [InlineData("0 a b =ab; 1 <x100001", "Copartitioned topics must have equal partition counts, but a has 1, b has 2.")]
    [InlineData("0 a <x2 =ax", "The repartition topic x has 2 partitions, but its copartitioned topics have 1.")]
    [InlineData("0 <x100001 +e", "The topology has 100001 tasks")]
    [InlineData("0 <x2147483647; 1 <y2147483647", "The topology has 4294967294 tasks")]
    [InlineData("0 a >e +d; 1 <e", "The internal topic e has 3 partitions, but the topology needs 1.")]
    public void Obstacle_with_the_highest_precedence_is_reported(string topology, string expected)
    {
        var plan = Plan(topology);
        Assert.StartsWith(expected, plan.Error?.Message ?? plan.Status?.Detail);
        Assert.Empty(plan.TopicsToCreate);
    }

    [Fact]
    public void Count_reaches_the_end_of_the_longest_chain()
    {
        var topology = new StreamsGroupTopologyValue();
        for (var id = 0; id < 2_000; id++)
        {
            topology.Subtopologies.Add(
                new()
                {
                    SubtopologyId = $"{id}",
                    RepartitionSinkTopics = [$"r{id - 1}"],
                    RepartitionSourceTopics = [new() { Name = $"r{id}", Partitions = id == 1_999 ? 7 : 0 }],
                }
            );
        }

        var plan = TopologyPlanner.Plan(new StreamsTopology(topology), ConsumerFixture.Topics());
        Assert.Equal(Enumerable.Repeat(7, 2_000), plan.TopicsToCreate.Select(topic => topic.NumPartitions));
    }

    private static TopologyPlan Plan(string text) =>
        TopologyPlanner.Plan(
            new StreamsTopology(new() { Subtopologies = [.. text.Split("; ").Select(each => Parse(each.Split(' ')))] }),
            ConsumerFixture.Topics(("a", 1), ("b", 2), ("c", 3), ("e", 3))
        );

    private static StreamsGroupTopologyValue.Subtopology Parse(string[] words)
    {
        var sources = words.Where(word => char.IsLetter(word[0])).ToList();
        return new()
        {
            SubtopologyId = words[0],
            SourceTopics = sources,
            RepartitionSinkTopics = Find('>'),
            RepartitionSourceTopics = Find('<').ConvertAll(ToTopic),
            StateChangelogTopics = Find('+').ConvertAll(ToTopic),
            CopartitionGroups = Find('=')
                .ConvertAll(names => new StreamsGroupTopologyValue.CopartitionGroup
                {
                    SourceTopics = GetIndexes(sources, names),
                    RepartitionSourceTopics = GetIndexes(Find('<'), names),
                }),
        };

        List<string> Find(char kind) => [.. words.Where(word => word[0] == kind).Select(word => word[1..])];

        static StreamsGroupTopologyValue.TopicInfo ToTopic(string word) =>
            new() { Name = word[..1], Partitions = int.Parse($"0{word[1..]}") };

        static List<short> GetIndexes(List<string> topics, string names) =>
            [.. topics.Index().Where(each => names.Contains(each.Item[0])).Select(each => (short)each.Index)];
    }
}
