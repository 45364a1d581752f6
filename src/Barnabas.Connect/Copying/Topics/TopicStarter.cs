using System.Globalization;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Connect.Copying.Records;
using Barnabas.Connect.Copying.State;
using Barnabas.Connect.Runtime;

namespace Barnabas.Connect.Copying.Topics;

/// <summary>Decides for one topic whether it starts, resumes or stops, and posts that change to the session. Immutable.</summary>
internal sealed class TopicStarter(MirrorPipeline pipeline, MirrorSession session, Admin admin, TargetTopics targets, ClusterPair clusters)
{
    private const string CopyAgain = "delete the target topic to copy again";

    /// <summary>Ends the session if the target of a topic that it has written to was deleted.</summary>
    /// <exception cref="TargetTopicException">The target topic was deleted.</exception>
    public async Task CheckTargetAsync(CopiedTopic topic, TopicInfo? source, TopicInfo? target, CancellationToken cancellationToken)
    {
        if (topic.Route is null || IsCurrentTarget(topic, target))
        {
            return;
        }

        topic.IsReplaced = true;
        await GuardAsync(topic, async () =>
        {
            if (source is not null && await FindSourceAsync(topic, cancellationToken) is { } configured)
            {
                await targets.FindOrCreateAsync(topic.Target, configured, cancellationToken);
            }
        });
        throw new TargetTopicException(topic.Name, null);
    }

    /// <summary>Brings a topic in line with the listings of both clusters, in which it may be missing.</summary>
    public Task SyncAsync(CopiedTopic topic, TopicInfo? source, TopicInfo? target, CancellationToken cancellationToken) =>
        GuardAsync(topic, async () =>
        {
            var entry = topic.Entry!;
            var isCurrent = IsCurrentTarget(topic, target);
            if (source is null)
            {
                var isGone = target is null && topic.Route is null && await targets.FindAsync(topic.Target, cancellationToken) is null;
                session.Post(
                    isGone
                        ? () => Forget(topic)
                        : () =>
                            session.Stop(
                                topic,
                                "the source topic was deleted, or the principal may no longer describe it; the copy is kept"
                            )
                );
            }
            else if (isCurrent && entry.SourceId != $"{source.Id}")
            {
                session.Post(() => session.Stop(topic, $"the source topic was deleted and created again; {CopyAgain}"));
            }
            else if (isCurrent && entry.Failure is not null)
            {
                session.Post(() => topic.Problem = null);
            }
            else if (
                Environment.TickCount64 >= topic.RetryAtMs
                && (topic.Route is null || topic.Partitions.Length < source.Partitions.Count)
            )
            {
                await StartAsync(topic, cancellationToken);
            }
        });

    /// <summary>Returns the change that accepts the loss which has stopped a topic.</summary>
    public async Task<Action> PlanSkipAsync(CopiedTopic topic, CancellationToken cancellationToken)
    {
        var starts = await GetStartsAsync(topic.Name, topic.Partitions.Length, cancellationToken);
        return () =>
        {
            var skipped = topic.Partitions.Sum(partition => Math.Max(0, starts[partition.Index] - partition.Offset));
            foreach (var partition in topic.Partitions)
            {
                partition.Skip(starts[partition.Index]);
                session.Committer.Add(partition);
            }

            session.Store(topic, topic.Entry! with { Failure = null });
            pipeline.Log.Warning($"The topic {topic.Name} continues on request, and skips {skipped} deleted offsets.");
        };
    }

    private static bool IsCurrentTarget(CopiedTopic topic, TopicInfo? target) =>
        target is not null && topic.Entry?.TargetId == $"{target.Id}";

    /// <summary>Stops only this topic if a call for it fails.</summary>
    private async Task GuardAsync(CopiedTopic topic, Func<Task> work)
    {
        try
        {
            await work();
        }
        catch (BarnabasException failure) when (!failure.IsRetriable || topic.Route is null)
        {
            session.Post(() => session.Stop(topic, failure.Message, failure.IsRetriable ? 0 : pipeline.Limits.TopicRetryMs));
        }
        catch (BarnabasException)
        {
            // The topic continues with its known partitions, and the next round tries again.
        }
    }

    private async Task StartAsync(CopiedTopic topic, CancellationToken cancellationToken)
    {
        if (await FindSourceAsync(topic, cancellationToken) is not { } source)
        {
            return;
        }

        var entry = topic.Entry!;
        var count = source.Info.Partitions.Count;
        if (pipeline.Settings.Prefix is [.., '.' or '-' or '_'] prefix && topic.Name.AsSpan().Count(prefix) > 1)
        {
            session.Post(() =>
                session.Stop(
                    topic,
                    $"its name repeats the prefix {prefix}, so mirrors seem to copy each other's topics; "
                        + "allow every mirror to read the topics _mirror.* of its source, or exclude this topic"
                )
            );
            return;
        }

        var target = await targets.FindOrCreateAsync(topic.Target, source, cancellationToken);
        var promoted = new PromotedTarget(target);
        if (promoted.IsReadOnly)
        {
            session.Post(() => session.Stop(topic, "the target topic is read-only; promote it with 'barnabas mirror promote'"));
            return;
        }

        if (topic.Route is null && promoted.IsNewerThan(entry, clusters.Target))
        {
            await AdoptAsync(topic, source, target, promoted, cancellationToken);
            return;
        }

        var resumes = IsCurrentTarget(topic, target.Info);
        if (resumes ? entry.SourceId != $"{source.Info.Id}" || entry.Failure is not null : topic.Route is not null)
        {
            // A listing was outdated. The next round handles the topic.
            return;
        }

        var route = CreateRoute(source, target, resumes ? entry.FormerTargetIds : null);
        if (await FindObstacleAsync(entry, target, route, resumes, cancellationToken) is { } obstacle)
        {
            session.Post(() => session.Stop(topic, obstacle));
            return;
        }

        await targets.GrowAsync(target.Info, count, cancellationToken);
        var nowMs = WallClock.NowMs;
        var starts = await GetStartsAsync(topic.Name, count, cancellationToken);
        var ends = resumes ? await GetEndsAsync(topic.Name, count, cancellationToken) : [];
        var wasRunning = topic.Route is not null;
        session.Post(() =>
        {
            if (!resumes)
            {
                session.RemovePartitions(topic);
                session.Store(
                    topic,
                    new StoredTopic(entry.Target, $"{source.Info.Id}", entry.Lineage)
                    {
                        TargetId = $"{target.Info.Id}",
                        TargetCluster = clusters.Target,
                        Promotion = promoted.Promotion,
                    }
                );
            }
            else if (topic.Entry!.TargetCluster is null)
            {
                session.Store(topic, topic.Entry with { TargetCluster = clusters.Target });
            }

            // Records of a new partition that the source has already deleted are missing, like those of any other partition.
            session.AddPartitions(
                topic,
                starts.Skip(topic.Partitions.Length).Select(start => new StoredPosition(resumes ? 0 : start, -1, nowMs))
            );
            if (wasRunning || !resumes || IsWithinLog(topic, starts, ends))
            {
                session.Start(topic, route, source.Info.Id, clusters.SourceBrokers);
            }
        });
    }

    /// <summary>Stores the positions after the copies of a promoted topic. The next round resumes the topic.</summary>
    private async Task AdoptAsync(
        CopiedTopic topic,
        ConfiguredTopic source,
        ConfiguredTopic target,
        PromotedTarget promoted,
        CancellationToken cancellationToken
    )
    {
        var entry = promoted.Adopt(topic.Entry!, clusters.Target);
        var copies = await targets.FindLastCopiesAsync(target.Info, CreateRoute(source, target, entry.FormerTargetIds), cancellationToken);
        var starts = await GetStartsAsync(topic.Name, source.Info.Partitions.Count, cancellationToken);
        var positions = starts
            .Select(
                (start, index) =>
                {
                    var (range, lastOrigin) = index < copies.Count ? copies[index] : (default, -1);
                    return promoted.Realign(topic.Partitions.ElementAtOrDefault(index)?.Initial, range, lastOrigin, start);
                }
            )
            .ToList();
        session.Post(() =>
        {
            session.RemovePartitions(topic);
            session.AddPartitions(topic, positions);
            session.Store(topic, entry);
            session.NeedsDiscovery.Set();
            pipeline.Log.Information($"The target topic {topic.Target} was promoted. The mirror continues after its last copies.");
        });
    }

    private TopicRoute CreateRoute(ConfiguredTopic source, ConfiguredTopic target, IReadOnlyList<string>? formerTargetIds) =>
        new(
            OriginHeader.Encode(clusters.Source),
            OriginHeader.Encode(clusters.Target),
            OriginHeader.Encode($"{source.Info.Id}"),
            OriginHeader.Encode($"{target.Info.Id}"),
            source.IsCompacted ? long.Parse(source.Find("delete.retention.ms") ?? "86400000", CultureInfo.InvariantCulture) : null
        )
        {
            FormerTargetIds = [.. (formerTargetIds ?? []).Select(OriginHeader.Encode)],
            OmitsKeyless = source.IsCompacted && target.IsCompacted,
        };

    private async Task<string?> FindObstacleAsync(
        StoredTopic entry,
        ConfiguredTopic target,
        TopicRoute route,
        bool resumes,
        CancellationToken cancellationToken
    )
    {
        if (target.Find("message.timestamp.type") == "LogAppendTime")
        {
            return "the target topic would replace the timestamps; set its message.timestamp.type to CreateTime";
        }

        // A commit can reach a replaced topic before the mirror notices the replacement, and its records then name the former ID.
        byte[][] ids = entry.TargetId is { } former ? [route.TargetId, OriginHeader.Encode(former)] : [route.TargetId];
        return !resumes && await targets.HasCopiesAsync(target.Info, ids, route.SourceCluster, cancellationToken)
            ? "the target topic already has copies from this source, which this mirror would repeat; run the mirror under its former name, "
                + $"or {CopyAgain}"
            : null;
    }

    /// <summary>Fails the topic if a position is outside the source's log. Call it on the session's loop.</summary>
    private bool IsWithinLog(CopiedTopic topic, long[] starts, long[] ends)
    {
        foreach (var partition in topic.Partitions.Take(starts.Length))
        {
            var index = partition.Index;
            var offset = partition.Offset;
            if (offset < starts[index])
            {
                session.Fail(
                    topic,
                    $"the source deleted offsets {offset} to {starts[index] - 1} of partition {index} before they were copied",
                    canSkip: true
                );
                return false;
            }

            // Neither sign suffices alone: a starting leader can report an old end, or briefly reject a valid offset.
            if (offset > ends[index] && partition.IsOutOfRange)
            {
                session.Fail(
                    topic,
                    $"partition {index} of the source ends at offset {ends[index]}, but was copied up to offset {offset}",
                    canSkip: false
                );
                return false;
            }
        }

        return true;
    }

    private void Forget(CopiedTopic topic)
    {
        session.RemovePartitions(topic);
        session.Store(topic, null);
        session.Topics.TryRemove(topic.Name, out _);
        pipeline.ForgetTopic(topic.Name);
    }

    private Task<ConfiguredTopic?> FindSourceAsync(CopiedTopic topic, CancellationToken cancellationToken) =>
        TopicLookup.FindAsync(admin, topic.Name, cancellationToken).At(ClusterCalls.Source);

    private Task<long[]> GetStartsAsync(string topic, int count, CancellationToken cancellationToken) =>
        ListAsync(topic, count, partitions => admin.Topics.GetBeginningOffsetsAsync(partitions, cancellationToken));

    private Task<long[]> GetEndsAsync(string topic, int count, CancellationToken cancellationToken) =>
        ListAsync(topic, count, partitions => admin.Topics.GetEndOffsetsAsync(partitions, cancellationToken));

    private static async Task<long[]> ListAsync(
        string topic,
        int count,
        Func<TopicPartition[], Task<IReadOnlyDictionary<TopicPartition, long>>> list
    )
    {
        TopicPartition[] partitions = [.. Enumerable.Range(0, count).Select(index => new TopicPartition(topic, index))];
        var offsets = await list(partitions).At(ClusterCalls.Source);
        return Array.ConvertAll(partitions, partition => offsets[partition]);
    }
}
