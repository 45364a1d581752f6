using System.Text;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Log.Batches;
using Barnabas.Log.Repair;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Simulation.Operators;

namespace Barnabas.Simulation.Healing;

/// <summary>
/// Three combined nodes with one partition, whose preferred leader is the first node. Each record is a batch, and a segment has five.
/// Owned by the test.
/// </summary>
internal sealed class DamagedCluster
{
    public const int Records = 42;

    private readonly string _topic;
    private readonly Uuid _topicId;
    private int _written;

    public DamagedCluster(
        ulong seed = 1,
        string policy = "delete",
        int replicas = 3,
        string topic = "t",
        params (string, string)[] settings
    )
    {
        Check.OnFailure = _ => { };
        _topic = topic;
        World = new OperatorWorld(seed, ClusterLayout.StaticQuorum);
        foreach (var host in World.Hosts)
        {
            host.HasCorruption = true;
            host.Settings["offsets.topic.num.partitions"] = "1";
            Array.ForEach(settings, setting => host.Settings[setting.Item1] = setting.Item2);
        }

        World.StartAll();
        var request = new CreateTopicsRequest.CreatableTopic
        {
            Name = topic,
            NumPartitions = -1,
            ReplicationFactor = -1,
            Assignments = [new() { BrokerIds = [.. Enumerable.Range(1, replicas)] }],
            Configs = [new() { Name = "cleanup.policy", Value = policy }, new() { Name = "internal.segment.bytes", Value = "1024" }],
        };
        _topicId = World
            .Call<CreateTopicsResponse>(this[1], new CreateTopicsRequest { TimeoutMs = 900, Topics = [request] })!
            .Topics[0]
            .TopicId;
        Write(topic == "t" ? Records : 0);

        // The first pass of the scrubber ends before any damage.
        World.RunFor(12_000);
    }

    public OperatorWorld World { get; }

    public PartitionImage Partition =>
        World
            .Hosts.Select(host => host.Node?.Image)
            .OfType<MetadataImage>()
            .MaxBy(image => image.EndOffset)!
            .Topics.Find(_topicId)!
            .Partitions[0];

    public OperatedHost this[int id] => World.Hosts[id - 1];

    public SegmentFiles GetFiles(int id) => new(this[id].Disk, $"/sim/data/{_topic}-0");

    public int CountStrays(int id) =>
        this[id].Disk.List("/sim/data").Count(entry => entry.Name.EndsWith("-stray", StringComparison.Ordinal));

    public bool HasWarned(int id, string text) => this[id].Node!.Warnings.Any(line => line.Contains(text, StringComparison.Ordinal));

    public Replica? GetReplica(int id) => this[id].Node?.Find(_topicId, 0);

    public bool IsDamaged(int id) => GetReplica(id) is not { } replica || DamagedRange.List(replica.View).Count > 0;

    /// <summary>Changes the files of nodes while they are stopped, and waits until they have started again.</summary>
    public void WhileStopped(int[] ids, Action change)
    {
        Array.ForEach(ids, id => this[id].Stop(isClean: true));
        change();
        World.OpenAll();
    }

    public void Write(int count, short acks = -1)
    {
        for (var end = _written + count; _written < end; _written++)
        {
            using var writer = new ByteWriter();
            using var builder = new RecordBatchBuilder(writer);
            builder.Begin(new BatchOptions());
            builder.Append(World.Clock.WallMs, Encoding.UTF8.GetBytes($"{_written:D4}"), new byte[120]);
            builder.End();
            var data = new ProduceRequest.TopicProduceData
            {
                Name = _topic,
                TopicId = _topicId,
                PartitionData = [new() { Records = writer.Written.ToArray() }],
            };
            var request = new ProduceRequest
            {
                Acks = acks,
                TimeoutMs = 900,
                TopicData = [data],
            };
            World.Retry(
                () => CallLeader<ProduceResponse>(request)?.Responses[0].PartitionResponses[0].ErrorCode == ErrorCode.None,
                "a write"
            );
        }
    }

    public void SetHealing(bool isEnabled) => SetConfig(resourceType: 4, "", "barnabas.healing.enable", $"{isEnabled}");

    public void SetConfig(sbyte resourceType, string resourceName, string name, string value)
    {
        var request = new IncrementalAlterConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = resourceType,
                    ResourceName = resourceName,
                    Configs = [new() { Name = name, Value = value }],
                },
            ],
        };
        World.Retry(
            () =>
                World
                    .Call<IncrementalAlterConfigsResponse>(Array.FindLast(World.Hosts[..2], host => host.IsOpen)!, request)
                    ?.Responses[0]
                    .ErrorCode == ErrorCode.None,
            "the change"
        );
    }

    /// <summary>Fetches from the leader as a consumer.</summary>
    public (ErrorCode Error, byte[] Batches) Fetch(long offset)
    {
        var partition = new FetchRequest.FetchPartition { FetchOffset = offset, PartitionMaxBytes = 1 << 20 };
        var request = new FetchRequest
        {
            MaxBytes = 1 << 20,
            SessionEpoch = -1,
            Topics = [new() { TopicId = _topicId, Partitions = [partition] }],
        };
        return CallLeader<FetchResponse>(request) is { Responses: [{ Partitions: [var only] }] }
            ? (only.ErrorCode, only.Records ?? [])
            : (ErrorCode.NetworkException, []);
    }

    /// <summary>Reads the whole partition with empty page caches. No batch may be corrupt, and every error must be retriable.</summary>
    public byte[] Consume()
    {
        var (bytes, offset, deadlineUs) = (new List<byte>(), 0L, World.Clock.MonotonicUs + 10_000_000);
        while (offset < _written)
        {
            Assert.True(World.Clock.MonotonicUs < deadlineUs, $"the consumer waits at offset {offset}");
            Array.ForEach(World.Hosts, host => host.Disk.EvictAll());
            var (error, batches) = Fetch(offset);
            var verifier = new BatchVerifier(offset, long.MaxValue);
            verifier.Append(batches);
            Assert.True(verifier.IsValid && verifier.IsAtBoundary, $"the batch at offset {verifier.NextOffset} is corrupt");
            Assert.NotEqual(ErrorCode.CorruptMessage, error);
            bytes.AddRange(batches);
            offset = verifier.NextOffset;
            World.RunFor(batches.Length == 0 ? 100 : 0);
        }

        return [.. bytes];
    }

    /// <summary>Waits until all replicas are in the ISR with the same valid bytes, which start with the original ones.</summary>
    public void AssertRepaired(byte[] original)
    {
        int[] ids = [.. Partition.Replicas];
        for (var checks = 0; !IsRepaired(); checks++)
        {
            Assert.True(
                checks < 300,
                string.Join('\n', ids.SelectMany(id => this[id].Node?.Warnings ?? []).Append($"ISR {string.Concat(Partition.Isr)}"))
            );
            World.RunFor(200);
        }

        Assert.Equal(original, GetFiles(1).Bytes[..original.Length]);

        bool IsRepaired() =>
            Partition.Isr.Length == ids.Length
            && !ids.Any(IsDamaged)
            && ids.Select(id => GetFiles(id).Bytes).ToList() is var copies
            && copies.TrueForAll(copy => copy.SequenceEqual(copies[0]))
            && BatchVerifier.AreValid(copies[0]);
    }

    private TResponse? CallLeader<TResponse>(IMessage request)
        where TResponse : class, IMessage<TResponse> =>
        Array.Find(World.Hosts, host => host.IsOpen && host.Node!.Find(_topicId, 0) is { State.IsLeader: true }) is { } leader
            ? World.Call<TResponse>(leader, request)
            : null;
}
