using System.Globalization;
using System.Net;
using System.Runtime.CompilerServices;
using Barnabas.Client.Connections;
using Barnabas.Protocol;

namespace Barnabas.Client.Administering.Diagnosis;

/// <summary>Runs the checks of <c>barnabas doctor</c> from a client's point of view. Used by one caller.</summary>
internal sealed class ClusterDiagnosis(Admin admin)
{
    /// <summary>
    /// The open file limit below which a problem is reported. A broker needs a file descriptor for each partition and each connection.
    /// </summary>
    private const int MinOpenFiles = 4096;

    /// <summary>The disk usage above which a log directory is reported.</summary>
    private const int FullPercent = 95;

    private const string LimitsFile = "/proc/self/limits", MinIsrKey = "min.insync.replicas";

    /// <summary>False to omit the checks of schedules and groups, whose cost grows with their number and size.</summary>
    public bool ChecksWorkloads { get; init; } = true;

    /// <summary>Runs every check, and returns the findings as they appear.</summary>
    public async IAsyncEnumerable<Finding> RunAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var cluster = await admin.Cluster.DescribeAsync(cancellationToken).ConfigureAwait(false);
        var isReachable = true;
        foreach (var finding in await CheckAddressesAsync(cluster, cancellationToken).ConfigureAwait(false))
        {
            isReachable = false;
            yield return new("addresses", finding);
        }

        foreach (var finding in CheckBrokers(cluster).Concat(CheckOpenFileLimit(cluster)))
        {
            yield return new("brokers", finding);
        }

        if (!isReachable)
        {
            // The remaining checks would time out on the unreachable brokers.
            yield break;
        }

        Func<Task<List<Finding>>>[] checks =
        [
            () => QuorumDiagnosis.RunAsync(admin, cancellationToken), () => CheckDisksAsync(cancellationToken),
            () => FailureDiagnosis.RunAsync(admin, cancellationToken), () => CheckVersionsAsync(cluster, cancellationToken),
            () => CheckTopicsAsync(cluster, cancellationToken), () => MirrorDiagnosis.RunAsync(admin, cancellationToken),
        ];
        Func<Task<List<Finding>>>[] workloadChecks =
            [new ScheduleDiagnosis(admin, cancellationToken).RunAsync, () => CheckGroupsAsync(cancellationToken)];
        foreach (var check in checks.Concat(ChecksWorkloads ? workloadChecks : []))
        {
            foreach (var finding in await check().ConfigureAwait(false))
            {
                yield return finding;
            }
        }
    }

    private static async Task<IEnumerable<string>> CheckAddressesAsync(ClusterInfo cluster, CancellationToken cancellationToken)
    {
        var problems = await Task.WhenAll(cluster.Brokers.Where(broker => !broker.IsFenced && broker.Host.Length > 0).Select(async broker =>
            (Broker: broker.Id, Text: await PortProbe.FindProblemAsync(new(broker.Host, broker.Port), cancellationToken)
                .ConfigureAwait(false)))).ConfigureAwait(false);
        return problems.Where(problem => problem.Text is not null).Select(problem =>
            $"broker {problem.Broker} advertises an unreachable address, {problem.Text}: "
                + $"set its advertised.listeners to an address that clients can reach");
    }

    private static IEnumerable<string> CheckBrokers(ClusterInfo cluster)
    {
        if (cluster.Controller is null)
        {
            yield return "there is no active controller, so metadata cannot change: start the controllers that are down";
        }

        foreach (var broker in cluster.Brokers.Where(broker => broker.IsFenced))
        {
            yield return $"broker {broker.Id} is down or still starting: start it, or, if it is permanently gone, "
                + $"remove it with 'barnabas cluster decommission {broker.Id}'";
        }
    }

    private static IEnumerable<string> CheckOpenFileLimit(ClusterInfo cluster)
    {
        var isLocal = cluster.Brokers.Any(
            broker => broker.Host == "localhost" || (IPAddress.TryParse(broker.Host, out var address) && IPAddress.IsLoopback(address)));
        if (!isLocal || !File.Exists(LimitsFile))
        {
            yield break;
        }

        var words = File.ReadLines(LimitsFile).First(line => line.StartsWith("Max open files", StringComparison.Ordinal))
            .Split(' ', StringSplitOptions.RemoveEmptyEntries);
        if (int.TryParse(words[4], NumberStyles.None, CultureInfo.InvariantCulture, out var files) && files < MinOpenFiles)
        {
            yield return $"the open file limit on this host is {files}, "
                + $"and a broker needs a descriptor for each partition and each connection: "
                + $"run 'ulimit -n {MinOpenFiles * 16}' before starting the broker";
        }
    }

    private async Task<List<Finding>> CheckDisksAsync(CancellationToken cancellationToken)
    {
        var findings = new List<Finding>();
        foreach (var dir in await admin.Replicas.ListLogDirsAsync(cancellationToken).ConfigureAwait(false))
        {
            if (dir.IsFailed)
            {
                findings.Add(
                    new("disks", $"log directory {dir.Path} of broker {dir.Broker} is offline: repair the disk and restart the broker"));
            }
            else if (dir is { UsableBytes: { } usable, TotalBytes: > 0 and var total } && usable < total / 100 * (100 - FullPercent))
            {
                findings.Add(new(
                    "disks", $"log directory {dir.Path} of broker {dir.Broker} has {usable >> 20} MiB free: add disk space, delete topics, "
                        + $"or lower their retention.ms"));
            }
        }

        return findings;
    }

    private async Task<List<Finding>> CheckVersionsAsync(ClusterInfo cluster, CancellationToken cancellationToken)
    {
        var supported = await Task.WhenAll(cluster.Brokers.Where(broker => !broker.IsFenced).Select(async broker =>
        {
            var (features, _) = await admin.Cluster.DescribeFeaturesAsync(broker.Id, cancellationToken).ConfigureAwait(false);
            return (Broker: broker.Id, Metadata: features.FirstOrDefault(feature => feature.Name == MetadataLevels.FeatureName));
        })).ConfigureAwait(false);
        var (newest, level) =
            (supported.Max(version => version.Metadata?.MaxLevel ?? 0), supported.Max(version => version.Metadata?.Level ?? 0));
        var old = supported.Where(version => (version.Metadata?.MaxLevel ?? 0) < newest).Select(version => version.Broker).ToList();
        return old.Count > 0
            ? [new("versions", $"brokers {string.Join(", ", old)} run an older version than the others: upgrade them")]
            : level < MetadataLevels.NewClusterDefault && newest >= MetadataLevels.NewClusterDefault
                ? [new("versions", $"all brokers are upgraded, but the metadata version is still {MetadataLevels.GetName(level)}: "
                    + "finalize the upgrade with "
                    + $"'barnabas cluster features set {MetadataLevels.FeatureName}={MetadataLevels.NewClusterDefault}'")]
                : [];
    }

    private async Task<List<Finding>> CheckTopicsAsync(ClusterInfo cluster, CancellationToken cancellationToken)
    {
        var findings = new List<Finding>();
        var topics = await admin.Topics.ListAsync(cancellationToken).ConfigureAwait(false);
        var minIsr = await admin.Configs.GetTopicValuesAsync(
            topics.Where(topic => topic.Partitions.Any(each => each.Isr.Count < each.Replicas.Count)).Select(topic => topic.Name),
            [MinIsrKey], cancellationToken).ConfigureAwait(false);
        foreach (var topic in topics)
        {
            findings.AddRange(topic.Partitions.Where(partition => partition.Leader is null).Select(partition => new Finding(
                "topics", $"{topic.Name}-{partition.Partition} has no leader, so it is offline: {SuggestFix(cluster, topic, partition)}")));
            if (await CheckInternalTopicAsync(cluster, topic, cancellationToken).ConfigureAwait(false) is { } underReplicated)
            {
                findings.Add(underReplicated);
            }

            var withLeader = topic.Partitions.Where(partition => partition.Leader is not null).ToList();
            var outOfSync = withLeader.SelectMany(partition => partition.Replicas.Except(partition.Isr)).Distinct().Order().ToList();
            if (outOfSync.Count > 0)
            {
                var needed = int.Parse(minIsr.GetValueOrDefault((topic.Name, MinIsrKey), "1"), CultureInfo.InvariantCulture);
                var isBelowMinIsr = withLeader.Exists(partition => partition.Isr.Count < Math.Min(needed, partition.Replicas.Count));
                findings.Add(
                    new("topics", $"{topic.Name} is under-replicated: "
                        + $"the ISR lacks broker{(outOfSync.Count == 1 ? "" : "s")} {string.Join(", ", outOfSync)}"
                    + (isBelowMinIsr ? $", and writes with acks=all fail because min.insync.replicas is {needed}" : "")
                    + "; start the brokers that are down, or wait until they catch up"));
            }
        }

        return findings;
    }

    // A broker that is down may have the newest records, so the advice is to start it before trying an unclean election.
    private static string SuggestFix(ClusterInfo cluster, TopicInfo topic, PartitionInfo partition)
    {
        var running = partition.Replicas.Where(id => cluster.Brokers.Any(broker => broker.Id == id && !broker.IsFenced)).ToList();
        var down = string.Join(" or ", partition.Replicas.Except(running));
        var broker = cluster.Brokers.FirstOrDefault(broker => !broker.IsFenced);
        var election = $"'barnabas cluster elect {topic.Name} --partition {partition.Partition} --unclean --brokers "
            + $"{broker?.Host}:{broker?.Port}' elects a replica that may lack records or be empty";
        return running.Count == 0 ? $"start broker {down}"
            : down.Length > 0 ? $"start broker {down}; if its data is lost, {election}"
            : $"its replica on broker {string.Join(" and ", running)} is offline, missing or outdated; "
                + $"mount or restore the disk and restart "
                + $"the broker; if the data is lost, {election}";
    }

    private async Task<Finding?> CheckInternalTopicAsync(ClusterInfo cluster, TopicInfo topic, CancellationToken cancellationToken)
    {
        const int KafkaDefault = 3;
        var replicas = topic.Partitions.Min(partition => (int?)partition.Replicas.Count);
        var (key, feature) = topic.Name switch
        {
            "__consumer_offsets" => ("offsets.topic.replication.factor", "consumer groups"),
            "__transaction_state" => ("transaction.state.log.replication.factor", "transactions"),
            "__share_group_state" => ("share.coordinator.state.topic.replication.factor", "share groups"),
            _ => (null, null),
        };
        if (key is null || !(replicas < cluster.Brokers.Count))
        {
            return null;
        }

        var configured = await ReadBrokerSettingAsync(cluster, key, cancellationToken).ConfigureAwait(false);
        var expected = configured ?? Math.Min(KafkaDefault, cluster.Brokers.Count);
        var state = $"{topic.Name} has partitions with {replicas} replica{(replicas == 1 ? "" : "s")}";
        return replicas < expected
            ? new("topics",
                $"{state} instead of {expected} ({key}), so {feature} tolerate fewer broker failures than they should: wait while "
                + $"a Barnabas controller adds replicas, which needs {expected} running brokers, "
                + $"or add them with 'barnabas cluster reassign {topic.Name} --replication-factor {expected}'")
            : replicas == 1
                ? new("topics", $"{state} because {key} is 1, so {feature} stall when a broker stops: raise that setting on every node",
                    IsProblem: false)
                : null;
    }

    // Null if the key is not set, or the principal may not read it.
    private async Task<int?> ReadBrokerSettingAsync(ClusterInfo cluster, string key, CancellationToken cancellationToken)
    {
        try
        {
            var broker = ConfigResource.Broker((cluster.Brokers.FirstOrDefault(broker => !broker.IsFenced) ?? cluster.Brokers[0]).Id);
            var setting = (await admin.Configs.DescribeAsync(broker, cancellationToken).ConfigureAwait(false)).FirstOrDefault(
                entry => entry.Name == key);
            return setting is { Source: not ConfigSource.Default }
                && int.TryParse(setting.Value, CultureInfo.InvariantCulture, out var value)
                ? value : null;
        }
        catch (BarnabasException e) when (e.Error == Base.ErrorCode.ClusterAuthorizationFailed)
        {
            return null;
        }
    }

    internal async Task<List<Finding>> CheckGroupsAsync(CancellationToken cancellationToken)
    {
        var findings = new List<Finding>();
        foreach (var summary in await admin.Groups.ListAsync(cancellationToken).ConfigureAwait(false))
        {
            if (summary is { Kind: GroupKind.Streams, State: GroupState.NotReady })
            {
                findings.Add(new("groups", $"streams group {summary.Id} is not ready, and runs no tasks: create its source topics, "
                    + "give co-partitioned topics equal partition counts, and allow it to create its internal topics"));
            }

            if (summary.Kind == GroupKind.Unknown || summary.State is not (GroupState.Empty or GroupState.Stable))
            {
                continue;
            }

            var group = await admin.Groups.DescribeAsync(summary.Id, cancellationToken).ConfigureAwait(false);
            findings.AddRange(group.Kind == GroupKind.Share
                ? await ShareGroupDiagnosis.CheckAsync(admin, group.Id, cancellationToken).ConfigureAwait(false) : []);
            var lags = (await admin.Groups.GetLagAsync(summary.Id, cancellationToken).ConfigureAwait(false)).Where(
                lag => lag is { Member: null, Lag: > 0 }).ToList();
            if (group.Members.Count == 0 && lags.Count > 0)
            {
                findings.Add(new("groups",
                    $"group {group.Id} has no members and a lag of {lags.Sum(lag => lag.Lag)} records: start its consumers, or delete it "
                    + $"('barnabas group delete {group.Id}') if it is no longer needed", IsProblem: false));
            }
            else if (lags.Count > 0)
            {
                findings.Add(
                    new("groups", $"no member of group {group.Id} consumes "
                        + $"{string.Join(", ", lags.Select(lag => lag.Partition).Order().Take(5))}, where the group has committed offsets: "
                    + "subscribe one of its consumers to that topic", IsProblem: false));
            }

            // Members of a share group share partitions, and a stream thread without input can hold standby tasks.
            if (group is { State: GroupState.Stable, Kind: GroupKind.Classic or GroupKind.Consumer }
                && group.Members.Count(member => member.Partitions.Count == 0) is > 0 and var idle)
            {
                findings.Add(
                    new("groups", $"{idle} of the {group.Members.Count} members of group {group.Id} {(idle == 1 ? "has" : "have")} "
                    + "no assigned partitions, because there are more members than partitions: stop some members, or add partitions"));
            }
        }

        return findings;
    }
}
