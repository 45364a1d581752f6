using System.Globalization;
using System.Net;
using System.Runtime.CompilerServices;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Connections;
using Barnabas.Messages;
using Barnabas.Operations.ClusterMembership;
using Barnabas.Operations.Reassigning;
using Barnabas.Operations.Text;
using Barnabas.Protocol;

namespace Barnabas.Operations.Diagnosis;

/// <summary>Runs the checks of <c>barnabas doctor</c> from a client's point of view. Used by one caller.</summary>
internal sealed class ClusterDiagnosis(Admin admin)
{
    /// <summary>
    /// The open file limit below which a problem is reported. A broker needs a file descriptor for each partition and each connection.
    /// </summary>
    private const int MinOpenFiles = 4096;

    /// <summary>The disk usage above which a log directory is reported.</summary>
    private const int FullPercent = 95;

    private const string LimitsFile = "/proc/self/limits";

    private static readonly TimeSpan ReportTimeout = TimeSpan.FromSeconds(4);

    /// <summary>False to omit the checks of schedules, schemas and groups, whose cost grows with their number and size.</summary>
    public bool ChecksWorkloads { get; init; } = true;

    /// <summary>How long the check of the quorum waits for an active controller. The default is enough for several elections.</summary>
    public TimeSpan ElectionTimeout { get; init; } = QuorumDiagnosis.DefaultTimeout;

    /// <summary>Further checks, whose rules are outside of this library.</summary>
    public IReadOnlyList<(string About, Func<Task<List<Finding>>> Run)> OtherChecks { get; init; } = [];

    /// <summary>Runs every check, and returns the findings as they appear.</summary>
    /// <exception cref="BarnabasException">No broker responds.</exception>
    public async IAsyncEnumerable<Finding> RunAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var cluster = await admin.Cluster.DescribeBrokersAsync(cancellationToken).ConfigureAwait(false);
        var addresses = CheckAddressesAsync(cluster, cancellationToken);
        var reading = ConditionReport.ReadAsync(cluster.Brokers, admin.Core.Settings, ReportTimeout, cancellationToken);
        var quorum = await RunCheckAsync(QuorumDiagnosis.About, () =>
                QuorumDiagnosis.RunAsync(admin, ElectionTimeout, reading, cancellationToken)
            )
            .ConfigureAwait(false);
        var hasController = !quorum.Exists(finding => finding.IsOutage);
        var reports = await reading.ConfigureAwait(false);
        if (!hasController && FindConnectedPeer(reports) is not null)
        {
            // If the quorum has failed instead, the last sessions have expired while its check was waiting.
            reports = await ConditionReport
                .ReadAsync(cluster.Brokers, admin.Core.Settings, ReportTimeout, cancellationToken)
                .ConfigureAwait(false);
            if (cluster.Brokers.FirstOrDefault(broker => broker.Id == FindConnectedPeer(reports)) is { } peer)
            {
                var command = new ShellCommand("doctor").With("--brokers", $"{peer.Host}:{peer.Port}");
                var reason = $"the broker that responded is cut off from them, but broker {peer.Id} is not; run {command}";
                quorum = [Finding.Unknown(QuorumDiagnosis.About, reason) with { IsOutage = true }];
            }
        }

        var problems = await addresses.ConfigureAwait(false);
        var unreachable = await DescribeUnreachableAsync(problems, hasController, cancellationToken).ConfigureAwait(false);
        var live = reports
            .Where(report => cluster.Brokers.Any(broker => broker.Id == report.BrokerId && !broker.IsFenced))
            .ExceptBy(problems.Select(problem => problem.Broker), report => report.BrokerId)
            .ToList();
        var brokers = CheckBrokers(cluster, reports).Concat(CheckOpenFileLimit(cluster)).Select(message => new Finding("brokers", message));
        List<Finding> conditions = [.. ConditionDiagnosis.DescribeCurrent(reports), .. ConditionDiagnosis.DescribeMissing(live)];
        List<Finding> nodes = hasController
            ? [.. unreachable, .. brokers, .. conditions, .. quorum]
            : [.. quorum, .. unreachable, .. brokers, .. conditions];
        foreach (var finding in nodes)
        {
            yield return finding;
        }

        // The remaining checks would time out on unreachable brokers. Without a controller, they would read outdated metadata.
        var hasSilentBroker = live.Exists(report => report.Status is ReportStatus.Closed or ReportStatus.TimedOut);
        if (hasController && unreachable.Count == 0 && !hasSilentBroker)
        {
            await foreach (var finding in RunOtherChecksAsync(cluster, reports, cancellationToken).ConfigureAwait(false))
            {
                yield return finding;
            }
        }

        foreach (var finding in ConditionDiagnosis.DescribeEnded(reports))
        {
            yield return finding;
        }
    }

    private async IAsyncEnumerable<Finding> RunOtherChecksAsync(
        ClusterInfo cluster,
        ConditionReport[] reports,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        var impaired = FindImpaired(reports);
        var snapshot = new Lazy<Task<ClusterSnapshot>>(() => ClusterSnapshot.ReadAsync(admin, cancellationToken));
        Func<Task<List<Finding>>> WithSnapshot(Func<ClusterSnapshot, Task<List<Finding>>> check) =>
            async () => await check(await snapshot.Value.ConfigureAwait(false)).ConfigureAwait(false);
        (string About, Func<Task<List<Finding>>> Run)[] checks =
        [
            ("disks", WithSnapshot(each => CheckDisksAsync(each, reports, cancellationToken))),
            ("failures", () => FailureDiagnosis.RunAsync(admin, cancellationToken)),
            ("versions", () => CheckVersionsAsync(cluster, cancellationToken)),
            (
                TopicDiagnosis.About,
                WithSnapshot(each => new TopicDiagnosis(admin, each) { ImpairedBrokers = impaired }.RunAsync(cancellationToken))
            ),
            (ThrottleDiagnosis.About, WithSnapshot(each => ThrottleDiagnosis.RunAsync(admin, each, cancellationToken))),
            (ConfigDiagnosis.About, () => ConfigDiagnosis.RunAsync(admin, cluster, cancellationToken)),
            ("mirrors", () => MirrorDiagnosis.RunAsync(admin, cancellationToken)),
            ("mirrors", () => CopyMirrorDiagnosis.RunAsync(admin, cancellationToken)),
        ];
        (string About, Func<Task<List<Finding>>> Run)[] workloadChecks =
        [
            ("schedules", () => new ScheduleDiagnosis(admin, cancellationToken).RunAsync()),
            (ValidationDiagnosis.About, WithSnapshot(each => ValidationDiagnosis.RunAsync(admin, each, cancellationToken))),
            ("groups", () => CheckGroupsAsync(cancellationToken)),
        ];
        foreach (var (about, check) in checks.Concat(ChecksWorkloads ? workloadChecks : []).Concat(OtherChecks))
        {
            foreach (var finding in await RunCheckAsync(about, check).ConfigureAwait(false))
            {
                yield return finding;
            }
        }
    }

    // A failed check must neither hide the results of the others, nor look like a passed one.
    private static async Task<List<Finding>> RunCheckAsync(string about, Func<Task<List<Finding>>> check)
    {
        try
        {
            return await check().ConfigureAwait(false);
        }
        catch (BarnabasException error) when (error.Error != ErrorCode.SaslAuthenticationFailed)
        {
            return
            [
                Finding.Unknown(
                    about,
                    error.Error == ErrorCode.ClusterAuthorizationFailed
                        ? "the check needs Describe and DescribeConfigs on the cluster"
                        : error.Message
                ),
            ];
        }
    }

    private static async Task<List<(int Broker, string Problem)>> CheckAddressesAsync(
        ClusterInfo cluster,
        CancellationToken cancellationToken
    )
    {
        var problems = await Task.WhenAll(
                cluster
                    .Brokers.Where(broker => !broker.IsFenced && broker.Host.Length > 0)
                    .Select(async broker =>
                        (
                            Broker: broker.Id,
                            Text: await PortProbe.FindProblemAsync(new(broker.Host, broker.Port), cancellationToken).ConfigureAwait(false)
                        )
                    )
            )
            .ConfigureAwait(false);
        return [.. problems.Where(problem => problem.Text is not null).Select(problem => (problem.Broker, problem.Text!))];
    }

    private static IEnumerable<string> CheckBrokers(ClusterInfo cluster, ConditionReport[] reports)
    {
        var fenced = cluster.Brokers.Where(broker => broker.IsFenced).Select(broker => broker.Id).ToList();
        var running = reports.Where(report => report.HasResponded && fenced.Contains(report.BrokerId)).ToList();
        var down = fenced.Except(running.Select(report => report.BrokerId)).ToList();
        return down.Select(id =>
                $"broker {id} is down or still starting: start it, or, if it is permanently gone, "
                + $"remove it with {MoveChecks.GetRemovalCommand(down)}. If its process has been running, check its disks and its "
                + "network instead, because a broker disconnects itself while a disk hangs"
            )
            .Concat(
                running
                    .Where(report => !report.GetCurrent(ConditionKind.NoController, ConditionKind.Disconnected).Any())
                    .Select(report =>
                        $"broker {report.BrokerId} is running, but fenced: check its connections to the controllers, and its log"
                    )
            );
    }

    // Returns a broker that has a controller session, if another one has none.
    private static int? FindConnectedPeer(ConditionReport[] reports) =>
        reports.Any(report => report.GetCurrent(ConditionKind.NoController).Any())
            ? reports
                .FirstOrDefault(report =>
                    report.Status == ReportStatus.Listed
                    && !report.GetCurrent(ConditionKind.NoController, ConditionKind.Disconnected, ConditionKind.DiskHung).Any()
                )
                ?.BrokerId
            : null;

    private static HashSet<int> FindImpaired(ConditionReport[] reports)
    {
        HashSet<int> impaired = [];
        foreach (var report in reports)
        {
            impaired.UnionWith(
                report
                    .GetCurrent(ConditionKind.LinkBroken)
                    .Select(link => link.PeerId)
                    .Where(peer => reports.Any(other => other.BrokerId == peer && other.HasResponded))
            );
            if (
                report
                    .GetCurrent(
                        ConditionKind.DiskLowSpace,
                        ConditionKind.DiskFull,
                        ConditionKind.DiskSlow,
                        ConditionKind.DiskHung,
                        ConditionKind.NoController
                    )
                    .Any()
            )
            {
                impaired.Add(report.BrokerId);
            }
        }

        return impaired;
    }

    private static IEnumerable<string> CheckOpenFileLimit(ClusterInfo cluster)
    {
        var isLocal = cluster.Brokers.Any(broker =>
            broker.Host == "localhost" || (IPAddress.TryParse(broker.Host, out var address) && IPAddress.IsLoopback(address))
        );
        if (!isLocal || !File.Exists(LimitsFile))
        {
            yield break;
        }

        var words = File.ReadLines(LimitsFile)
            .First(line => line.StartsWith("Max open files", StringComparison.Ordinal))
            .Split(' ', StringSplitOptions.RemoveEmptyEntries);
        if (int.TryParse(words[4], NumberStyles.None, CultureInfo.InvariantCulture, out var files) && files < MinOpenFiles)
        {
            yield return $"the open file limit on this host is {files}, "
                + $"and a broker needs a descriptor for each partition and each connection: "
                + $"run 'ulimit -n {MinOpenFiles * 16}' before starting the broker";
        }
    }

    private async Task<List<Finding>> DescribeUnreachableAsync(
        List<(int Broker, string Problem)> problems,
        bool hasController,
        CancellationToken cancellationToken
    )
    {
        var partitions = problems.Count > 0 && hasController ? await TryListPartitionsAsync(cancellationToken).ConfigureAwait(false) : [];

        // A broker with a wrong address still replicates, and a dead one leaves the ISRs only when it is fenced.
        bool IsDemoted(int id) => partitions.Exists(each => each.Replicas.Contains(id) && !each.Isr.Contains(id));
        const string Unknown = "Until then, the state of disks, topics and groups is unknown";
        return problems.ConvertAll(each => new Finding(
            "addresses",
            !hasController ? $"broker {each.Broker} is down or unreachable at {each.Problem}: start it"
                : IsDemoted(each.Broker)
                    ? $"broker {each.Broker} still has its controller session, but has left ISRs and is unreachable at {each.Problem}, "
                        + "so it has probably disconnected itself because a disk hangs. Action taken: other in-sync replicas took over. "
                        + $"Left to do: check its disks, and otherwise its network; it reconnects without a restart. {Unknown}"
                : $"broker {each.Broker} advertises an unreachable address, {each.Problem}: set its advertised.listeners to an address "
                    + $"that clients can reach, or start the broker if it is down. {Unknown}"
        )
        {
            IsOutage = true,
        });
    }

    private async Task<List<PartitionInfo>> TryListPartitionsAsync(CancellationToken cancellationToken)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(ReportTimeout);
        try
        {
            return [.. (await admin.Topics.ListAsync(limit.Token).ConfigureAwait(false)).SelectMany(topic => topic.Partitions)];
        }
        catch (Exception error) when (error is BarnabasException or OperationCanceledException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            return [];
        }
    }

    private async Task<List<Finding>> CheckDisksAsync(
        ClusterSnapshot cluster,
        ConditionReport[] reports,
        CancellationToken cancellationToken
    )
    {
        var findings = new List<Finding>();
        var reported = reports
            .SelectMany(
                report => report.GetCurrent(ConditionKind.DiskLowSpace, ConditionKind.DiskFull),
                (report, each) => (report.BrokerId, each.Subject)
            )
            .ToHashSet();
        foreach (var dir in cluster.LogDirs.Where(dir => dir.IsFailed || !reported.Contains((dir.Broker, dir.Path))))
        {
            if (dir.IsFailed)
            {
                findings.Add(
                    new("disks", $"log directory {dir.Path} of broker {dir.Broker} is offline: repair the disk and restart the broker")
                );
            }
            else if (dir is { UsableBytes: { } usable, TotalBytes: > 0 and var total } && usable < total / 100 * (100 - FullPercent))
            {
                findings.Add(
                    new(
                        "disks",
                        $"log directory {dir.Path} of broker {dir.Broker} has {usable >> 20} MiB free: add disk space, delete topics, "
                            + $"or lower their retention.ms"
                    )
                );
            }
            else if (SampleDirectories.Contains(dir.Path))
            {
                findings.Add(
                    new("disks", $"log directory {dir.Path} of broker {dir.Broker} {SampleDirectories.Warning}", IsProblem: false)
                );
            }
        }

        return [.. findings, .. await RunCheckAsync("disks", () => CheckCordonsAsync(cluster, cancellationToken)).ConfigureAwait(false)];
    }

    private async Task<List<Finding>> CheckCordonsAsync(ClusterSnapshot cluster, CancellationToken cancellationToken)
    {
        var findings = new List<Finding>();
        foreach (var broker in cluster.LogDirs.GroupBy(dir => dir.Broker).Where(dirs => dirs.All(dir => dir.IsCordoned)))
        {
            var command = await new LeavingNodes(admin).GetUncordonCommandAsync(broker.Key, cancellationToken).ConfigureAwait(false);
            findings.Add(
                new(
                    "disks",
                    $"broker {broker.Key} is cordoned, so it receives no new replica: decommission it, or remove the cordon with "
                        + command,
                    IsProblem: false
                )
            );
        }

        return findings;
    }

    private async Task<List<Finding>> CheckVersionsAsync(ClusterInfo cluster, CancellationToken cancellationToken)
    {
        var supported = await Task.WhenAll(
                cluster
                    .Brokers.Where(broker => !broker.IsFenced)
                    .Select(async broker =>
                    {
                        var (features, _) = await admin.Cluster.DescribeFeaturesAsync(broker.Id, cancellationToken).ConfigureAwait(false);
                        return (
                            Broker: broker.Id,
                            Metadata: features.FirstOrDefault(feature => feature.Name == MetadataLevels.FeatureName)
                        );
                    })
            )
            .ConfigureAwait(false);
        var newest = supported.Max(version => version.Metadata?.MaxLevel ?? 0);
        var level = supported.Max(version => version.Metadata?.Level ?? 0);
        var old = supported.Where(version => (version.Metadata?.MaxLevel ?? 0) < newest).Select(version => version.Broker).ToList();
        return old.Count > 0 ? [new("versions", $"brokers {string.Join(", ", old)} run an older version than the others: upgrade them")]
            : level < MetadataLevels.NewClusterDefault && newest >= MetadataLevels.NewClusterDefault
                ?
                [
                    new(
                        "versions",
                        $"all brokers are upgraded, but the metadata version is still {MetadataLevels.GetName(level)}: "
                            + "finalize the upgrade with "
                            + $"'barnabas cluster features set {MetadataLevels.FeatureName}={MetadataLevels.NewClusterDefault}'"
                    ),
                ]
            : [];
    }

    internal async Task<List<Finding>> CheckGroupsAsync(CancellationToken cancellationToken)
    {
        var findings = new List<Finding>();
        var listed = await admin.Groups.ListAsync(cancellationToken).ConfigureAwait(false);
        foreach (var summary in listed.Where(each => each is { Kind: GroupKind.Streams, State: GroupState.NotReady }))
        {
            findings.Add(
                new(
                    "groups",
                    $"streams group {summary.Id} is not ready, and runs no tasks: create its source topics, "
                        + "give co-partitioned topics equal partition counts, and allow it to create its internal topics"
                )
            );
        }

        var described = await admin
            .Groups.TryDescribeAsync(
                [
                    .. listed
                        .Where(each => each is { Kind: not GroupKind.Unknown, State: GroupState.Empty or GroupState.Stable })
                        .Select(each => each.Id),
                ],
                cancellationToken
            )
            .ConfigureAwait(false);
        var groups = described.Values.Where(each => each.Failure is null).Select(each => each.Value!).ToList();
        var allLags = await admin.Groups.CreateReader(cancellationToken).ReadLagsAsync(groups).ConfigureAwait(false);
        var failures = described
            .Values.Select(each => each.Failure)
            .Concat(allLags.Values.Select(each => each.Failure))
            .OfType<BarnabasException>();
        if (failures.Where(each => each.Error != ErrorCode.GroupIdNotFound).ToList() is [var first, ..] failed)
        {
            findings.Add(Finding.Unknown("groups", $"{Wording.Count(failed.Count, "group")} cannot be read: {first.Message}"));
        }

        findings.AddRange(
            await ShareGroupDiagnosis
                .CheckAsync(admin, groups.Where(group => group.Kind == GroupKind.Share).Select(group => group.Id), cancellationToken)
                .ConfigureAwait(false)
        );
        foreach (var group in groups)
        {
            if (group.Kind == GroupKind.Share)
            {
                findings.AddRange(ShareGroupDiagnosis.CheckOffsets(group.Id, allLags[group.Id].Value ?? []));
            }

            var lags = (allLags[group.Id].Value ?? []).Where(lag => lag is { Member: null, Lag: > 0 }).ToList();
            if (group.Members.Count == 0 && lags.Count > 0)
            {
                findings.Add(
                    new(
                        "groups",
                        $"group {group.Id} has no members and a lag of {lags.Sum(lag => lag.Lag)} records: start its consumers, or delete "
                            + $"it ({new ShellCommand("group delete", group.Id)}) if it is no longer needed",
                        IsProblem: false
                    )
                );
            }
            else if (lags.Count > 0)
            {
                findings.Add(
                    new(
                        "groups",
                        $"no member of group {group.Id} consumes "
                            + $"{string.Join(", ", lags.Select(lag => lag.Partition).Order().Take(5))}, where the group has committed "
                            + "offsets: subscribe one of its consumers to that topic",
                        IsProblem: false
                    )
                );
            }

            // Members of a share group share partitions, and a stream thread without input can hold standby tasks.
            if (
                group is { State: GroupState.Stable, Kind: GroupKind.Classic or GroupKind.Consumer }
                && group.Members.Count(member => member.Partitions.Count == 0) is > 0 and var idle
            )
            {
                findings.Add(
                    new(
                        "groups",
                        $"{idle} of the {group.Members.Count} members of group {group.Id} {(idle == 1 ? "has" : "have")} "
                            + "no assigned partitions, because there are more members than partitions: stop some members, or add partitions"
                    )
                );
            }
        }

        return findings;
    }
}
