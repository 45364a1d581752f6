using System.Collections.Concurrent;
using Barnabas.Client.Administering.Copying;
using Barnabas.Connect.Copying;
using Barnabas.Connect.Copying.Config;
using Barnabas.Connect.Runtime;
using Barnabas.Shared;

namespace Barnabas.Connect.Tests.Copying;

/// <summary>A running mirror. Owned by a test.</summary>
internal sealed class MirrorInstance
{
    private readonly CancellationTokenSource _stop = new();
    private readonly MirrorPipeline _pipeline;

    public MirrorInstance(MirrorSettings settings, MirrorLimits limits)
    {
        _pipeline = new MirrorPipeline(settings, new ConnectLog(_ => { }, Warnings.Enqueue), limits);
        Running = Task.Run(() => _pipeline.RunAsync(_stop.Token));
    }

    public Task Running { get; }

    public CopyStatus Status => _pipeline.Status;

    public ConcurrentQueue<string> Warnings { get; } = new();

    public TopicStatus? Find(string topic) => Status.Topics.FirstOrDefault(each => each.Name == topic);

    public async Task Until(Func<CopyStatus, bool> condition)
    {
        try
        {
            await Polling.Until(() => condition(Status), () => Running.IsFaulted ? Running : Task.Delay(3));
        }
        catch (TimeoutException)
        {
            Assert.Fail($"Timed out in {Status} with {string.Join('\n', Status.Topics)} after: {string.Join('\n', Warnings)}");
        }
    }

    /// <summary>Waits until this instance has committed this many records.</summary>
    public Task UntilCopied(long records) => Until(status => status.Totals.Records >= records);

    public Task UntilMirroring(string topic) =>
        Until(status => status.Phase == MirrorPhase.Mirroring && Find(topic) is { Phase: MirrorPhase.Mirroring, Lag: 0 });

    /// <summary>Waits until a topic has failed with a reason that contains a text.</summary>
    public Task UntilFailed(string topic, string reason) =>
        Until(status =>
            status.Phase == MirrorPhase.Mirroring
            && Find(topic) is { Phase: MirrorPhase.Failed, Note: { } note }
            && note.Contains(reason, StringComparison.Ordinal)
        );

    /// <summary>Waits for a complete translation of group offsets that begins after this call.</summary>
    public Task UntilGroupsSynced()
    {
        var nowMs = WallClock.NowMs;
        return Until(status => status.GroupsSyncedMs > nowMs);
    }

    public async Task<string> UntilExited() => (await Assert.ThrowsAsync<ConnectException>(() => Running.WaitAsync(Polling.Limit))).Message;

    public async Task StopAsync()
    {
        await _stop.CancelAsync();
        await Running.WaitAsync(Polling.Limit);
    }
}

/// <summary>Two clusters, and the instances of mirrors that are all named dr. Owned by a test.</summary>
internal sealed class MirrorRig(TestCluster east, TestCluster west) : IAsyncDisposable
{
    private readonly List<MirrorInstance> _instances = [];

    public TestCluster East { get; set; } = east;

    public TestCluster West { get; set; } = west;

    public MirrorLimits Limits { get; set; } =
        new()
        {
            IdleIntervalMs = 10,
            DiscoveryIntervalMs = 20,
            GroupIntervalMs = 10,
            MinBackoffMs = 5,
            MaxBackoffMs = 20,
            TopicRetryMs = 200,
            ShutdownMs = 30_000,
            StallMs = 600_000,
            SourceTimeoutMs = 60_000,
        };

    public MirrorControl Control => new(West.Admin, new KafkaClients(ConnectorKind.Mirror, "dr", GetClientSettings(West)));

    public static async Task<MirrorRig> StartAsync(params KeyValuePair<string, string>[] config)
    {
        var clusters = await Task.WhenAll(TestCluster.StartAsync(null, config), TestCluster.StartAsync(null, config));
        return new MirrorRig(clusters[0], clusters[1]);
    }

    public static MirrorSettings GetSettings(TestCluster source, TestCluster target) =>
        new()
        {
            Name = "dr",
            Source = GetClientSettings(source),
            Target = GetClientSettings(target),
            CommitIntervalMs = 5,
            Topics = new NameFilter("topics", ".*"),
            Groups = new NameFilter("groups", ".*"),
        };

    /// <summary>Starts an instance of the mirror from east to west.</summary>
    public MirrorInstance Run() => Run(GetSettings(East, West));

    public MirrorInstance Run(TestCluster source, TestCluster target, string prefix = "") =>
        Run(GetSettings(source, target) with { Prefix = prefix });

    public MirrorInstance Run(MirrorSettings settings)
    {
        _instances.Add(new MirrorInstance(settings, Limits));
        return _instances[^1];
    }

    /// <summary>Runs an instance until it has copied this many records, and stops it.</summary>
    public async Task CopyAsync(long records)
    {
        var mirror = Run();
        await mirror.UntilCopied(records);
        await mirror.StopAsync();
    }

    public async Task StopAllAsync() =>
        await Task.WhenAll(_instances.Select(instance => instance.StopAsync())).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    public async ValueTask DisposeAsync()
    {
        West.Broker.Faults.Clear();
        await StopAllAsync();
        await Task.WhenAll(East.DisposeAsync().AsTask(), West.DisposeAsync().AsTask());
    }

    // The long session keeps an instance in its group while the machine stalls.
    private static Dictionary<string, string> GetClientSettings(TestCluster cluster) =>
        new()
        {
            ["bootstrap.servers"] = cluster.Bootstrap,
            ["heartbeat.interval.ms"] = "50",
            ["session.timeout.ms"] = "45000",
            ["retry.backoff.ms"] = "5",
            ["reconnect.backoff.ms"] = "5",
            ["retry.backoff.max.ms"] = "50",
            ["fetch.max.wait.ms"] = "20",
        };
}
