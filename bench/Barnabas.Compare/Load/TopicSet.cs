using System.Diagnostics;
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
        PollMs = 20;

    /// <summary>The number of partitions in all topics.</summary>
    public int Partitions => Topics * PartitionsPerTopic;

    public string GetName(int topic) => $"{Prefix}{topic}";

    /// <summary>Creates the topics that do not exist, and waits until the broker leads all partitions.</summary>
    public void Create(int port)
    {
        using var client = new LoadClient(port);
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
                        NumPartitions = PartitionsPerTopic,
                        ReplicationFactor = 1,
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

        WaitUntilServed(port);
    }

    /// <summary>Waits until the broker serves every partition, and returns their end offsets.</summary>
    public long[] WaitUntilServed(int port)
    {
        var offsets = new long[Partitions];
        using var client = new LoadClient(port);
        foreach (var names in GetNameChunks())
        {
            var request = new ListOffsetsRequest
            {
                ReplicaId = -1,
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
            Poll($"serve topic {names[^1]}", () => client.Call<ListOffsetsResponse>(request, 5).Topics.All(Store));
        }

        return offsets;

        bool Store(ListOffsetsResponse.ListOffsetsTopicResponse topic)
        {
            var first = int.Parse(topic.Name.AsSpan(Prefix.Length), provider: null) * PartitionsPerTopic;
            foreach (var partition in topic.Partitions)
            {
                offsets[first + partition.PartitionIndex] = partition.Offset;
            }

            return topic.Partitions.All(partition => partition.ErrorCode == ErrorCode.None);
        }
    }

    /// <summary>Deletes the topics, and waits until their files are gone.</summary>
    public void Delete(BenchBroker broker)
    {
        using var client = new LoadClient(broker.Port);
        foreach (var names in GetNameChunks())
        {
            var response = client.Call<DeleteTopicsResponse>(new DeleteTopicsRequest { TimeoutMs = TimeoutMs, TopicNames = [.. names] }, 5);
            response.Responses.ToList().ForEach(topic => LoadClient.EnsureSuccess(topic.ErrorCode));
        }

        Poll($"delete topic {GetName(0)}", () => !broker.IsRunning || !GetFolders(broker).Any());
    }

    /// <summary>Returns the paths of the segment files.</summary>
    public string[] ListSegments(BenchBroker broker) => [.. GetFolders(broker).SelectMany(folder => Directory.GetFiles(folder, "*.log"))];

    private IEnumerable<string> GetFolders(BenchBroker broker) => Directory.EnumerateDirectories(broker.Data, $"{Prefix}*");

    private IEnumerable<string[]> GetNameChunks() =>
        Enumerable.Range(0, Topics).Select(GetName).Chunk(Math.Max(1, MaxPartitionsPerRequest / PartitionsPerTopic));

    /// <summary>Waits until the broker has completed a task, which the error message names.</summary>
    public static void Poll(string task, Func<bool> isDone)
    {
        for (var watch = Stopwatch.StartNew(); !isDone(); Thread.Sleep(PollMs))
        {
            if (watch.ElapsedMilliseconds > TimeoutMs)
            {
                throw new InvalidOperationException($"the broker did not {task} within {TimeoutMs / 1000} s");
            }
        }
    }
}
