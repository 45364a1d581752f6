using System.Diagnostics;
using System.Net.Sockets;
using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Messages;
using Barnabas.Operations.Mirroring;
using Barnabas.Protocol.Mirroring;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.App.Commands;
using Barnabas.Tests.Log.Compaction;

namespace Barnabas.Tests.Broker.Mirroring;

/// <summary>A cluster that is the source or target of a mirror, with raw access to the batches of one topic. Owned by its test.</summary>
internal sealed class MirrorSite(EmbeddedCluster nodes, int count) : IAsyncDisposable
{
    public const string Topic = "t",
        Mirror = "dr";

    private readonly SortedSet<int> _running = [.. Enumerable.Range(1, count)];
    private readonly List<Producer<string?, string>> _producers = [];
    private long _timestampMs = DateTimeOffset.UtcNow.AddHours(-1).ToUnixTimeMilliseconds();

    public EmbeddedCluster Nodes => nodes;

    public Admin Admin { get; } = new(new AdminOptions { BootstrapServers = nodes.BootstrapServers, RetryBackoffMs = 10 });

    /// <summary>Starts a cluster with settings of the form <c>KEY=VALUE</c>, separated by spaces.</summary>
    public static async Task<MirrorSite> StartAsync(string settings = "", int count = 1, Stream? log = null)
    {
        var config = Parse($"offsets.topic.num.partitions=1 group.initial.rebalance.delay.ms=0 log.cleaner.backoff.ms=20 {settings}");
        return new(await EmbeddedCluster.StartAsync(count, new() { Config = config!, LogOutput = log }), count);
    }

    /// <summary>Parses <c>KEY=VALUE</c> pairs that are separated by spaces. A key without an equals sign has the value null.</summary>
    public static Dictionary<string, string?> Parse(string settings) =>
        settings
            .Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .Select(pair => pair.Split('=', 2))
            .ToDictionary(pair => pair[0], pair => pair.ElementAtOrDefault(1));

    public Task CreateTopicAsync(string settings = "", string topic = Topic, int partitions = 1) =>
        Admin.Topics.CreateAsync(new NewTopic(topic, partitions) { Configs = Parse(settings)! });

    /// <summary>Changes the topic's settings. On a single node, also waits until the replicas use them.</summary>
    public async Task SetTopicAsync(string settings, string topic = Topic)
    {
        await Admin.Configs.SetAsync(ConfigResource.Topic(topic), Parse(settings));
        if (count == 1)
        {
            ReplicaBarrier.Wait(nodes.GetPort(1));
        }
    }

    public Task SetMirrorAsync(string settings) => new MirrorAdmin(Admin).SetAsync(Mirror, Parse(settings), default);

    /// <summary>Creates a mirror that synchronizes often, and waits until the topic has the source's records.</summary>
    public async Task MirrorAsync(MirrorSite source, string settings = "", string topics = Topic)
    {
        await SetMirrorAsync($"bootstrap.servers={source.Nodes.BootstrapServers} topics={topics} sync.interval.ms=50 {settings}");
        await AwaitCaughtUpAsync(source);
    }

    /// <summary>Pauses the topic, and waits until its leaders have stopped fetching.</summary>
    public async Task PauseAsync(string settings = "")
    {
        await SetTopicAsync($"barnabas.mirror.state=paused {settings}");
        await AwaitTopicAsync(topic => topic.IsReported && topic.Partitions.All(partition => partition.IsSettled));
    }

    public Task ResumeAsync() => SetTopicAsync("barnabas.mirror.state=mirroring");

    /// <summary>Promotes the topic, and returns its settings once it is writable.</summary>
    public async Task<MirrorTopicSettings> PromoteAsync(bool isForced = false)
    {
        await SetTopicAsync($"barnabas.mirror.state=promoting barnabas.mirror.forced={isForced}");
        return await AwaitPromotedAsync();
    }

    public async Task<MirrorTopicSettings> AwaitPromotedAsync() =>
        (await AwaitTopicAsync(topic => topic is { Settings.State: MirrorState.Promoted, Partitions: [] })).Settings;

    /// <summary>Waits until partition 0 has the source's records, and the topic no longer counts as a new copy.</summary>
    public async Task<MirrorTopic> AwaitCaughtUpAsync(MirrorSite source)
    {
        var end = source.Fetch(null).HighWatermark;
        var found = await AwaitTopicAsync(topic => topic.LastKnownLag == 0 && topic.Partitions[0].HighWatermark == end);
        await OperatedCluster.UntilAsync(async () =>
            (await Admin.Configs.DescribeAsync(ConfigResource.Topic(Topic))).Any(entry =>
                entry is { Name: MirrorTopicSettings.CaughtUpKey, Value: not "0" }
            )
        );
        return found;
    }

    /// <summary>Waits until the topic has the state failed, and returns the reason.</summary>
    public async Task<string> AwaitFailureAsync() =>
        (await AwaitTopicAsync(topic => topic.Settings.State == MirrorState.Failed)).Settings.Reason!;

    public async Task<MirrorTopic> AwaitTopicAsync(Func<MirrorTopic, bool> condition, string name = Topic) =>
        (await AwaitStatusAsync(status => status.Topics.Any(topic => topic.Name == name && condition(topic)))).Topics.Single(topic =>
            topic.Name == name
        );

    public async Task<MirrorStatus> AwaitStatusAsync(Func<MirrorStatus, bool> condition)
    {
        MirrorStatus? status = null;
        try
        {
            await OperatedCluster.UntilAsync(async () => condition(status = await new MirrorAdmin(Admin).DescribeAsync(Mirror, default)));
        }
        catch (TimeoutException)
        {
            Assert.Fail($"The mirror stays at: {status!.Error}\n{string.Join('\n', status.GetLines())}");
        }

        return status!;
    }

    public Task AwaitNoteAsync(string text) =>
        AwaitStatusAsync(status => status.GetLines().Exists(line => line.Note?.Contains(text, StringComparison.Ordinal) == true));

    /// <summary>Waits for a complete synchronization that began after this call.</summary>
    public Task<MirrorStatus> AwaitSynchronizationAsync()
    {
        var start = Stopwatch.GetTimestamp();
        return AwaitStatusAsync(status => status.IsSynchronizedWithin(status.GetMsSince(start)));
    }

    /// <summary>Creates a batch of <c>KEY=VALUE</c> records, a second after the previous one.</summary>
    public byte[] CreateBatch(BatchOptions options, params string[] records) => CompactedLog.Batch(options, _timestampMs += 1000, records);

    /// <summary>Writes each <c>KEY=VALUE</c> record as a separate batch.</summary>
    public void Write(params string[] records) =>
        Array.ForEach(records, record => Assert.Equal(ErrorCode.None, Produce(CreateBatch(new BatchOptions(), record)).ErrorCode));

    public ProduceResponse.PartitionProduceResponse Produce(byte[] batch, string topic = Topic, short acks = -1) =>
        CallLeader<ProduceResponse>(
            new ProduceRequest
            {
                Acks = acks,
                TimeoutMs = 60_000,
                TopicData = [new() { Name = topic, PartitionData = [new() { Records = batch }] }],
            },
            9,
            response => response.Responses[0].PartitionResponses[0].ErrorCode
        )
            .Responses[0]
            .PartitionResponses[0];

    /// <summary>Fetches partition 0 from an offset, or from its log start offset.</summary>
    public FetchResponse.PartitionData Fetch(long? offset, bool isReadCommitted = false, string topic = Topic)
    {
        var position = new FetchRequest.FetchPartition { FetchOffset = offset ?? GetStart(topic), PartitionMaxBytes = 1 << 20 };
        var request = new FetchRequest
        {
            IsolationLevel = (sbyte)(isReadCommitted ? 1 : 0),
            Topics = [new() { Topic = topic, Partitions = [position] }],
        };

        // A follower would serve a later version too.
        return CallLeader<FetchResponse>(request, 10, response => response.Responses[0].Partitions[0].ErrorCode).Responses[0].Partitions[0];
    }

    /// <summary>Returns all batches of partition 0 in hexadecimal, without their leader epochs.</summary>
    public List<string> ReadBatches()
    {
        var batches = new List<string>();
        for (var offset = GetStart(); Fetch(offset).Records is { Length: > 0 } records; )
        {
            for (var bytes = records.AsSpan(); RecordBatchHeader.TryRead(bytes, out var header); )
            {
                BatchStamp.SetPartitionLeaderEpoch(bytes, 0);
                batches.Add(Convert.ToHexString(bytes[..(int)header.SizeBytes]));
                bytes = bytes[(int)header.SizeBytes..];
                offset = header.NextOffset;
            }
        }

        return batches;
    }

    /// <summary>Returns the number of records in partition 0.</summary>
    public int CountRecords() =>
        ReadBatches().Sum(batch => RecordBatchHeader.TryRead(Convert.FromHexString(batch), out var header) ? header.RecordCount : 0);

    public long GetStart(string topic = Topic) =>
        CallLeader<ListOffsetsResponse>(
            new ListOffsetsRequest { ReplicaId = -1, Topics = [new() { Name = topic, Partitions = [new() { Timestamp = -2 }] }] },
            7,
            response => response.Topics[0].Partitions[0].ErrorCode
        )
            .Topics[0]
            .Partitions[0]
            .Offset;

    public Task DeleteRecordsAsync(long before) =>
        Admin.Topics.DeleteRecordsAsync(new Dictionary<TopicPartition, long> { [new(Topic, 0)] = before });

    public Task CommitAsync(string group, GroupOffset offset) =>
        Admin.Groups.SetOffsetsAsync(group, new Dictionary<TopicPartition, GroupOffset> { [new(Topic, 0)] = offset });

    public async Task<GroupOffset?> GetOffsetAsync(string group) =>
        (await Admin.Groups.GetOffsetsAsync(group)).GetValueOrDefault(new(Topic, 0));

    public Task AwaitOffsetAsync(string group, GroupOffset expected) =>
        OperatedCluster.UntilAsync(async () => await GetOffsetAsync(group) == expected);

    /// <summary>Returns an open transaction that has one record in partition 0.</summary>
    public async Task<Transaction> BeginTransactionAsync(string id)
    {
        var producer = new Producer<string?, string>(
            new ProducerOptions
            {
                BootstrapServers = nodes.BootstrapServers,
                TransactionalId = id,
                LingerMs = 0,
                TransactionTimeoutMs = 600_000,
            }
        );
        _producers.Add(producer);
        var transaction = await producer.BeginTransactionAsync();
        await producer.SendAsync(new ProduceRecord<string?, string>(Topic, id, id) { Partition = 0 });
        return transaction;
    }

    /// <summary>Cuts a node off from the other nodes. It stays reachable for clients, but this class no longer uses it.</summary>
    public void Isolate(int node)
    {
        _running.Remove(node);
        nodes.Isolate(node);
    }

    /// <summary>Calls one node, and repeats the call if that node closes its client connections after its isolation.</summary>
    public TResponse Call<TResponse>(int node, IMessage request, short version)
        where TResponse : class, IMessage<TResponse>
    {
        TResponse? response = null;
        Polling.Until(TryCall);
        return response!;

        bool TryCall()
        {
            try
            {
                using var client = new WireClient(nodes.GetPort(node));
                response = client.Call<TResponse>(request, version);
                return true;
            }
            catch (Exception e) when (e is IOException or SocketException)
            {
                return false;
            }
        }
    }

    public Task KillAsync(int node = 1)
    {
        _running.Remove(node);
        return nodes.KillAsync(node);
    }

    public Task RestartAsync(int node = 1)
    {
        _running.Add(node);
        return nodes.RestartAsync(node);
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_producers.Select(producer => producer.DisposeAsync().AsTask()));
        await Admin.DisposeAsync();
        await Task.WhenAll(Enumerable.Range(1, count).Select(nodes.KillAsync));
        await nodes.DisposeAsync();
    }

    private TResponse CallLeader<TResponse>(IMessage request, short version, Func<TResponse, ErrorCode> getError)
        where TResponse : IMessage<TResponse>
    {
        var attempt = 0;
        return Polling.Retry(
            () =>
            {
                using var client = new WireClient(nodes.GetPort(_running.ElementAt(attempt++ % _running.Count)));
                return client.Call<TResponse>(request, version);
            },
            response =>
                getError(response) is ErrorCode.NotLeaderOrFollower or ErrorCode.UnknownTopicOrPartition or ErrorCode.OffsetNotAvailable
        );
    }
}

/// <summary>The base of tests with a source, east, and a target, west.</summary>
public abstract class MirrorSites : IAsyncLifetime
{
    private protected MirrorSite East { get; private set; } = null!;

    private protected MirrorSite West { get; private set; } = null!;

    public async ValueTask InitializeAsync()
    {
        const string Settings = "transaction.state.log.num.partitions=1";
        var sites = await Task.WhenAll(MirrorSite.StartAsync(Settings), MirrorSite.StartAsync(Settings));
        (East, West) = (sites[0], sites[1]);
    }

    public async ValueTask DisposeAsync() => await Task.WhenAll(West.DisposeAsync().AsTask(), East.DisposeAsync().AsTask());

    /// <summary>Creates the topic in east with three records, and mirrors it.</summary>
    protected async Task StartMirrorAsync(string topicSettings = "", string mirrorSettings = "")
    {
        await East.CreateTopicAsync(topicSettings);
        East.Write("a=0", "b=1", "c=2");
        await West.MirrorAsync(East, mirrorSettings);
    }
}
