using System.Globalization;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Network;
using Barnabas.Broker.Platform;
using Barnabas.Broker.Quotas;
using Barnabas.Broker.Raft;
using Barnabas.Broker.Security.Audit;
using Barnabas.Broker.Security.Tls;
using Barnabas.Cluster.LogManagement;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;

namespace Barnabas.Broker.Metrics.Prometheus;

/// <summary>The parts of a node that its metrics tell of. Immutable.</summary>
internal sealed record MetricsParts(
    int NodeId, string ClusterId, SystemClock Clock, NetworkTotals Network, IoLoopGroup Loops, QuorumDriver Quorum, PartitionChanges Changes)
{
    /// <summary>What clients are held to.</summary>
    public required ClientQuotas Quotas { get; init; }

    /// <summary>Null on a controller without a broker.</summary>
    public HostedParts? Hosted { get; init; }

    /// <summary>Who shows certificates of which authority; null where nothing has TLS.</summary>
    public AuthorityUses? Authorities { get; init; }

    /// <summary>Counts who was denied what.</summary>
    public required AuditLog Audit { get; init; }
}

/// <summary>What a broker has on its disks, and who reads it. Immutable.</summary>
internal sealed record HostedParts(
    ReplicaTable Replicas, ReplicaDirectories Directories, GroupCoordinators Groups, BrokerTraffic Traffic, RemoteLeaders Leaders);

/// <summary>
/// All metrics of a node as text for Prometheus, under the names that dashboards for Kafka query. Reads what loops have published or count
/// anyway; only the group coordinators, and the leaders of their partitions, get a request. Any thread: scrapes take turns.
/// </summary>
internal sealed class MetricsPage(MetricsParts parts) : IDisposable
{
    private const int PieceBytes = 64 * 1024;

    private readonly SemaphoreSlim _turn = new(1);
    private readonly RequestFamilies _requests = new(parts.Network, parts.Loops);
    private readonly QuotaFamilies _quotas = new(parts.Quotas);
    private readonly GroupReader? _groups =
        parts.Hosted is { } hosted
            ? new GroupReader(hosted.Groups, hosted.Leaders, new RecordTimes(parts.Clock, hosted.Leaders), parts.ClusterId) : null;

    /// <summary>The text in pieces, each valid until the next is asked for: memory is needed for the longest family, not for all.</summary>
    public async IAsyncEnumerable<ReadOnlyMemory<byte>> WriteAsync()
    {
        using var text = new PrometheusText();
        var image = parts.Quorum.Publisher.Image;
        var partitions = parts.Hosted is { } hosted ? PartitionSample.All(hosted.Replicas, image.Topics) : [];
        GroupSamples? groups = null;
        await _turn.WaitAsync().ConfigureAwait(false);
        try
        {
            _requests.Write(text);
            _quotas.Write(text, parts.Clock.MonotonicUs);
            if (_groups is not null)
            {
                groups = await _groups.ReadAsync(partitions, image.Topics).ConfigureAwait(false);
            }
        }
        finally
        {
            _turn.Release();
        }

        foreach (var write in (IEnumerable<Action<PrometheusText>>)
            [.. Families(image), .. parts.Hosted is { } host ? HostedFamilies(host, image, partitions, groups!) : []])
        {
            write(text);
            if (text.Written.Length >= PieceBytes)
            {
                yield return text.Written;
                text.Clear();
            }
        }

        yield return text.Written;
    }

    /// <inheritdoc/>
    public void Dispose() => _turn.Dispose();

    private Action<PrometheusText>[] Families(MetadataImage image) =>
        [ProcessFamilies.Write, WriteAccess, text => WriteController(text, image), WriteQuorum, text => WriteCluster(text, image)];

    private IEnumerable<Action<PrometheusText>> HostedFamilies(
        HostedParts hosted, MetadataImage image, List<PartitionSample> partitions, GroupSamples groups)
    {
        var led = partitions.FindAll(partition => partition.State.IsLeader);
        var (topics, all) = hosted.Traffic.Read(image.Topics);
        return
        [
            text => TrafficFamilies.Write(text, topics, all),
            text => WriteReplicas(text, hosted, partitions, led),
            .. PartitionFamilies.OfReplicas.Select(family => new Action<PrometheusText>(text => family.Write(text, partitions, p => p.Labels))),
            .. PartitionFamilies.OfLeaders.Select(family => new Action<PrometheusText>(text => family.Write(text, led, p => p.Labels))),
            .. GroupFamilies.Of(groups),
        ];
    }

    private void WriteAccess(PrometheusText text)
    {
        Counter(text, "barnabas_access_denied_total", parts.Audit.DeniedCount, "Rights that were asked for and denied");
        Counter(text, "barnabas_access_would_be_denied_total", parts.Audit.WouldBeDeniedCount, "Rights that rules deny which are only tried out");
        Counter(text, "barnabas_logins_failed_total", parts.Audit.FailedLoginCount, "Log-ins that failed");
        Counter(text, "barnabas_tls_handshakes_done_total", parts.Network.GreetedCount, "TLS handshakes that led to a connection");
        Counter(text, "barnabas_tls_handshakes_failed_total", parts.Network.UngreetedCounts.Failed, "TLS handshakes that failed");
        Gauge(text, "barnabas_tls_handshakes_open", parts.Network.GuestCount, "Connections to listeners with TLS whose handshake is not over");
        var nowMs = parts.Clock.WallMs;
        if (parts.Authorities?.All(nowMs) is { Count: > 0 } uses)
        {
            text.Begin("barnabas_tls_authority_last_used_timestamp_seconds", MetricKind.Gauge, "When a certificate of an authority of the trust store was last in use");
            foreach (var (authority, subject, lastMs) in uses)
            {
                text.Add(MetricLabels.Of(("authority", authority.Subject), ("until", authority.Until), ("subject", subject)), lastMs / 1000);
            }
        }
    }

    private void WriteReplicas(PrometheusText text, HostedParts hosted, List<PartitionSample> partitions, List<PartitionSample> led)
    {
        const string Of = "kafka_server_replicamanager_";
        Gauge(text, Of + "partitioncount", partitions.Count, "Partitions on this broker");
        Gauge(text, Of + "leadercount", led.Count, "Partitions that this broker leads");
        Gauge(text, Of + "underreplicatedpartitions", led.Count(p => p.IsUnderReplicated), "Of these, those with replicas not in sync");
        Gauge(text, Of + "underminisrpartitioncount", led.Count(p => p.IsUnderMinInSync),
            "Of these, those with fewer in sync than min.insync.replicas");
        Gauge(text, Of + "atminisrpartitioncount", led.Count(p => p.IsAtMinInSync), "Of these, those with just min.insync.replicas in sync");
        Counter(text, Of + "isrshrinks_total", parts.Changes.Shrinks, "Times that replicas fell out of sync");
        Counter(text, Of + "isrexpands_total", parts.Changes.Expansions, "Times that replicas came in sync");
        Gauge(text, "kafka_log_logmanager_offlinelogdirectorycount", hosted.Directories.All.Count(d => !d.IsOnline),
            "Data directories that failed");
    }

    // Of the cluster as a whole only the active controller tells, so that sums over brokers are right.
    private void WriteController(PrometheusText text, MetadataImage image)
    {
        const string Of = "kafka_controller_kafkacontroller_";
        var isActive = parts.Quorum.Status.LeaderId == parts.NodeId;
        var partitions = isActive ? image.Topics.All.SelectMany(topic => topic.Partitions).ToList() : [];
        Gauge(text, Of + "activecontrollercount", isActive ? 1 : 0, "1 on the active controller");
        Gauge(text, Of + "offlinepartitionscount", partitions.Count(p => p.Leader == PartitionImage.NoLeader), "Partitions without a leader");
        Gauge(text, Of + "preferredreplicaimbalancecount", partitions.Count(p => p.Leader != p.Replicas[0]),
            "Partitions that another than their first replica leads");
        Counter(text, "kafka_controller_controllerstats_uncleanleaderelections_total", isActive ? parts.Changes.UncleanElections : 0,
            "Elections of leaders that may lack committed records");
    }

    private void WriteQuorum(PrometheusText text)
    {
        const string Of = "kafka_server_raftmetrics_";
        var status = parts.Quorum.Status;
        Gauge(text, Of + "current_leader", status.LeaderId, "Node id of the quorum's leader, or -1");
        Gauge(text, Of + "current_epoch", status.LeaderEpoch, "The quorum's epoch");
        Gauge(text, Of + "high_watermark", status.HighWatermark, "What lies below is committed in the metadata log");
        Gauge(text, Of + "log_end_offset", status.EndOffset, "The end of the metadata log");
        text.Begin(Of + "current_state", MetricKind.Gauge, "1 for the role that this node has");
        text.Add(MetricLabels.Of(("current_state", status.Role)), 1);
    }

    private void WriteCluster(PrometheusText text, MetadataImage image)
    {
        if (parts.Quorum.Status.LeaderId != parts.NodeId)
        {
            return;
        }

        Gauge(text, "kafka_brokers", image.Brokers.Values.Count(broker => image.IsActive(broker.Id)), "Brokers of the cluster");
        text.Begin("kafka_broker_info", MetricKind.Gauge, "1 for each broker, with its address");
        foreach (var broker in image.Brokers.Values.Where(broker => image.IsActive(broker.Id)))
        {
            var address = broker.Endpoints is [var first, ..] ? $"{first.Host}:{first.Port}" : "";
            text.Add(MetricLabels.Of(("id", broker.Id.ToString(CultureInfo.InvariantCulture)), ("address", address)), 1);
        }

        text.Begin("kafka_topic_partitions", MetricKind.Gauge, "Partitions of the topic");
        foreach (var topic in image.Topics.All)
        {
            text.Add(MetricLabels.Of(("topic", topic.Name)), topic.Partitions.Length);
        }
    }

    private static void Gauge(PrometheusText text, string name, double value, string help) => Add(text, name, MetricKind.Gauge, value, help);

    private static void Counter(PrometheusText text, string name, double value, string help) =>
        Add(text, name, MetricKind.Counter, value, help);

    private static void Add(PrometheusText text, string name, MetricKind kind, double value, string help)
    {
        text.Begin(name, kind, help);
        text.Add(MetricLabels.None, value);
    }
}
