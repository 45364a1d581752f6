using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Protocol;
using Barnabas.Protocol.Mirroring;
using Barnabas.Protocol.Patterns;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Operations.Mirroring;

/// <summary>
/// Finds what a cluster must do to mirror another one again after a promotion. In a failback, the other cluster was promoted. In a
/// demotion, this cluster was. Used once.
/// </summary>
/// <param name="local">The cluster whose topics become mirror topics.</param>
/// <param name="remote">Their new source.</param>
/// <param name="source">What the new mirror's principal finds there.</param>
/// <param name="name">The mirror's name, in both clusters.</param>
/// <param name="cancellationToken">Cancels the waits.</param>
internal sealed class FailbackPlanner(Admin local, Admin remote, MirrorSource source, string name, CancellationToken cancellationToken)
{
    private readonly MirrorAdmin _local = new(local),
        _remote = new(remote);
    private readonly List<(TopicInfo Local, MirrorTopic Promoted)> _pending = [];
    private readonly List<string> _others = [],
        _problems = [];
    private Dictionary<string, TopicInfo> _topics = [];
    private Dictionary<string, MirrorTopic> _localMirrored = [],
        _remoteMirrored = [];
    private MirrorDefinition? _existing;
    private string _clusterId = "";
    private bool _hasBegun;

    /// <summary>The keys with which the new mirror connects.</summary>
    public required IReadOnlyDictionary<string, string?> Connection { get; init; }

    /// <summary>For how long the local topics must receive no record.</summary>
    public required TimeSpan IdleTime { get; init; }

    private string DemotionAdvice => $"run 'barnabas mirror demote {name}'";

    /// <summary>Creates the plan of a failback, and changes nothing.</summary>
    /// <param name="options">The options that replace those of the promoted mirror.</param>
    public async Task<FailbackPlan> PlanFailbackAsync(IReadOnlyDictionary<string, string?> options)
    {
        await ReadClustersAsync().ConfigureAwait(false);
        var promoted = _remoteMirrored.Values.Where(topic => IsCopyOf(topic, _clusterId)).ToList();
        AddIncompletePromotions(promoted);
        promoted.RemoveAll(topic => topic.State != MirrorState.Promoted);
        _problems.AddRange(source.FindProblems(_clusterId, promoted.ConvertAll(topic => topic.Name)));
        if (promoted.Count == 0 && _problems.Count == 0)
        {
            _problems.Add(
                _localMirrored.Values.Any(topic => IsCopyOf(topic, source.ClusterId) && topic.State == MirrorState.Promoted)
                    ? $"this cluster was promoted from the cluster of --from. If that was a mistake, {DemotionAdvice} with the same "
                        + "options. If the clients have moved to this cluster, --brokers must name the old source"
                    : $"the cluster of --from has no promoted topic of a mirror '{name}' from this cluster. --brokers must name the old "
                        + "source, and --from the cluster that took over, whose principal needs DescribeConfigs on the topics. "
                        + "A restored source has a new cluster ID, and needs a new mirror instead"
            );
        }

        foreach (var topic in _problems.Count == 0 ? promoted : [])
        {
            SelectForFailback(topic);
        }

        var inherited = _existing?.Keys ?? await FindRemoteOptionsAsync().ConfigureAwait(false) ?? FindStoredOptions(promoted);
        var areGiven = options.ContainsKey(MirrorKeys.Topics) && options.ContainsKey(MirrorKeys.OwnRetention);
        if (inherited is null && !areGiven && _problems.Count == 0)
        {
            _problems.Add(
                $"the options of mirror {name} are unknown, and they decide which topics return and which records this cluster "
                    + "keeps; add --topics, --own-retention with true or false, and the mirror's other options"
            );
        }

        var plan = await CompleteAsync(
                key => options.TryGetValue(key, out var value) ? value : inherited?.GetValueOrDefault(key),
                "If the clients have moved to the other cluster, stop the remaining producers. If that promotion was a mistake, "
                    + $"{DemotionAdvice} in the other cluster"
            )
            .ConfigureAwait(false);
        var staying = _remoteMirrored.Values.Where(topic => IsCopyOf(topic, _clusterId) && topic.Settings.IsReadOnly);
        return await CheckAclsAsync(plan, staying.Select(topic => topic.Name), IsAclOptionUnknown(options, inherited))
            .ConfigureAwait(false);
    }

    /// <summary>Creates the plan of a demotion, and changes nothing.</summary>
    /// <param name="selects">Returns whether a promoted topic is to be demoted.</param>
    /// <param name="options">The options that replace those of the mirror.</param>
    public async Task<FailbackPlan> PlanDemotionAsync(Predicate<string> selects, IReadOnlyDictionary<string, string?> options)
    {
        await ReadClustersAsync().ConfigureAwait(false);
        var topics = _localMirrored.Values.Where(topic => IsCopyOf(topic, source.ClusterId) && selects(topic.Name)).ToList();
        AddIncompletePromotions(topics);
        if (topics.Count == 0)
        {
            _problems.Add(
                $"this cluster has no selected topic of a mirror '{name}' from the cluster of --from. --brokers must name the "
                    + "cluster that was promoted, and --from its source"
            );
        }

        topics
            .FindAll(topic => topic.State is MirrorState.Promoted or MirrorState.Paused or MirrorState.Truncating)
            .ForEach(SelectForDemotion);
        _problems.AddRange(source.FindProblems(_clusterId, _pending.ConvertAll(each => each.Local.Name)));
        var inherited = _existing?.Keys ?? FindStoredOptions(topics);
        if (inherited is null && _problems.Count == 0)
        {
            _problems.Add(
                $"mirror {name} was deleted, and its options are unknown; create it again with a pattern that matches no topic, "
                    + "and with --allow-empty"
            );
        }

        var plan = await CompleteAsync(
                key => options.TryGetValue(key, out var value) ? value : inherited?.GetValueOrDefault(key),
                "Move its producers to the source first"
            )
            .ConfigureAwait(false);
        var following = _localMirrored.Values.Where(topic => IsCopyOf(topic, source.ClusterId) && topic.Settings.IsReadOnly);
        var staying = _topics
            .Values.Where(topic => topic is { IsInternal: false, Name: not StateTopics.RemoteLogMetadata })
            .Select(topic => topic.Name)
            .Except(following.Select(topic => topic.Name))
            .Except(plan.Pending.Select(topic => topic.Name));
        return await CheckAclsAsync(plan, staying, IsAclOptionUnknown(options, inherited)).ConfigureAwait(false);
    }

    // The commands store the key only as true. Another value, or a ledger without the key, remains from fencing the source's producers.
    private static bool IsAclOptionUnknown(IReadOnlyDictionary<string, string?> options, IReadOnlyDictionary<string, string?>? inherited) =>
        !options.ContainsKey(MirrorKeys.Acls)
        && (inherited is null || inherited.ContainsKey(MirrorKeys.Acls) || inherited.ContainsKey($"{MirrorKeys.CopiedAcls}.0"));

    private static Dictionary<string, string?>? FindStoredOptions(IEnumerable<MirrorTopic> topics) =>
        topics.MaxBy(topic => topic.Settings.PromotedMs)?.Settings.Options is { } options
            ? SettingList.Parse(options).ToDictionary(pair => pair.Key, string? (pair) => pair.Value)
            : null;

    private bool IsCopyOf(MirrorTopic topic, string clusterId) =>
        topic.Settings.Mirror == name && topic.Settings.SourceClusterId == clusterId;

    private async Task ReadClustersAsync()
    {
        _clusterId = (await local.Cluster.DescribeBrokersAsync(cancellationToken).ConfigureAwait(false)).Id;
        _existing = (await _local.ListAsync(cancellationToken).ConfigureAwait(false)).Find(mirror => mirror.Name == name);
        _topics = (await local.Topics.ListAsync(cancellationToken).ConfigureAwait(false)).ToDictionary(topic => topic.Name);
        _localMirrored = (await _local.FindTopicsAsync([.. _topics.Values], cancellationToken).ConfigureAwait(false)).ToDictionary(topic =>
            topic.Name
        );
        _remoteMirrored = (await _remote.FindTopicsAsync(source.Topics, cancellationToken).ConfigureAwait(false)).ToDictionary(topic =>
            topic.Name
        );
        if (_existing?.SourceClusterId is { } other && other != source.ClusterId)
        {
            _problems.Add($"this cluster already has a mirror '{name}' from another cluster, {other}");
        }
    }

    private void AddIncompletePromotions(List<MirrorTopic> topics) =>
        _problems.AddRange(
            topics
                .Where(topic => topic.State == MirrorState.Promoting)
                .Select(topic => $"the promotion of topic {topic.Name} is not complete; run 'barnabas mirror promote' again")
        );

    private void SelectForFailback(MirrorTopic promoted)
    {
        var own = _localMirrored.GetValueOrDefault(promoted.Name)?.Settings;
        var follows = own?.SourceTopicId == promoted.Info.Id && own.SourceClusterId == source.ClusterId;
        _hasBegun |= follows && own!.State != MirrorState.Promoted;
        if (
            !_topics.TryGetValue(promoted.Name, out var topic)
            || (follows && own!.State is not (MirrorState.Paused or MirrorState.Promoted))
        )
        {
            _others.Add(promoted.Name);
        }
        else if (
            follows
            && own!.State == MirrorState.Promoted
            && (own.Failbacks > promoted.Settings.Failbacks || topic.Id != promoted.Settings.SourceTopicId)
        )
        {
            // Each cluster has been promoted from the other. A topic with a new ID was copied again by its failback.
            _problems.Add(
                $"topic {topic.Name} has already returned to this cluster; to mirror it to the other one, swap --brokers and "
                    + $"--from. If its last promotion was a mistake, {DemotionAdvice}"
            );
        }
        else if (topic.Id != promoted.Settings.SourceTopicId)
        {
            _problems.Add($"the local topic {topic.Name} is not the one that was mirrored, because it was recreated; export and delete it");
        }
        else if (!follows && own is { State: not MirrorState.Promoted })
        {
            _problems.Add($"the local topic {topic.Name} belongs to the mirror '{own.Mirror}'");
        }
        else
        {
            _pending.Add((topic, promoted));
        }
    }

    private void SelectForDemotion(MirrorTopic topic)
    {
        _hasBegun |= topic.State is MirrorState.Paused or MirrorState.Truncating;
        var returned =
            _remoteMirrored.GetValueOrDefault(topic.Name) is { } found && found.Settings.SourceClusterId == _clusterId
                ? found.Settings
                : null;
        if (topic.State == MirrorState.Truncating)
        {
            _others.Add(topic.Name);
        }
        else if (returned is { IsReadOnly: true })
        {
            _problems.Add($"the source's topic {topic.Name} mirrors this cluster; to move the clients back, promote it there");
        }
        else if (returned?.Failbacks > topic.Settings.Failbacks || topic.Settings.Ends.Count == 0)
        {
            _problems.Add($"topic {topic.Name} has returned to the source by a failback; run 'barnabas mirror failback {name}' instead");
        }
        else if (source.Topics.FirstOrDefault(each => each.Id == topic.Settings.SourceTopicId) is not { } original)
        {
            _problems.Add($"the source has deleted or recreated topic {topic.Name}, so this may be the only copy; omit it with --topics");
        }
        else
        {
            // The markers of the promotion are part of the local tail.
            _pending.Add((topic.Info, topic with { Info = original, Settings = topic.Settings with { PromotedEnds = [] } }));
        }
    }

    private async Task<IReadOnlyDictionary<string, string?>?> FindRemoteOptionsAsync()
    {
        try
        {
            return (await _remote.ListAsync(cancellationToken).ConfigureAwait(false)).Find(mirror => mirror.Name == name)?.Keys;
        }
        catch (BarnabasException error) when (error.Error == ErrorCode.ClusterAuthorizationFailed)
        {
            // A mirror's principal needs no permission on the cluster.
            return null;
        }
    }

    private async Task<FailbackPlan> CompleteAsync(Func<string, string?> findOption, string adviceIfWritten)
    {
        var keys = MirrorKeys.OptionKeys.ToDictionary(key => key, findOption);
        List<string> names = [.. _pending.Select(each => each.Local.Name), .. _others];
        keys[MirrorKeys.Topics] = Cover(keys[MirrorKeys.Topics], names);
        var isIncluded = PatternList.Compile(keys[MirrorKeys.Topics] ?? "");
        var isExcluded = PatternList.Compile(keys[MirrorKeys.Exclude] ?? "");
        _problems.AddRange(
            names
                .Where(isExcluded.Invoke)
                .Select(topic => $"the mirror excludes topic {topic}; change {MirrorKeys.GetBrokerKey(name, MirrorKeys.Exclude)}")
        );
        await CheckSchedulesAsync().ConfigureAwait(false);

        var mirror = new MirrorDefinition(name, keys.Concat(Connection).ToDictionary());
        var pending = _problems.Count == 0 ? await MeasureAsync(mirror.HasOwnRetention).ConfigureAwait(false) : [];
        var writable = pending.FindAll(topic => _localMirrored.GetValueOrDefault(topic.Name) is not { Settings.IsReadOnly: true });
        if (await ProducerWatch.FindWrittenAsync(local, writable, IdleTime, cancellationToken).ConfigureAwait(false) is { } written)
        {
            _problems.Add($"topic {written} still receives records in this cluster, and would become read-only. {adviceIfWritten}");
        }

        // The patterns also select the topics that were created since the promotion.
        var isTaken = source
            .Topics.Select(topic => topic.Name)
            .Except(names)
            .Where(topic =>
                isIncluded(topic)
                && !isExcluded(topic)
                && _localMirrored.GetValueOrDefault(topic)?.Settings.Mirror != name
                && !(_remoteMirrored.GetValueOrDefault(topic) is { Settings.IsReadOnly: true } copy && IsCopyOf(copy, _clusterId))
            )
            .ToLookup(_topics.ContainsKey);
        _problems.AddRange(_problems.Count == 0 ? source.FindProblems(_clusterId, [.. isTaken[false]]) : []);
        return new FailbackPlan(source.ClusterId, mirror.Keys, pending, [.. _others, .. isTaken[false]], _hasBegun, _problems)
        {
            Skipped = [.. isTaken[true]],
        };
    }

    private async Task<FailbackPlan> CheckAclsAsync(FailbackPlan plan, IEnumerable<string> staying, bool isOptionUnknown)
    {
        // A running mirror deletes revoked copies itself, but the grants from before a topic became a mirror topic are not copies.
        if ((_existing is not null && _pending.Count == 0 && plan.Others.All(_topics.ContainsKey)) || _problems.Count > 0)
        {
            return plan;
        }

        var mirror = new MirrorDefinition(name, plan.Keys);
        var finder = new RevokedGrantFinder(local, remote, cancellationToken);
        if (!mirror.CopiesAcls)
        {
            var problem =
                $"mirror {name} may have copied ACLs earlier, so this cluster may have grants that the other one has revoked; "
                + "add --acls true to remove those and copy ACLs again, or --acls false to leave the ACLs unchanged";
            return isOptionUnknown && await finder.MayHaveGrantsAsync().ConfigureAwait(false) ? plan with { Problems = [problem] } : plan;
        }

        var (revoked, placeholders, problems) = await finder
            .FindAsync(
                [.. _pending.Select(each => each.Local.Name), .. plan.Others],
                [.. staying],
                PatternList.Compile(mirror.Find(MirrorKeys.Groups) ?? ".*")
            )
            .ConfigureAwait(false);
        return plan with { RevokedAcls = revoked, PlaceholderAcls = placeholders, Problems = problems };
    }

    private async Task CheckSchedulesAsync()
    {
        var ordinary = _pending.Where(each => each.Promoted.ScheduleTarget is null).Select(each => each.Local.Name).ToList();
        var targets =
            ordinary.Count == 0
                ? []
                : await local.Configs.GetTopicValuesAsync(ordinary, [ScheduleSettings.TargetKey], cancellationToken).ConfigureAwait(false);
        _problems.AddRange(
            targets
                .Where(target => target.Value.Length > 0)
                .Select(target =>
                    $"{target.Key.Topic} is a schedule topic only in this cluster, so its waiting records would never be released; in the "
                    + $"other cluster, run 'barnabas config set topic {target.Key.Topic} {ScheduleSettings.TargetKey}={target.Value}'"
                )
        );
    }

    private async Task<List<FailbackTopic>> MeasureAsync(bool hasOwnRetention)
    {
        var meter = new FailbackMeter(local, remote, hasOwnRetention, cancellationToken);
        var measured = new List<FailbackTopic>();
        var cleaned = await _local.GetCleanedOffsetsAsync(_pending.Select(each => each.Local), cancellationToken).ConfigureAwait(false);
        foreach (var (topic, promoted) in _pending)
        {
            measured.Add(await meter.MeasureAsync(topic, promoted, cleaned[topic.Id]).ConfigureAwait(false));
        }

        return measured;
    }

    // Returns a list of patterns that also matches these topics, or null if it is empty.
    private string? Cover(string? patterns, IEnumerable<string> topics)
    {
        var isCovered = PatternList.Compile(patterns ?? "");
        var added = topics.Where(topic => !isCovered(topic)).Select(topic => topic.Replace(".", @"\.", StringComparison.Ordinal));
        return string.Join(',', added.Prepend(patterns).OfType<string>()) is [_, ..] list ? list : null;
    }
}
