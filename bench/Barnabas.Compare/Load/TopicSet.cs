using Barnabas.Base;
using Barnabas.Messages;

namespace Barnabas.Compare.Load;

/// <summary>Topics with equally many partitions. The partitions are numbered consecutively across the topics. Immutable.</summary>
/// <param name="Prefix">The start of each name, which the topic's number follows.</param>
/// <param name="Topics">The number of topics.</param>
/// <param name="PartitionsPerTopic">The number of partitions in each topic.</param>
internal sealed record TopicSet(string Prefix, int Topics, int PartitionsPerTopic)
{
    private const int MaxPartitionsPerRequest = 5000,
        TimeoutMs = 120_000,
        UsualPartitionsPerTopic = 100;

    /// <summary>The number of partitions in all topics.</summary>
    public int Partitions => Topics * PartitionsPerTopic;

    /// <summary>Whether the end offsets are the last stable offsets.</summary>
    public bool ReadsCommitted { get; init; }

    /// <summary>The replicas of every partition, or null if the controller places them.</summary>
    public List<int>? Replicas { get; init; }

    /// <summary>Returns topics of up to 100 partitions that have about this many partitions together.</summary>
    public static TopicSet WithPartitions(string prefix, int partitions) =>
        new(prefix, Math.Max(1, partitions / UsualPartitionsPerTopic), Math.Min(partitions, UsualPartitionsPerTopic));

    public string GetName(int topic) => $"{Prefix}{topic}";

    /// <summary>Creates the topics that do not exist, and waits until the brokers lead all partitions.</summary>
    public void Create(params int[] ports)
    {
        using var client = new LoadClient(ports[0]);
        foreach (var names in GetNameChunks())
        {
            var request = new CreateTopicsRequest
            {
                TimeoutMs = TimeoutMs,
                Topics =
                [
                    .. names.Select(name => new CreateTopicsRequest.CreatableTopic
                    {
                        Name = name,
                        NumPartitions = Replicas is null ? PartitionsPerTopic : -1,
                        ReplicationFactor = -1,
                        Assignments =
                        [
                            .. from index in Enumerable.Range(0, Replicas is null ? 0 : PartitionsPerTopic)
                            select new CreateTopicsRequest.CreatableReplicaAssignment { PartitionIndex = index, BrokerIds = Replicas! },
                        ],
                    }),
                ],
            };
            if (
                client
                    .Call<CreateTopicsResponse>(request, 7)
                    .Topics.FirstOrDefault(topic => topic.ErrorCode is not (ErrorCode.None or ErrorCode.TopicAlreadyExists)) is
                { } failed
            )
            {
                throw new InvalidOperationException($"cannot create topic {failed.Name}: {failed.ErrorCode}: {failed.ErrorMessage}");
            }
        }

        WaitUntilServed(ports);
    }

    /// <summary>Waits until the brokers serve every partition, and returns their end offsets.</summary>
    public long[] WaitUntilServed(params int[] ports)
    {
        var offsets = new long[Partitions];
        foreach (var names in GetNameChunks())
        {
            var request = new ListOffsetsRequest
            {
                ReplicaId = -1,
                IsolationLevel = (sbyte)(ReadsCommitted ? 1 : 0),
                Topics =
                [
                    .. names.Select(name => new ListOffsetsRequest.ListOffsetsTopic
                    {
                        Name = name,
                        Partitions =
                        [
                            .. Enumerable
                                .Range(0, PartitionsPerTopic)
                                .Select(index => new ListOffsetsRequest.ListOffsetsPartition { PartitionIndex = index, Timestamp = -1 }),
                        ],
                    }),
                ],
            };
            Wait.Until(
                $"topic {names[^1]} is served",
                () => ports.Sum(port => CountServed(port, request)) == names.Length * PartitionsPerTopic,
                intervalSeconds: ports.Length == 1 ? 0.02 : 0.25
            );
        }

        return offsets;

        int CountServed(int port, ListOffsetsRequest request)
        {
            using var client = new LoadClient(port);
            return client.Call<ListOffsetsResponse>(request, 5).Topics.Sum(Store);
        }

        int Store(ListOffsetsResponse.ListOffsetsTopicResponse topic)
        {
            var first = int.Parse(topic.Name.AsSpan(Prefix.Length), provider: null) * PartitionsPerTopic;
            var served = topic.Partitions.FindAll(partition => partition.ErrorCode == ErrorCode.None);
            foreach (var partition in served)
            {
                offsets[first + partition.PartitionIndex] = partition.Offset;
            }

            return served.Count;
        }
    }

    /// <summary>Deletes the topics, and waits until their files are gone.</summary>
    public void Delete(params BenchBroker[] brokers)
    {
        using var client = new LoadClient(brokers[0].Port);
        foreach (var names in GetNameChunks())
        {
            var response = client.Call<DeleteTopicsResponse>(new DeleteTopicsRequest { TimeoutMs = TimeoutMs, TopicNames = [.. names] }, 5);
            response.Responses.ToList().ForEach(topic => LoadClient.EnsureSuccess(topic.ErrorCode));
        }

        Wait.Until($"topic {GetName(0)} is deleted", () => !brokers.SelectMany(GetFolders).Any());
    }

    /// <summary>Returns the paths of the segment files.</summary>
    public string[] ListSegments(BenchBroker broker) => [.. GetFolders(broker).SelectMany(folder => Directory.GetFiles(folder, "*.log"))];

    private IEnumerable<string> GetFolders(BenchBroker broker) => Directory.EnumerateDirectories(broker.Data, $"{Prefix}*");

    private IEnumerable<string[]> GetNameChunks() =>
        Enumerable.Range(0, Topics).Select(GetName).Chunk(Math.Max(1, MaxPartitionsPerRequest / PartitionsPerTopic));
}
