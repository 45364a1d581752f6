using System.Globalization;
using Barnabas.Base;
using Barnabas.Cluster.Controller.Partitions;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;
using Barnabas.Protocol.Mirroring;
using static Barnabas.Protocol.Mirroring.MirrorTopicSettings;
using LogEnd = Barnabas.Messages.BrokerHeartbeatRequest.LogEnd;

namespace Barnabas.Cluster.Controller.Policies;

/// <summary>
/// The controller's rules for the keys of mirrors and mirror topics. They also make a delayed or repeated request of a command or of a
/// former synchronizer harmless. Stateless.
/// </summary>
internal sealed class MirrorTopicPolicy : TopicPolicy
{
    /// <summary>Every promoted topic stores the options, so a long list of names is left out.</summary>
    private const int MaxOptionsLength = 2_000;

    /// <summary>Validates a change to a resource's settings, and removes the keys that do not belong to a topic's new state.</summary>
    public override ApiError Apply(SettingsChange change)
    {
        var (controller, request, resource, before, after) = change;
        var problem =
            resource.Kind == ConfigKind.Topic ? ApplyToTopic(request.Current, controller.NowWallMs, resource.Name, before, after)
            : resource == ConfigResource.ClusterDefault ? CheckMirrors(request.Current, controller.Settings.ClusterId, before, after)
            : null;
        return problem is null ? ApiError.None : new ApiError(ErrorCode.InvalidConfig, problem);
    }

    /// <inheritdoc/>
    public override void AddRecords(SettingsChange change, Decision<MetadataRecord> decision)
    {
        var (controller, request, resource, before, after) = change;
        if ((before.Find(SourceKey) ?? after.GetValueOrDefault(SourceKey)) is not null)
        {
            ProducerIdBlocks.EnterClusterRange(request.Current, controller.Settings.ClusterId, decision);
        }

        if (resource.Kind == ConfigKind.Topic && !after.ContainsKey(StateKey) && Read(before.Find) is { } detached)
        {
            foreach (var record in DetachedTopics.Store(controller.Image.Topics.Find(resource.Name)!.Id, detached.PromotedEnds))
            {
                decision.Add(record);
            }
        }

        // With new leader epochs, no follower fetches a batch after the promoted end without knowing that offset, and no offset is written
        // twice in one epoch after a truncation.
        var state = ParseState(after.GetValueOrDefault(StateKey));
        var needsNewEpochs = state is MirrorState.Promoted or MirrorState.Truncating && state != ParseState(before.Find(StateKey));
        if (needsNewEpochs && resource.Kind == ConfigKind.Topic && controller.Image.Topics.Find(resource.Name) is { } topic)
        {
            new LeaderElection(controller.Image, controller.Settings).BumpEpochs(topic, decision);
        }
    }

    /// <summary>
    /// A replica that was down during a promotion can have mirrored more records, which must not extend the stored ends. It continues the
    /// last leader's log only if that ends with the mirrored records. Local records differ, because they begin with a new epoch.
    /// </summary>
    public override bool MayElectLonger(MetadataImage image, string topic, LogEnd last, LogEnd longer)
    {
        var (settings, index) = (image.Configs.FindMirrorTopic(topic), last.PartitionIndex);
        return settings is not { State: MirrorState.Promoting or MirrorState.Promoted }
            || last.EndOffset != settings.GetEnd(index)
            || longer.EndOffset == last.EndOffset
            || last.HasHole
            || (settings.GetPromotedEnd(index) is >= 0 and var end && longer.LastEpochs.Exists(epoch => epoch.StartOffset >= end));
    }

    /// <summary>Tools that predate the mirror keys must not remove them, and cannot repeat their secrets.</summary>
    public override bool ManagesKey(string key) => IsMirrorKey(key) || key.StartsWith(DetachedTopics.Prefix, StringComparison.Ordinal);

    /// <inheritdoc/>
    public override ApiError CheckGrowthByClient(MetadataImage image, string topic) =>
        image.Configs.FindMirrorTopic(topic) is { IsReadOnly: true }
            ? new ApiError(
                ErrorCode.PolicyViolation,
                $"The mirror topic '{topic}' has the partitions of its source. Add partitions in the source, or promote the topic."
            )
            : ApiError.None;

    /// <summary>Rejects new partitions while a topic's stored offsets must cover all partitions.</summary>
    public override ApiError CheckGrowth(MetadataImage image, string topic) =>
        image.Configs.FindMirrorTopic(topic) is { State: MirrorState.Promoting or MirrorState.Truncating } settings
            ? new ApiError(
                ErrorCode.PolicyViolation,
                $"The mirror topic '{topic}' is {FormatState(settings.State)}. Add partitions when that has finished."
            )
            : ApiError.None;

    private static string? CheckMirrors(
        MetadataImage image,
        string clusterId,
        PersistentMap<string, string> before,
        Dictionary<string, string> after
    )
    {
        foreach (var (key, value) in after)
        {
            if (MirrorKeys.ParseBrokerKey(key) is (var mirror, MirrorKeys.ClusterId) && value.Trim() == clusterId)
            {
                return $"The source of the mirror '{mirror}' is this cluster ({clusterId}). Use the address of another cluster.";
            }
        }

        foreach (var (key, _) in before.Entries)
        {
            if (
                !after.ContainsKey(key)
                && MirrorKeys.ParseBrokerKey(key) is (var mirror, MirrorKeys.BootstrapServers)
                && image.Configs.GetMirrorTopics().FirstOrDefault(found => found.Settings.Mirror == mirror && found.Settings.IsReadOnly)
                    is { Topic: { } topic }
            )
            {
                return $"The mirror '{mirror}' still has the topic '{topic}'. Promote or delete its topics first.";
            }
        }

        return null;
    }

    private static string? ApplyToTopic(
        MetadataImage image,
        long nowMs,
        string topic,
        PersistentMap<string, string> before,
        Dictionary<string, string> after
    )
    {
        var old = Read(before.Find);
        var next = Read(after.GetValueOrDefault);
        if (old is not null && !Array.TrueForAll([NameKey, SourceKey, StateKey], after.ContainsKey))
        {
            return Detach(image, topic, old, after);
        }

        if (next is null)
        {
            return after.Keys.Any(IsMirrorKey)
                ? $"A mirror topic needs {NameKey}, {StateKey}, and {SourceKey} as CLUSTER_ID/TOPIC_ID."
                : null;
        }

        var existing = image.Topics.Find(topic);
        var isJoining = next.IsReadOnly && old is not { IsReadOnly: true };
        var problem = existing is null
            ? (next.State == MirrorState.Mirroring ? null : "A new mirror topic must have the state mirroring.")
            : CheckTransition(topic, old?.State, next.State);
        problem ??=
            isJoining ? CheckCanJoin(image, topic, next.Mirror)
            : (old!.Mirror, old.SourceClusterId, old.SourceTopicId) != (next.Mirror, next.SourceClusterId, next.SourceTopicId)
                ? $"The mirror and the source of '{topic}' cannot be changed. Promote or resync the topic instead."
            : null;
        if (problem is not null)
        {
            return problem;
        }

        foreach (var key in after.Keys.Where(key => !IsKept(GetBaseKey(key), old?.State, next.State)).ToList())
        {
            after.Remove(key);
        }

        if (!next.IsReadOnly && old is { IsReadOnly: true })
        {
            RecordPromotion(image, nowMs, next.Mirror, after);
        }

        // A log forgets its producers at the promoted end, which must not happen while the source's transactions continue.
        var stored = Read(after.GetValueOrDefault)!;
        Check.That(!stored.IsReadOnly || stored.PromotedEnds.Count == 0);
        return existing is null ? null : CheckOffsets(topic, existing.Partitions.Length, old, stored);
    }

    private static bool IsMirrorKey(string key) => key.StartsWith(MirrorKeys.Prefix, StringComparison.Ordinal);

    private static string? FindMirrorKey(MetadataImage image, string mirror, string key) =>
        image.Configs.Find(ConfigResource.ClusterDefault, MirrorKeys.GetBrokerKey(mirror, key));

    private static string? Detach(MetadataImage image, string topic, MirrorTopicSettings old, Dictionary<string, string> after)
    {
        if (old.IsReadOnly)
        {
            return $"The mirror keys of '{topic}' cannot be removed. To make the topic writable, promote it.";
        }

        if (FindMirrorKey(image, old.Mirror, MirrorKeys.BootstrapServers) is not null)
        {
            return $"The mirror keys of '{topic}' cannot be removed while the mirror '{old.Mirror}' exists. "
                + $"Run 'barnabas mirror delete {old.Mirror} --detach'.";
        }

        after.Keys.Where(IsMirrorKey).ToList().ForEach(key => after.Remove(key));
        return null;
    }

    // The principal of a failback may read a topic's keys, but usually not the cluster's. An older controller rejects these keys, so the
    // synchronizer cannot set them.
    private static void RecordPromotion(MetadataImage image, long nowMs, string mirror, Dictionary<string, string> after)
    {
        after[PromotedMsKey] = Math.Max(0, nowMs).ToString(CultureInfo.InvariantCulture);
        var options = SettingList.Format(
            from key in MirrorKeys.OptionKeys
            let value = FindMirrorKey(image, mirror, key)
            where value is not null
            select KeyValuePair.Create(key, value.Trim())
        );
        if (options.Length <= MaxOptionsLength)
        {
            after[OptionsKey] = options;
        }
    }

    private static string? CheckTransition(string topic, MirrorState? from, MirrorState to) =>
        (from, to) switch
        {
            _ when from == to => null,
            (null or MirrorState.Promoted, MirrorState.Paused) => null,
            (
                MirrorState.Mirroring
                    or MirrorState.Paused
                    or MirrorState.Failed,
                MirrorState.Mirroring
                    or MirrorState.Paused
                    or MirrorState.Failed
                    or MirrorState.Promoting
            ) => null,
            (MirrorState.Paused, MirrorState.Truncating) => null,
            (MirrorState.Truncating, MirrorState.Mirroring or MirrorState.Failed) => null,
            (MirrorState.Promoting, MirrorState.Promoted) => null,
            _ => $"The topic '{topic}' is {(from is { } state ? FormatState(state) : "not a mirror topic")}, "
                + $"so its state cannot become {FormatState(to)}.",
        };

    private static string? CheckCanJoin(MetadataImage image, string topic, string mirror) =>
        TopicRoles.FindConflict(image, topic, TopicRole.Mirror) is { } conflict
            ? $"The topic '{topic}' cannot be a mirror topic, because it is {conflict}."
        : FindMirrorKey(image, mirror, MirrorKeys.BootstrapServers) is null ? $"The mirror '{mirror}' does not exist. Create it first."
        : null;

    private static bool IsKept(string key, MirrorState? from, MirrorState to) =>
        key switch
        {
            ReasonKey => to is MirrorState.Failed or MirrorState.Promoting or MirrorState.Promoted,
            ForcedKey => to is MirrorState.Promoting or MirrorState.Promoted,

            // The leaders may fetch until they see the state promoting, so an end from the same request would be too low. An interrupted
            // demotion needs the ends of the promotion.
            EndsKey => to is MirrorState.Truncating or MirrorState.Promoted
                || (from, to)
                    is
                        (MirrorState.Promoting, MirrorState.Promoting)
                        or
                        (MirrorState.Promoted or MirrorState.Paused, MirrorState.Paused),
            PromotedEndsKey or PromotedMsKey or OptionsKey => to is MirrorState.Promoted,
            CaughtUpKey => to is not MirrorState.Promoted,
            _ => true,
        };

    private static string? CheckOffsets(string topic, int partitions, MirrorTopicSettings? old, MirrorTopicSettings next)
    {
        if (next.State == MirrorState.Paused)
        {
            return null;
        }

        var hasEnds =
            old is { Ends.Count: > 0, State: not MirrorState.Paused }
            && next.State is MirrorState.Truncating or MirrorState.Promoting or MirrorState.Promoted;
        if (hasEnds && (!next.Ends.SequenceEqual(old!.Ends) || (!old.IsReadOnly && !next.PromotedEnds.SequenceEqual(old.PromotedEnds))))
        {
            return $"The stored end offsets of '{topic}' cannot be changed.";
        }

        if (!hasEnds && (next.State == MirrorState.Truncating || next.Ends.Count > 0) && next.Ends.Count != partitions)
        {
            return $"{EndsKey} must be a comma-separated list with one offset for each of the {partitions} partitions of '{topic}'.";
        }

        return
            next.State == MirrorState.Promoted
            && old!.IsReadOnly
            && !(
                hasEnds && next.PromotedEnds.Count == partitions && next.PromotedEnds.Zip(next.Ends).All(pair => pair.First >= pair.Second)
            )
            ? $"The promotion of '{topic}' has not finished. The brokers set the state promoted when it has."
            : null;
    }
}
