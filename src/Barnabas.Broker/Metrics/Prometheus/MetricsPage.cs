using System.Globalization;
using Barnabas.Base.Failures;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Features;
using Barnabas.Broker.LogManagement.FileCaching;
using Barnabas.Broker.Metrics.Lag;
using Barnabas.Broker.Network;
using Barnabas.Broker.Platform;
using Barnabas.Broker.Quotas;
using Barnabas.Broker.Raft;
using Barnabas.Broker.Security.Audit;
using Barnabas.Broker.Security.Tls;
using Barnabas.Broker.Shares;
using Barnabas.Broker.Tiering;
using Barnabas.Broker.Traffic;
using Barnabas.Cluster.Journal;
using Barnabas.Cluster.LogManagement;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Log.Directories;

namespace Barnabas.Broker.Metrics.Prometheus;

/// <summary>The components of a node that the metrics are read from. Immutable.</summary>
internal sealed record MetricsDependencies(
    int NodeId,
    string ClusterId,
    SystemClock Clock,
    NetworkTotals Network,
    IoLoopGroup Loops,
    QuorumDriver Quorum,
    PartitionChanges Changes
)
{
    /// <summary>The cache of open segment files.</summary>
    public required CachingDisk Files { get; init; }

    /// <summary>The client quotas.</summary>
    public required ClientQuotas Quotas { get; init; }

    /// <summary>The broker's components; null on a dedicated controller.</summary>
    public BrokerMetricsDependencies? Broker { get; init; }

    /// <summary>The certificates; null if the node does not use TLS.</summary>
    public TlsManager? Tls { get; init; }

    /// <summary>The log directories and the metadata directory, each once.</summary>
    public required IReadOnlyList<LogDirectory> Directories { get; init; }

    /// <summary>The audit log, which counts denials and failed authentications.</summary>
    public required AuditLog Audit { get; init; }

    /// <summary>The failures that the node has confined to a request or a partition.</summary>
    public required ContainedFailures Failures { get; init; }
}

/// <summary>The components of the broker role that the metrics are read from. Immutable.</summary>
internal sealed record BrokerMetricsDependencies(
    ReplicaTable Replicas,
    ReplicaDirectories Directories,
    GroupCoordinators Groups,
    BrokerTraffic Traffic,
    RemoteLeaders Leaders
)
{
    /// <summary>Returns the number of logs that wait for their recovery.</summary>
    public required Func<int> CountRecovering { get; init; }

    /// <summary>The broker's current and recent faults.</summary>
    public required ConditionHistory Conditions { get; init; }

    public required BrokerShares Shares { get; init; }

    public required BrokerTiering? Tiering { get; init; }

    public required ShareCoordinators ShareCoordinators { get; init; }

    /// <summary>The shared journal of each log directory.</summary>
    public required IReadOnlyList<SharedJournal> Journals { get; init; }
}

/// <summary>
/// Renders all metrics of a node in the Prometheus text format, under the names that Kafka dashboards query. It reads published state and
/// existing counters, and sends requests only to group coordinators and to the leaders of their partitions. Any thread may call it; scrapes
/// are serialized.
/// </summary>
internal sealed class MetricsPage(MetricsDependencies dependencies) : IDisposable
{
    private const int ChunkBytes = 64 * 1024;

    private readonly SemaphoreSlim _scrapeLock = new(1);
    private readonly RequestFamilies _requests = new(dependencies.Network, dependencies.Loops);
    private readonly QuotaFamilies _quotas = new(dependencies.Quotas);
    private readonly QuorumFamilies _quorum = new(dependencies.Quorum);
    private readonly DiskFamilies _disks = new(dependencies.Directories);
    private readonly GroupLagReader? _groups = dependencies.Broker is { } broker
        ? new GroupLagReader(broker.Groups, broker.Replicas, broker.Leaders, dependencies.Clock)
        : null;

    /// <summary>
    /// Returns the text in chunks, each valid until the next is requested, so that memory use is bounded by the largest family.
    /// </summary>
    public async IAsyncEnumerable<ReadOnlyMemory<byte>> WriteAsync()
    {
        using var text = new PrometheusText();
        var image = dependencies.Quorum.Publisher.Image;
        var partitions = dependencies.Broker is { } broker ? PartitionSample.All(broker.Replicas, image.Topics) : [];
        GroupSamples? groups = null;
        await _scrapeLock.WaitAsync().ConfigureAwait(false);
        try
        {
            _requests.Write(text);
            _quotas.Write(text, dependencies.Clock.MonotonicUs);
            _quorum.Write(text);
            await _disks.WriteAsync(text).ConfigureAwait(false);
            if (_groups is not null)
            {
                groups = new GroupSampleFactory(dependencies.ClusterId).Create(await _groups.ReadAsync().ConfigureAwait(false));
            }
        }
        finally
        {
            _scrapeLock.Release();
        }

        var shares = dependencies.Broker is null
            ? []
            : await ShareFamilies.ReadAsync(dependencies.Broker, image.Topics).ConfigureAwait(false);
        var controller = await ControllerFamilies.ReadAsync(dependencies.Quorum, image).ConfigureAwait(false);
        var ofBroker = dependencies.Broker is { } host ? BrokerFamilies(host, image, partitions, groups!) : [];
        foreach (var write in (IEnumerable<Action<PrometheusText>>)[.. Families(image), .. controller, .. ofBroker, .. shares])
        {
            write(text);
            if (text.Written.Length >= ChunkBytes)
            {
                yield return text.Written;
                text.Clear();
            }
        }

        yield return text.Written;
    }

    /// <inheritdoc/>
    public void Dispose() => _scrapeLock.Dispose();

    private Action<PrometheusText>[] Families(MetadataImage image) =>
        [
            ProcessFamilies.Write,
            WriteFileCache,
            WriteSecurity,
            WriteFailures,
            text => WriteController(text, image),
            text => WriteCluster(text, image),
        ];

    private IEnumerable<Action<PrometheusText>> BrokerFamilies(
        BrokerMetricsDependencies broker,
        MetadataImage image,
        List<PartitionSample> partitions,
        GroupSamples groups
    )
    {
        var led = partitions.FindAll(partition => partition.State.IsLeader);
        var (topics, all) = broker.Traffic.Read(image.Topics);
        return
        [
            text => TrafficFamilies.Write(text, topics, all),
            text => WriteReplicas(text, broker, partitions, led),
            text => ConditionFamily.Write(text, broker.Conditions),
            text => WriteJournals(text, broker.Journals),
            .. PartitionFamilies.ReplicaMetrics.Select(family => new Action<PrometheusText>(text =>
                family.Write(text, partitions, p => p.Labels)
            )),
            .. PartitionFamilies.LeaderMetrics.Select(family => new Action<PrometheusText>(text => family.Write(text, led, p => p.Labels))),
            text => ScheduleFamilies.Write(text, led),
            text => TieringFamilies.Write(text, broker.Tiering, partitions),
            text => MirrorFamilies.Write(text, led, dependencies.Clock),
            .. GroupFamilies.GetWriters(groups),
        ];
    }

    private static void WriteJournals(PrometheusText text, IReadOnlyList<SharedJournal> journals)
    {
        Gauge(
            text,
            "barnabas_log_journal_bytes",
            journals.Sum(j => j.SizeBytes),
            "Size of the current shared journal files; 0 if none is in use"
        );
        Counter(text, "barnabas_log_journal_syncs_total", journals.Sum(j => j.SyncCount), "Number of syncs of the shared journals");
    }

    private void WriteFileCache(PrometheusText text)
    {
        Gauge(text, "barnabas_log_open_files", dependencies.Files.OpenCount, "Number of open segment files");
        Gauge(text, "barnabas_log_max_open_files", dependencies.Files.Capacity, "Number of segment files that stay open");
        Counter(text, "barnabas_log_file_reopens_total", dependencies.Files.ReopenCount, "Number of reopened segment files");
    }

    private void WriteFailures(PrometheusText text)
    {
        text.Begin("barnabas_contained_failures_total", MetricKind.Counter, "Number of failures of single requests or partitions");
        foreach (var kind in Enum.GetValues<FailureKind>())
        {
            text.Add(MetricLabels.Create(("kind", kind.ToString().ToLowerInvariant())), dependencies.Failures.GetCount(kind));
        }
    }

    private void WriteSecurity(PrometheusText text)
    {
        Counter(text, "barnabas_access_denied_total", dependencies.Audit.DeniedCount, "Number of operations denied by the authorizer");
        Counter(
            text,
            "barnabas_access_would_be_denied_total",
            dependencies.Audit.WouldBeDeniedCount,
            "Number of operations that ACLs would have denied in shadow mode"
        );
        Counter(text, "barnabas_logins_failed_total", dependencies.Audit.FailedAuthenticationCount, "Number of failed authentications");
        Counter(
            text,
            "barnabas_tls_handshakes_done_total",
            dependencies.Network.CompletedHandshakeCount,
            "Number of successful TLS handshakes"
        );
        Counter(
            text,
            "barnabas_tls_handshakes_failed_total",
            dependencies.Network.FailedHandshakeCounts.Failed,
            "Number of failed TLS handshakes"
        );
        Gauge(text, "barnabas_tls_handshakes_open", dependencies.Network.PendingHandshakeCount, "Number of TLS handshakes in progress");
        if (dependencies.Tls is { } tls)
        {
            text.Begin("barnabas_tls_certificate_expiry_timestamp_seconds", MetricKind.Gauge, "Time when a certificate or its CA expires");
            foreach (var (use, expiry) in tls.GetExpiries())
            {
                text.Add(MetricLabels.Create(("use", use)), expiry.ToUnixTimeSeconds());
            }
        }

        var nowMs = dependencies.Clock.WallMs;
        if (dependencies.Tls?.CaUsage.GetAll(nowMs) is { Count: > 0 } uses)
        {
            text.Begin(
                "barnabas_tls_authority_last_used_timestamp_seconds",
                MetricKind.Gauge,
                "Time when a certificate issued by a trusted CA was last in use"
            );
            foreach (var (authority, subject, lastMs) in uses)
            {
                text.Add(
                    MetricLabels.Create(("authority", authority.Subject), ("until", authority.ExpiryDate), ("subject", subject)),
                    lastMs / 1000
                );
            }
        }
    }

    private void WriteReplicas(
        PrometheusText text,
        BrokerMetricsDependencies broker,
        List<PartitionSample> partitions,
        List<PartitionSample> led
    )
    {
        const string Prefix = "kafka_server_replicamanager_";
        Gauge(text, Prefix + "partitioncount", partitions.Count, "Number of partitions on this broker");
        Gauge(text, Prefix + "leadercount", led.Count, "Number of partitions that this broker leads");
        Gauge(
            text,
            Prefix + "underreplicatedpartitions",
            led.Count(p => p.IsUnderReplicated),
            "Number of led partitions with replicas outside the ISR"
        );
        Gauge(
            text,
            Prefix + "underminisrpartitioncount",
            led.Count(p => p.IsUnderMinIsr),
            "Number of led partitions whose ISR is smaller than min.insync.replicas"
        );
        Gauge(
            text,
            Prefix + "atminisrpartitioncount",
            led.Count(p => p.IsAtMinIsr),
            "Number of led partitions whose ISR size equals min.insync.replicas"
        );
        Counter(text, Prefix + "isrshrinks_total", dependencies.Changes.Shrinks, "Number of ISR shrinks");
        Counter(text, Prefix + "isrexpands_total", dependencies.Changes.Expansions, "Number of ISR expansions");
        Gauge(
            text,
            "kafka_log_logmanager_offlinelogdirectorycount",
            broker.Directories.All.Count(d => !d.IsOnline),
            "Number of offline log directories"
        );
        Gauge(
            text,
            "barnabas_log_full_directories",
            broker.Directories.All.Count(d => d.IsOnline && !d.Health.FreeSpace.IsAvailable),
            "Number of log directories that reject produce requests for lack of free space"
        );
        Gauge(text, "kafka_log_logmanager_remaininglogstorecover", broker.CountRecovering(), "Number of logs that wait for their recovery");
    }

    // Only the active controller reports cluster-wide values, so that sums across nodes are correct.
    private void WriteController(PrometheusText text, MetadataImage image)
    {
        const string Prefix = "kafka_controller_kafkacontroller_";
        var isActive = dependencies.Quorum.Status.IsLeader;
        var partitions = isActive ? image.Topics.All.SelectMany(topic => topic.Partitions).ToList() : [];
        Gauge(text, Prefix + "activecontrollercount", isActive ? 1 : 0, "1 on the active controller, otherwise 0");
        Gauge(
            text,
            Prefix + "offlinepartitionscount",
            partitions.Count(p => p.Leader == PartitionImage.NoLeader),
            "Number of partitions without a leader"
        );
        Gauge(
            text,
            Prefix + "preferredreplicaimbalancecount",
            partitions.Count(p => p.Leader != p.Replicas[0]),
            "Number of partitions that are not led by their preferred replica"
        );
        Counter(
            text,
            "kafka_controller_controllerstats_uncleanleaderelections_total",
            dependencies.Changes.UncleanElections,
            "Number of unclean leader elections"
        );

        // Every node reports this, because the controller may stop before its next scrape.
        Gauge(
            text,
            "barnabas_last_unclean_election_timestamp_seconds",
            dependencies.Changes.LastUncleanElectionMs / 1000,
            "When this node last saw an unclean leader election, or 0"
        );
    }

    private void WriteCluster(PrometheusText text, MetadataImage image)
    {
        if (!dependencies.Quorum.Status.IsLeader)
        {
            return;
        }

        Gauge(
            text,
            "kafka_brokers",
            image.Brokers.Values.Count(broker => image.IsActive(broker.Id)),
            "Number of active brokers in the cluster"
        );
        text.Begin("kafka_broker_info", MetricKind.Gauge, "1 for each active broker, labeled with its address");
        foreach (var broker in image.Brokers.Values.Where(broker => image.IsActive(broker.Id)))
        {
            var address = broker.Endpoints is [var first, ..] ? $"{first.Host}:{first.Port}" : "";
            text.Add(MetricLabels.Create(("id", broker.Id.ToString(CultureInfo.InvariantCulture)), ("address", address)), 1);
        }

        text.Begin("kafka_topic_partitions", MetricKind.Gauge, "Number of partitions of the topic");
        foreach (var topic in image.Topics.All)
        {
            text.Add(MetricLabels.Create(("topic", topic.Name)), topic.Partitions.Length);
        }
    }

    private static void Gauge(PrometheusText text, string name, double value, string help) =>
        Add(text, name, MetricKind.Gauge, value, help);

    private static void Counter(PrometheusText text, string name, double value, string help) =>
        Add(text, name, MetricKind.Counter, value, help);

    private static void Add(PrometheusText text, string name, MetricKind kind, double value, string help)
    {
        text.Begin(name, kind, help);
        text.Add(MetricLabels.None, value);
    }
}
