using Barnabas.Messages;
using Barnabas.Shared;
using static Barnabas.Shared.ShareSessionClient;

namespace Barnabas.Conformance.Shares;

using Subtopology = StreamsGroupHeartbeatRequest.Subtopology;

/// <summary>Records the tasks and internal topics that the coordinator derives from topologies. Owned by its test.</summary>
internal sealed class TopologyScript(WireClient connection, Transcript transcript)
{
    private const sbyte MissingInternalTopics = 3;

    // A subtopology is its ID followed by its topics. The source topic sN has N partitions, and s0 does not exist. "<x" reads a repartition
    // topic, "<x2" also fixes its count, ">x" writes to it, "+x" is a changelog, and "=" copartitions all inputs.
    private static readonly string[] Topologies =
    [
        "0 s1 s2 >x +c; 1 <x",
        "0 s3 >x; 1 <x2 >y; 2 <y",
        "0 <y; 1 <x >y; 2 s2 >x",
        "0 <x2",
        "0 <x >y; 1 <y >x",
        "0 s2 <x >x",
        "0 s0; 1 <x",
        "0 s1 s2 =; 1 <x",
        "0 s3 >x; 1 s2 <x = >y; 2 <y",
        "0 s1 >x; 1 s2 >y; 2 <x <y =",
        "0 s3 >x >y; 1 <x2 <y =",
        "0 s1 >x >y; 1 <x1 <y2 =",
        "0 s1 >x; 1 s1 <x2 =",
        "0 s1 >x >y >z; 1 <x <y =; 2 <z2",
        "0 s1 >x >y >z; 1 <x1 <y =; 2 <z2",
        "0 s1 >x; 1 s2 >x; 2 <x",
        "0 s2 >x; 1 s1 >x; 2 <x",
        "0 s2 >x; 1 s1 <x >y; 2 <y",
        "1 s2 >x; 0 s1 <x >y; 2 <y",
        "9 s2 >x; 10 s1 <x >y; 11 <y",
        "10 s2 >x; 11 s1 <x >y; 12 <y",
        "9 s1 +c; 10 s2 +c",
        "10 s1 +c; 11 s2 +c",
    ];

    public void Run()
    {
        foreach (var count in (int[])[1, 2, 3])
        {
            transcript.Topics[$"s{count}"] = CreateTopic(connection, $"s{count}", count);
        }

        foreach (var (index, topology) in Topologies.Index())
        {
            var group = $"topology-{index}";
            var join = new StreamsGroupHeartbeatRequest
            {
                GroupId = group,
                MemberId = "a",
                ProcessId = "a",
                RebalanceTimeoutMs = 3_600_000,
                ActiveTasks = [],
                StandbyTasks = [],
                WarmupTasks = [],
                Topology = new() { Subtopologies = [.. topology.Split("; ").Select(text => Parse(group, text.Split(' ')))] },
            };
            var response = Polling.Retry(
                () => connection.Call<StreamsGroupHeartbeatResponse>(join, 1),
                each => each.Status?.Exists(status => status.StatusCode == MissingInternalTopics) == true
            );

            // The epoch depends on the number of heartbeats that arrive between the creations of the topics.
            response.MemberEpoch = 0;
            transcript.Record(topology, response, 1);
            var description = connection.Call<StreamsGroupDescribeResponse>(new StreamsGroupDescribeRequest { GroupIds = [group] }, 1);
            description.Groups[0] = new() { GroupState = description.Groups[0].GroupState, Topology = description.Groups[0].Topology };
            transcript.Record($"topics of {topology}", description, 1);
        }
    }

    private static Subtopology Parse(string group, string[] words)
    {
        var parsed = new Subtopology { SubtopologyId = words[0], SourceTopics = Find('s') };
        Find('<')
            .ForEach(word =>
                parsed.RepartitionSourceTopics.Add(new() { Name = GetName(word), Partitions = word.Length > 2 ? word[2] - '0' : 0 })
            );
        Find('>').ForEach(word => parsed.RepartitionSinkTopics.Add(GetName(word)));
        Find('+').ForEach(word => parsed.StateChangelogTopics.Add(new() { Name = GetName(word) }));
        Find('=')
            .ForEach(_ =>
                parsed.CopartitionGroups.Add(new() { SourceTopics = GetIndexes('s'), RepartitionSourceTopics = GetIndexes('<') })
            );
        return parsed;

        List<string> Find(char kind) => [.. words.Where(word => word[0] == kind)];
        List<short> GetIndexes(char kind) => [.. Find(kind).Select((_, index) => (short)index)];
        string GetName(string word) => $"{group}-{word[1]}";
    }
}
