using System.Globalization;
using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Tests.Cluster.Controller.Scripts;

/// <summary>
/// Runs a script of broker and admin requests against a controller, and records each response and the partitions that changed.
/// </summary>
internal sealed class ControllerScript(IScriptedController controller)
{
    private readonly Dictionary<int, long> _epochs = [];
    private ulong _incarnations;

    /// <summary>Runs the script's unindented lines, and returns them, each followed by its results.</summary>
    public List<string> Run(IEnumerable<string> script)
    {
        var transcript = new List<string>();
        foreach (var line in script.Where(line => line[0] != ' '))
        {
            var before = Partitions();
            transcript.Add(line);
            transcript.AddRange(Run(line.Split(' ')).Select(response => $"  {response}"));
            transcript.AddRange(
                Partitions()
                    .Where(partition => before.GetValueOrDefault(partition.Key) != partition.Value)
                    .Select(partition => $"  {partition.Key} {partition.Value}")
            );
        }

        return transcript;
    }

    private SortedDictionary<string, string> Partitions()
    {
        var image = controller.Image;
        var partitions =
            from topic in image.Topics.All
            from index in Enumerable.Range(0, topic.Partitions.Length)
            select KeyValuePair.Create($"{topic.Name}-{index}", Format(topic.Partitions[index]));
        return new(partitions.ToDictionary(), StringComparer.Ordinal);
    }

    private static string Format(PartitionImage partition)
    {
        Assert.Equal(partition.Replicas.Select(GetDirectoryId), partition.Directories);
        return $"{Format(partition.Replicas)} adding {Format(partition.AddingReplicas)} removing {Format(partition.RemovingReplicas)} "
            + $"leader {partition.Leader} in {partition.LeaderEpoch}.{partition.PartitionEpoch} isr {Format(partition.Isr)} "
            + $"eligible {Format(partition.EligibleLeaderReplicas)}{(partition.IsRecovering ? " recovering" : "")}";
    }

    private IEnumerable<string> Run(string[] words) =>
        words[0] switch
        {
            "start" => Start(ParseNumber(words[1])),
            "fence" => SendHeartbeat(ParseNumber(words[1]), wantsFence: true, wantsShutDown: false),
            "unfence" => SendHeartbeat(ParseNumber(words[1]), wantsFence: false, wantsShutDown: false),
            "leave" => SendHeartbeat(ParseNumber(words[1]), wantsFence: false, wantsShutDown: true),
            "create" => Create(words[1], words[2..]),
            "extend" => Extend(words[1], ParseNumber(words[2]), words[3..]),
            "set" => Set(words[1], words[2], words[3]),
            "isr" => AlterIsr(words[1], ParseNumbers(words[2])),
            "reassign" => Reassign(words[1..], mayChangeFactor: true),
            "replace" => Reassign(words[1..], mayChangeFactor: false),
            "list" => List(words[1]),
            _ => throw new ArgumentException(words[0]),
        };

    private IEnumerable<string> Start(int id)
    {
        var response = controller.Send<BrokerRegistrationResponse>(
            new BrokerRegistrationRequest
            {
                BrokerId = id,
                ClusterId = QuorumFixture.ClusterId,
                IncarnationId = new Uuid(77, ++_incarnations),
                LogDirs = [GetDirectoryId(id)],
                Listeners =
                [
                    new()
                    {
                        Name = "PLAINTEXT",
                        Host = "localhost",
                        Port = 9092,
                    },
                ],
                Features =
                [
                    .. Barnabas.Cluster.Controller.SupportedFeatures.All.Select(feature => new BrokerRegistrationRequest.Feature
                    {
                        Name = feature.Name,
                        MinSupportedVersion = feature.Lowest,
                        MaxSupportedVersion = feature.Highest,
                    }),
                ],
            }
        );
        Assert.Equal(ErrorCode.None, response.ErrorCode);
        _epochs[id] = response.BrokerEpoch;
        return SendHeartbeat(id, wantsFence: false, wantsShutDown: false);
    }

    private IEnumerable<string> SendHeartbeat(int id, bool wantsFence, bool wantsShutDown)
    {
        var response = controller.Send<BrokerHeartbeatResponse>(
            new BrokerHeartbeatRequest
            {
                BrokerId = id,
                BrokerEpoch = _epochs[id],
                CurrentMetadataOffset = controller.Image.EndOffset - 1,
                WantFence = wantsFence,
                WantShutDown = wantsShutDown,
            }
        );
        Assert.Equal(ErrorCode.None, response.ErrorCode);
        return [];
    }

    private IEnumerable<string> Create(string name, string[] partitions)
    {
        var topic = new CreateTopicsRequest.CreatableTopic
        {
            Name = name,
            NumPartitions = -1,
            ReplicationFactor = -1,
            Assignments =
            [
                .. partitions.Select(
                    (ids, i) => new CreateTopicsRequest.CreatableReplicaAssignment { PartitionIndex = i, BrokerIds = ParseNumbers(ids) }
                ),
            ],
        };
        var result = controller.Send<CreateTopicsResponse>(new CreateTopicsRequest { Topics = [topic] }).Topics[0];
        return [Format(result.ErrorCode, result.ErrorMessage)];
    }

    private IEnumerable<string> Extend(string name, int count, string[] partitions)
    {
        var topic = new CreatePartitionsRequest.CreatePartitionsTopic
        {
            Name = name,
            Count = count,
            Assignments =
            [
                .. partitions.Select(ids => new CreatePartitionsRequest.CreatePartitionsAssignment { BrokerIds = ParseNumbers(ids) }),
            ],
        };
        var result = controller
            .Send<CreatePartitionsResponse>(new CreatePartitionsRequest { TimeoutMs = 60_000, Topics = [topic] })
            .Results[0];
        return [Format(result.ErrorCode, result.ErrorMessage)];
    }

    private IEnumerable<string> Set(string topic, string key, string value)
    {
        var response = controller.Send<IncrementalAlterConfigsResponse>(
            new IncrementalAlterConfigsRequest
            {
                Resources =
                [
                    new()
                    {
                        ResourceType = 2,
                        ResourceName = topic,
                        Configs = [new() { Name = key, Value = value }],
                    },
                ],
            }
        );
        Assert.Equal(ErrorCode.None, response.Responses[0].ErrorCode);
        return [];
    }

    private IEnumerable<string> AlterIsr(string name, List<int> isr)
    {
        var (topic, index) = Find(name);
        var partition = topic.Partitions[index];
        if (partition.Leader < 0)
        {
            return ["nobody leads"];
        }

        var proposal = new AlterPartitionRequest.PartitionData
        {
            PartitionIndex = index,
            LeaderEpoch = partition.LeaderEpoch,
            PartitionEpoch = partition.PartitionEpoch,
            NewIsrWithEpochs = isr.ConvertAll(id => new AlterPartitionRequest.BrokerState { BrokerId = id, BrokerEpoch = _epochs[id] }),
        };
        var response = controller.Send<AlterPartitionResponse>(
            new AlterPartitionRequest
            {
                BrokerId = partition.Leader,
                BrokerEpoch = _epochs[partition.Leader],
                Topics = [new() { TopicId = topic.Id, Partitions = [proposal] }],
            }
        );
        return [Format(response.Topics[0].Partitions[0].ErrorCode, null)];
    }

    // The arguments are pairs of a partition and its target replicas. "-" cancels a reassignment.
    private IEnumerable<string> Reassign(string[] words, bool mayChangeFactor)
    {
        var response = controller.Send<AlterPartitionReassignmentsResponse>(
            new AlterPartitionReassignmentsRequest
            {
                AllowReplicationFactorChange = mayChangeFactor,
                Topics =
                [
                    .. words
                        .Chunk(2)
                        .Select(pair => new AlterPartitionReassignmentsRequest.ReassignableTopic
                        {
                            Name = pair[0].Split('-')[0],
                            Partitions =
                            [
                                new()
                                {
                                    PartitionIndex = ParseNumber(pair[0].Split('-')[1]),
                                    Replicas = pair[1] == "-" ? null : ParseNumbers(pair[1]),
                                },
                            ],
                        }),
                ],
            }
        );
        return
        [
            $"{Format(response.ErrorCode, response.ErrorMessage)} {response.AllowReplicationFactorChange}",
            .. from topic in response.Responses
            from partition in topic.Partitions
            select $"{topic.Name}-{partition.PartitionIndex} {Format(partition.ErrorCode, partition.ErrorMessage)}",
        ];
    }

    private IEnumerable<string> List(string name)
    {
        var response = controller.Send<ListPartitionReassignmentsResponse>(
            new ListPartitionReassignmentsRequest
            {
                Topics = name == "*" ? null : [new() { Name = name.Split('-')[0], PartitionIndexes = ParseNumbers(name.Split('-')[1]) }],
            }
        );
        return
        [
            Format(response.ErrorCode, response.ErrorMessage),
            .. from topic in response.Topics
            from partition in topic.Partitions
            select $"{topic.Name}-{partition.PartitionIndex} {Format(partition.Replicas)} adding {Format(partition.AddingReplicas)} "
                + $"removing {Format(partition.RemovingReplicas)}",
        ];
    }

    private (TopicImage Topic, int Index) Find(string name) =>
        (controller.Image.Topics.Find(name.Split('-')[0])!, ParseNumber(name.Split('-')[1]));

    private static Uuid GetDirectoryId(int id) => new(77, (ulong)id);

    private static string Format(ErrorCode error, string? message) => $"{(short)error}: {message ?? "-"}";

    private static string Format(IReadOnlyCollection<int> ids) => ids.Count == 0 ? "-" : string.Join(',', ids);

    private static int ParseNumber(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    private static List<int> ParseNumbers(string text) => text == "none" ? [] : [.. text.Split(',').Select(ParseNumber)];
}
