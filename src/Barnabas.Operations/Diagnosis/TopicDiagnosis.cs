using System.Globalization;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.Reassigning;
using Barnabas.Operations.Text;
using Barnabas.Protocol;

namespace Barnabas.Operations.Diagnosis;

/// <summary>Finds offline and under-replicated partitions, and too low replication factors. Each cause is one finding. Immutable.</summary>
internal sealed class TopicDiagnosis(Admin admin, ClusterSnapshot cluster)
{
    public const string About = "topics";

    private const string MinIsrKey = "min.insync.replicas";
    private const int MaxListed = 10;

    /// <summary>The running brokers that have a reported fault, which neither starting them nor waiting would end.</summary>
    public IReadOnlySet<int> ImpairedBrokers { get; init; } = new HashSet<int>();

    public async Task<List<Finding>> RunAsync(CancellationToken cancellationToken)
    {
        List<Finding> findings = [.. CheckLeaders(), .. await CheckIsrAsync(cancellationToken).ConfigureAwait(false)];
        foreach (var topic in cluster.Topics)
        {
            if ((await CheckInternalTopicAsync(topic, cancellationToken).ConfigureAwait(false) ?? CheckFactors(topic)) is { } finding)
            {
                findings.Add(finding);
            }
        }

        if (await MoveChecks.CheckHiddenTopicsAsync(admin, cluster, cancellationToken).ConfigureAwait(false) is { } hidden)
        {
            findings.Add(Finding.Unknown(About, hidden));
        }

        findings.AddRange(await CheckConfigsAsync(cancellationToken).ConfigureAwait(false));
        return findings;
    }

    // The other checks skip the topics whose configuration they may not read.
    private async Task<List<Finding>> CheckConfigsAsync(CancellationToken cancellationToken)
    {
        var names = cluster.Topics.Select(topic => topic.Name).ToList();
        var states = (from name in names let state = StateTopics.Find(name) where state is not null select (name, state)).ToList();
        string[] keys = [.. states.SelectMany(each => each.state.SafeSettings).Select(safe => safe.Key).Append(MinIsrKey).Distinct()];
        var (values, denied) = await admin.Configs.ReadTopicValuesAsync(names, keys, null, cancellationToken).ConfigureAwait(false);
        List<Finding> findings =
            denied.Count == 0
                ? []
                :
                [
                    Finding.Unknown(
                        About,
                        $"the checks of settings, throttles and schedules need DescribeConfigs on {Wording.List(denied)}"
                    ),
                ];
        foreach (var (topic, state) in states)
        {
            string[] missing =
            [
                .. state
                    .SafeSettings.Where(safe => values.GetValueOrDefault((topic, safe.Key), safe.Value) != safe.Value)
                    .Select(safe => $"{safe.Key}={safe.Value}"),
            ];

            // Nothing keeps an application from using a connector's prefix.
            var condition = state.IsConnector ? $"if {topic} belongs to a capture or a mirror, " : "";
            if (missing.Length > 0)
            {
                findings.Add(
                    new(
                        About,
                        $"the cleanup of {topic} is unsafe for its state. Without that state, {state.Consequence}: "
                            + $"{condition}run {new ShellCommand("config set", ["topic", topic, .. missing])}"
                    )
                );
            }

            if (state.IsConnector && cluster.Topics.First(each => each.Name == topic).Partitions.Count is > 1 and var count)
            {
                findings.Add(
                    new(
                        About,
                        $"{topic} has {count} partitions, but a state topic needs one: {condition}its next start fails, "
                            + "so create that capture or mirror again with another name"
                    )
                );
            }
        }

        return findings;
    }

    private IEnumerable<Finding> CheckLeaders()
    {
        // An election names its topic, so only the partitions that just need a broker are merged across topics.
        var causes =
            from each in cluster.Partitions.OrderBy(each => each.Key)
            where each.Value.Leader is null
            let running = string.Join(" or ", each.Value.Replicas.Where(cluster.LiveBrokers.Contains).Order())
            let down = string.Join(" or ", each.Value.Replicas.Except(cluster.LiveBrokers).Order())
            group each.Key by (Running: running, Down: down, Topic: running.Length > 0 ? each.Key.Topic : null);
        return causes.Select(cause => new Finding(
            About,
            $"{Wording.List(cause, MaxListed)} {(cause.Count() == 1 ? "has no leader, so it is" : "have no leader, so they are")} offline: "
                + SuggestFix([.. cause], cause.Key.Running, cause.Key.Down)
        )
        {
            IsOutage = true,
        });
    }

    // A broker that is down may have the newest records, so the advice is to start it before trying an unclean election.
    private string SuggestFix(TopicPartition[] partitions, string running, string down)
    {
        var areImpaired = cluster.Partitions[partitions[0]].Replicas.Except(cluster.LiveBrokers).All(ImpairedBrokers.Contains);
        var restore = areImpaired ? $"repair the reported fault of broker {down}" : $"start broker {down}";
        if (running.Length == 0)
        {
            return restore;
        }

        var broker = cluster.Cluster.Brokers.First(broker => !broker.IsFenced);
        var command = new ShellCommand("cluster elect", partitions[0].Topic)
            .With("--partition", partitions is [var only] ? only.Partition : null)
            .WithFlag("--unclean")
            .With("--brokers", $"{broker.Host}:{broker.Port}");
        var election = $"{command} elects a replica that may lack records or be empty";
        return down.Length > 0
            ? $"{restore}; if its data is lost, {election}"
            : $"a replica on broker {running} is offline, missing or outdated, and that broker logs why; mount or restore its disk and "
                + $"restart it; if the data is lost, {election}";
    }

    private async Task<IEnumerable<Finding>> CheckIsrAsync(CancellationToken cancellationToken)
    {
        var lagging = cluster
            .Partitions.Where(each => each.Value is { Leader: not null, IsUnderReplicated: true })
            .ToLookup(each => each.Key.Topic, each => each.Value);
        var minIsr = await admin
            .Configs.GetTopicValuesAsync(lagging.Select(topic => topic.Key), [MinIsrKey], cancellationToken)
            .ConfigureAwait(false);
        var causes =
            from topic in lagging.OrderBy(topic => topic.Key, StringComparer.Ordinal)
            let missing = topic.SelectMany(each => each.Replicas.Except(each.Isr).Except(each.Adding)).Distinct().Order().ToList()
            let needed = int.Parse(minIsr.GetValueOrDefault((topic.Key, MinIsrKey), "1"), CultureInfo.InvariantCulture)
            group topic.Key by (
                Brokers: $"broker{(missing.Count == 1 ? "" : "s")} {string.Join(", ", missing)}",
                AreImpaired: missing.Count > 0 && missing.TrueForAll(ImpairedBrokers.Contains),
                UnmetMinIsr: topic.Any(each => each.Isr.Count < Math.Min(needed, each.Replicas.Count)) ? needed : 0
            );
        return causes
            .OrderByDescending(cause => cause.Key.UnmetMinIsr)
            .Select(cause => new Finding(
                About,
                $"{Wording.List(cause, MaxListed)} {(cause.Count() == 1 ? "is" : "are")} under-replicated: "
                    + $"the ISR lacks {cause.Key.Brokers}"
                    + (cause.Key.UnmetMinIsr > 0 ? $", and writes with acks=all fail because {MinIsrKey} is {cause.Key.UnmetMinIsr}" : "")
                    + (
                        cause.Key.AreImpaired
                            ? "; the replicas catch up after the reported fault has ended"
                            : "; start the brokers that are down, or wait until they catch up"
                    )
            )
            {
                IsOutage = cause.Key.UnmetMinIsr > 0,
            });
    }

    private Finding? CheckFactors(TopicInfo topic)
    {
        // A change of the factor proceeds in batches, so the factors of a moving topic differ temporarily.
        var highest = topic.Partitions.Max(each => (int?)each.Replicas.Count);
        var lower = topic.Partitions.Where(each => each.Replicas.Count < highest).ToList();
        if (lower.Count == 0 || topic.Partitions.Any(each => cluster.Reassignments.ContainsKey(new(topic.Name, each.Partition))))
        {
            return null;
        }

        return new(
            About,
            $"{topic.Name} has an uneven replication factor, as low as {lower.Min(each => each.Replicas.Count)} instead of "
                + $"{highest} in partition {Wording.List(lower.Select(each => each.Partition), MaxListed)}: add the missing replicas with "
                + new ShellCommand("cluster reassign", topic.Name).With("--replication-factor", highest)
        );
    }

    private async Task<Finding?> CheckInternalTopicAsync(TopicInfo topic, CancellationToken cancellationToken)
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
        var brokers = cluster.Cluster.Brokers.Count(broker => broker.IsFenced || cluster.GetOpenDirs(broker.Id).Count > 0);
        if (key is null || !(replicas < brokers))
        {
            return null;
        }

        var configured = await ReadBrokerSettingAsync(key, cancellationToken).ConfigureAwait(false);
        var expected = configured ?? Math.Min(KafkaDefault, brokers);
        var state = $"{topic.Name} has partitions with {replicas} replica{(replicas == 1 ? "" : "s")}";
        return replicas < expected
                ? new(
                    About,
                    $"{state} instead of {expected} ({key}), so {feature} tolerate fewer broker failures than they should: wait while "
                        + $"a Barnabas controller adds replicas, which needs {expected} running brokers, "
                        + $"or add them with 'barnabas cluster reassign {topic.Name} --replication-factor {expected}'"
                )
            : replicas == 1
                ? new(
                    About,
                    $"{state} because {key} is 1, so {feature} stall when a broker stops: raise that setting on every node",
                    IsProblem: false
                )
            : null;
    }

    // Null if the key is not set, or the principal may not read it.
    private async Task<int?> ReadBrokerSettingAsync(string key, CancellationToken cancellationToken)
    {
        try
        {
            var broker = ConfigResource.Broker(cluster.LiveBrokers.Min());
            var setting = (await admin.Configs.DescribeAsync(broker, cancellationToken).ConfigureAwait(false)).FirstOrDefault(entry =>
                entry.Name == key
            );
            return
                setting is { Source: not ConfigSource.Default } && int.TryParse(setting.Value, CultureInfo.InvariantCulture, out var value)
                ? value
                : null;
        }
        catch (BarnabasException e) when (e.Error == Base.ErrorCode.ClusterAuthorizationFailed)
        {
            return null;
        }
    }
}
