using Barnabas.Messages;

namespace Barnabas.Compare.Workloads.Tiering;

/// <summary>Creates the stores and topics of the tiering workloads. Stateless.</summary>
internal static class TieredTopics
{
    /// <summary>The settings of a broker, except for its store.</summary>
    public const string BrokerSettings = "remote.log.storage.system.enable=true remote.log.manager.task.interval.ms=1000";

    // SeaweedFS would spend most of the machine on compressing and decompressing text.
    public static readonly ProduceShape Shape = new(ValueBytes: 1000, RecordsPerBatch: 64, BatchesPerRequest: 1)
    {
        IsIncompressible = true,
    };

    /// <summary>Restarts the brokers with a directory as their store.</summary>
    public static void UseDirectory(Contender contender)
    {
        var root = Directory.CreateDirectory($"{contender.Broker.Data}-store-{Guid.NewGuid():N}").FullName;
        Array.ForEach(contender.Nodes, node => node.Restart($"{BrokerSettings} rsm.config.storage.root={root}"));
    }

    /// <summary>Creates a topic with its only replicas on the first broker. It is tiered if it has a local retention.</summary>
    public static TopicSet Create(Contender contender, TopicSet topic, long segmentBytes, long? localBytes)
    {
        using var client = new LoadClient(contender.Port);
        var created = new CreateTopicsRequest.CreatableTopic
        {
            Name = topic.GetName(0),
            NumPartitions = -1,
            ReplicationFactor = -1,
            Assignments =
            [
                .. Enumerable
                    .Range(0, topic.Partitions)
                    .Select(index => new CreateTopicsRequest.CreatableReplicaAssignment
                    {
                        PartitionIndex = index,
                        BrokerIds = [contender.Broker.Id],
                    }),
            ],
            Configs =
            [
                new() { Name = "internal.segment.bytes", Value = $"{segmentBytes}" },
                new() { Name = "remote.storage.enable", Value = $"{localBytes is not null}" },
                new() { Name = "local.retention.bytes", Value = $"{localBytes ?? -2}" },
            ],
        };
        LoadClient.EnsureSuccess(
            client.Call<CreateTopicsResponse>(new CreateTopicsRequest { Topics = [created], TimeoutMs = 60_000 }, 7).Topics[0].ErrorCode
        );
        topic.WaitUntilServed(contender.Port);
        return topic;
    }

    /// <summary>Returns whether an upload of the topic's first partition has finished.</summary>
    public static bool HasUploaded(Contender contender, TopicSet topic)
    {
        const long LatestTiered = -5;
        using var client = new LoadClient(contender.Port);
        var request = new ListOffsetsRequest
        {
            ReplicaId = -1,
            Topics = [new() { Name = topic.GetName(0), Partitions = [new() { Timestamp = LatestTiered }] }],
        };
        var partition = client.Call<ListOffsetsResponse>(request, 11).Topics[0].Partitions[0];
        LoadClient.EnsureSuccess(partition.ErrorCode);
        return partition.Offset >= 0;
    }

    /// <summary>Waits until the first broker has at most this many segments of each partition, on average.</summary>
    public static void WaitForLocalSegments(Contender contender, TopicSet topic, int count) =>
        Wait.Until(
            "the segments are uploaded",
            () => topic.ListSegments(contender.Broker).Length <= count * topic.Partitions,
            intervalSeconds: 0.5
        );

    /// <summary>Restarts the broker with a distant bucket as its store.</summary>
    public static void UseBucket(Contender contender)
    {
        var bucket = contender.Keep(new DistantBucket($"{contender.Broker.Data}-bucket"));
        contender.Broker.Restart($"{BrokerSettings} {bucket.Settings}");
    }

    /// <summary>Creates and fills a topic, and waits until all its records are only remote.</summary>
    public static void WriteHistory(Contender contender, TopicSet topic, long bytes)
    {
        Create(contender, topic, contender.Scaled(128L << 20), localBytes: 0);
        Loads.Produce(contender.Broker, topic, Shape, bytes);
        using var client = new LoadClient(contender.Port);
        client.SetConfig(LoadClient.TopicResource, topic.GetName(0), "local.retention.ms", "1");
        Wait.Until("no record is local", () =>
            topic.ListSegments(contender.Broker).All(path => new FileInfo(path) is { Exists: true, Length: 0 })
        );
    }
}
