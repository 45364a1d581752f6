using System.Globalization;
using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Tests.Cluster.Controller.Scripts;

/// <summary>
/// Runs a script of broker and admin requests against a controller, and records each response and the partitions that changed.
/// </summary>
internal sealed class ControllerScript(IPlayedController controller)
{
    private readonly Dictionary<int, long> _epochs = [];
    private ulong _starts;

    /// <summary>Runs the script's unindented lines, and returns them, each followed by its results.</summary>
    public List<string> Play(IEnumerable<string> script)
    {
        var played = new List<string>();
        foreach (var line in script.Where(line => line[0] != ' '))
        {
            var before = Partitions();
            played.Add(line);
            played.AddRange(Play(line.Split(' ')).Select(answer => $"  {answer}"));
            played.AddRange(Partitions().Where(partition => before.GetValueOrDefault(partition.Key) != partition.Value)
                .Select(partition => $"  {partition.Key} {partition.Value}"));
        }

        return played;
    }

    private SortedDictionary<string, string> Partitions()
    {
        var image = controller.Image;
        var partitions = from topic in image.Topics.All
                         from index in Enumerable.Range(0, topic.Partitions.Length)
                         select KeyValuePair.Create($"{topic.Name}-{index}", Text(topic.Partitions[index]));
        return new(partitions.ToDictionary(), StringComparer.Ordinal);
    }

    private static string Text(PartitionImage partition)
    {
        Assert.Equal(partition.Replicas.Select(DirectoryOf), partition.Directories);
        return $"{Text(partition.Replicas)} adding {Text(partition.AddingReplicas)} removing {Text(partition.RemovingReplicas)} "
            + $"leader {partition.Leader} in {partition.LeaderEpoch}.{partition.PartitionEpoch} isr {Text(partition.Isr)} "
            + $"eligible {Text(partition.EligibleLeaderReplicas)}{(partition.IsRecovering ? " recovering" : "")}";
    }

    private IEnumerable<string> Play(string[] words) => words[0] switch
    {
        "start" => Start(Number(words[1])),
        "fence" => Beat(Number(words[1]), wantsFence: true, wantsShutDown: false),
        "unfence" => Beat(Number(words[1]), wantsFence: false, wantsShutDown: false),
        "leave" => Beat(Number(words[1]), wantsFence: false, wantsShutDown: true),
        "create" => Create(words[1], words[2..]),
        "extend" => Extend(words[1], Number(words[2]), words[3..]),
        "set" => Set(words[1], words[2], words[3]),
        "isr" => SayIsr(words[1], Numbers(words[2])),
        "reassign" => Reassign(words[1..], mayChangeFactor: true),
        "replace" => Reassign(words[1..], mayChangeFactor: false),
        "list" => List(words[1]),
        _ => throw new ArgumentException(words[0]),
    };

    private IEnumerable<string> Start(int id)
    {
        var answer = controller.Ask<BrokerRegistrationResponse>(new BrokerRegistrationRequest
        {
            BrokerId = id,
            ClusterId = QuorumFixture.ClusterId,
            IncarnationId = new Uuid(77, ++_starts),
            LogDirs = [DirectoryOf(id)],
            Listeners = [new() { Name = "PLAINTEXT", Host = "localhost", Port = 9092 }],
            Features = [.. Barnabas.Cluster.Controller.SupportedFeatures.All.Select(feature => new BrokerRegistrationRequest.Feature
            {
                Name = feature.Name, MinSupportedVersion = feature.Lowest, MaxSupportedVersion = feature.Highest,
            })],
        });
        Assert.Equal(ErrorCode.None, answer.ErrorCode);
        _epochs[id] = answer.BrokerEpoch;
        return Beat(id, wantsFence: false, wantsShutDown: false);
    }

    private IEnumerable<string> Beat(int id, bool wantsFence, bool wantsShutDown)
    {
        var answer = controller.Ask<BrokerHeartbeatResponse>(new BrokerHeartbeatRequest
        {
            BrokerId = id, BrokerEpoch = _epochs[id], CurrentMetadataOffset = controller.Image.EndOffset - 1, WantFence = wantsFence,
            WantShutDown = wantsShutDown,
        });
        Assert.Equal(ErrorCode.None, answer.ErrorCode);
        return [];
    }

    private IEnumerable<string> Create(string name, string[] partitions)
    {
        var topic = new CreateTopicsRequest.CreatableTopic
        {
            Name = name,
            NumPartitions = -1,
            ReplicationFactor = -1,
            Assignments = [.. partitions.Select((ids, i) =>
                new CreateTopicsRequest.CreatableReplicaAssignment { PartitionIndex = i, BrokerIds = Numbers(ids) })],
        };
        var result = controller.Ask<CreateTopicsResponse>(new CreateTopicsRequest { Topics = [topic] }).Topics[0];
        return [Text(result.ErrorCode, result.ErrorMessage)];
    }

    private IEnumerable<string> Extend(string name, int count, string[] partitions)
    {
        var topic = new CreatePartitionsRequest.CreatePartitionsTopic
        {
            Name = name, Count = count,
            Assignments = [.. partitions.Select(ids => new CreatePartitionsRequest.CreatePartitionsAssignment { BrokerIds = Numbers(ids) })],
        };
        var result = controller.Ask<CreatePartitionsResponse>(new CreatePartitionsRequest { TimeoutMs = 60_000, Topics = [topic] }).Results[0];
        return [Text(result.ErrorCode, result.ErrorMessage)];
    }

    private IEnumerable<string> Set(string topic, string key, string value)
    {
        var answer = controller.Ask<IncrementalAlterConfigsResponse>(new IncrementalAlterConfigsRequest
        {
            Resources = [new() { ResourceType = 2, ResourceName = topic, Configs = [new() { Name = key, Value = value }] }],
        });
        Assert.Equal(ErrorCode.None, answer.Responses[0].ErrorCode);
        return [];
    }

    private IEnumerable<string> SayIsr(string name, List<int> isr)
    {
        var (topic, index) = Find(name);
        var partition = topic.Partitions[index];
        if (partition.Leader < 0)
        {
            return ["nobody leads"];
        }

        var wish = new AlterPartitionRequest.PartitionData
        {
            PartitionIndex = index, LeaderEpoch = partition.LeaderEpoch, PartitionEpoch = partition.PartitionEpoch,
            NewIsrWithEpochs = isr.ConvertAll(id => new AlterPartitionRequest.BrokerState { BrokerId = id, BrokerEpoch = _epochs[id] }),
        };
        var answer = controller.Ask<AlterPartitionResponse>(new AlterPartitionRequest
        {
            BrokerId = partition.Leader, BrokerEpoch = _epochs[partition.Leader], Topics = [new() { TopicId = topic.Id, Partitions = [wish] }],
        });
        return [Text(answer.Topics[0].Partitions[0].ErrorCode, null)];
    }

    // The arguments are pairs of a partition and its target replicas. "-" cancels a reassignment.
    private IEnumerable<string> Reassign(string[] words, bool mayChangeFactor)
    {
        var answer = controller.Ask<AlterPartitionReassignmentsResponse>(new AlterPartitionReassignmentsRequest
        {
            AllowReplicationFactorChange = mayChangeFactor,
            Topics = [.. words.Chunk(2).Select(pair => new AlterPartitionReassignmentsRequest.ReassignableTopic
            {
                Name = pair[0].Split('-')[0],
                Partitions = [new() { PartitionIndex = Number(pair[0].Split('-')[1]), Replicas = pair[1] == "-" ? null : Numbers(pair[1]) }],
            })],
        });
        return [$"{Text(answer.ErrorCode, answer.ErrorMessage)} {answer.AllowReplicationFactorChange}", .. from topic in answer.Responses
            from partition in topic.Partitions
            select $"{topic.Name}-{partition.PartitionIndex} {Text(partition.ErrorCode, partition.ErrorMessage)}"];
    }

    private IEnumerable<string> List(string name)
    {
        var answer = controller.Ask<ListPartitionReassignmentsResponse>(new ListPartitionReassignmentsRequest
        {
            Topics = name == "*" ? null : [new() { Name = name.Split('-')[0], PartitionIndexes = Numbers(name.Split('-')[1]) }],
        });
        return [Text(answer.ErrorCode, answer.ErrorMessage), .. from topic in answer.Topics
            from partition in topic.Partitions
            select $"{topic.Name}-{partition.PartitionIndex} {Text(partition.Replicas)} adding {Text(partition.AddingReplicas)} "
                + $"removing {Text(partition.RemovingReplicas)}"];
    }

    private (TopicImage Topic, int Index) Find(string name) => (controller.Image.Topics.Find(name.Split('-')[0])!, Number(name.Split('-')[1]));

    private static Uuid DirectoryOf(int id) => new(77, (ulong)id);

    private static string Text(ErrorCode error, string? message) => $"{(short)error}: {message ?? "-"}";

    private static string Text(IReadOnlyCollection<int> ids) => ids.Count == 0 ? "-" : string.Join(',', ids);

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    private static List<int> Numbers(string text) => text == "none" ? [] : [.. text.Split(',').Select(Number)];
}
