using System.Text;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Administering.Copying;
using Barnabas.Client.Consuming.Offsets;
using Barnabas.Connect.Copying.Records;
using Barnabas.Connect.Copying.State;
using Barnabas.Connect.Runtime;
using Barnabas.Protocol;

namespace Barnabas.Connect.Copying.Topics;

/// <summary>Compares the topics of both clusters with those of a session at an interval, and measures the lag. Owned by its task.</summary>
internal sealed class TopicDiscovery(
    MirrorPipeline pipeline,
    MirrorSession session,
    Admin source,
    Admin target,
    StateReader state,
    StoredIdentity? identity
)
{
    private const int MaxConcurrentTopics = 32,
        RelistMs = 1000;

    // The topics that come from the target, and the topic of the schema registry.
    private readonly HashSet<(string Name, Uuid Id)> _skipped = [];
    private readonly HashSet<string> _acceptedRequests = [];
    private readonly HashSet<string> _unmatchedPatterns = [];

    /// <summary>Runs until it is cancelled. It retries the failures of both clusters.</summary>
    /// <exception cref="ConnectException">The settings name the wrong clusters.</exception>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var retry = new RetryDelay(
            ConnectorKind.Mirror,
            pipeline.Limits,
            error => pipeline.Report(InstancePhase.Retrying, error),
            pipeline.Log
        );
        while (true)
        {
            try
            {
                await SyncAsync(cancellationToken);
                await Task.Delay(Math.Min(pipeline.Limits.MinBackoffMs, pipeline.Limits.DiscoveryIntervalMs), cancellationToken);
                await session.NeedsDiscovery.WaitAsync(
                    Math.Max(0, pipeline.Limits.DiscoveryIntervalMs - pipeline.Limits.MinBackoffMs),
                    cancellationToken
                );
            }
            catch (BarnabasException failure)
            {
                retry.Report(char.ToUpperInvariant(failure.Message[0]) + failure.Message[1..]);
                session.Post(session.Committer.MarkStatusOutdated);
                await retry.WaitAsync(cancellationToken);
            }
        }
    }

    // The topic of the source's registry can be copied under a prefix.
    private static bool IsInternal(TopicInfo topic) =>
        topic.IsInternal
        || topic.Name.StartsWith("__", StringComparison.Ordinal)
        || StateTopics.Find(topic.Name) is { Owner: not StateOwner.Registry };

    private async Task SyncAsync(CancellationToken cancellationToken)
    {
        var sourceView = await source.Calls.GetMetadataAsync([], source.Calls.Begin(cancellationToken)).At(ClusterCalls.Source);
        var targetView = await target.Calls.GetMetadataAsync([], target.Calls.Begin(cancellationToken)).At(ClusterCalls.Target);
        var clusters = new ClusterPair(sourceView.ClusterId ?? "", targetView.ClusterId ?? "", Math.Max(sourceView.Brokers.Count, 1));
        await CheckIdentityAsync(clusters, cancellationToken);
        var listing = await source.Topics.ListAsync(cancellationToken).At(ClusterCalls.Source);
        var sources = listing.Where(topic => !IsInternal(topic)).ToDictionary(topic => topic.Name);
        var targets = (await target.Topics.ListAsync(cancellationToken).At(ClusterCalls.Target)).ToDictionary(topic => topic.Name);
        var starter = new TopicStarter(pipeline, session, source, new TargetTopics(target, pipeline.Settings.ReplicationFactor), clusters);

        // This comes first, because a commit that writes to a deleted topic waits until that topic exists again.
        foreach (var topic in session.Topics.Values)
        {
            await starter.CheckTargetAsync(
                topic,
                sources.GetValueOrDefault(topic.Name),
                targets.GetValueOrDefault(topic.Target),
                cancellationToken
            );
        }

        await AddTopicsAsync(sources.Values, listing, clusters, cancellationToken);
        await AcceptSkipsAsync(starter, sources, cancellationToken);
        try
        {
            await Parallel.ForEachAsync(
                session.Topics.Values,
                new ParallelOptions { MaxDegreeOfParallelism = MaxConcurrentTopics, CancellationToken = cancellationToken },
                async (topic, token) =>
                    await starter.SyncAsync(topic, sources.GetValueOrDefault(topic.Name), targets.GetValueOrDefault(topic.Target), token)
            );
        }
        finally
        {
            // The next round must see what this one has posted.
            await session.DrainAsync(cancellationToken);
        }

        await MeasureAsync(sources, cancellationToken);
    }

    private async Task CheckIdentityAsync(ClusterPair clusters, CancellationToken cancellationToken)
    {
        var name = pipeline.Settings.Name;
        var prefix = pipeline.Settings.Prefix;
        if (clusters.Source == clusters.Target)
        {
            throw new ConnectException(
                $"The source and the target both have the cluster ID {clusters.Source}. Correct "
                    + "source.bootstrap.servers or target.bootstrap.servers. Two clusters with one ID cannot be mirrored."
            );
        }

        if (identity is null)
        {
            var first = new StoredIdentity(clusters.Source, prefix);
            await session.CommitAsync(
                () => session.Committer.Set(MirrorRecords.IdentityKey, first, MirrorRecords.Default.StoredIdentity),
                cancellationToken
            );
            identity = first;
        }
        else if (identity.SourceCluster != clusters.Source)
        {
            throw new ConnectException(
                $"The mirror {name} copies from the cluster {identity.SourceCluster}, but the source has the ID "
                    + $"{clusters.Source}. Correct source.bootstrap.servers, or use another name for this source."
            );
        }
        else if (identity.Prefix != prefix)
        {
            throw new ConnectException(
                $"The mirror {name} has prefix={identity.Prefix}, but the file has prefix={prefix}. Restore the "
                    + "prefix, or use another name to copy every topic again."
            );
        }
    }

    private async Task AddTopicsAsync(
        IEnumerable<TopicInfo> sources,
        IReadOnlyList<TopicInfo> listing,
        ClusterPair clusters,
        CancellationToken cancellationToken
    )
    {
        var prefix = pipeline.Settings.Prefix;
        var added = sources
            .Where(topic =>
                session.Topics.GetValueOrDefault(topic.Name)?.Entry is null
                && !_skipped.Contains((topic.Name, topic.Id))
                && pipeline.Settings.Topics.IsMatch(topic.Name)
            )
            .ToList();
        if (added.Count > 0)
        {
            List<(CopiedTopic Topic, StoredTopic Entry)> entries = [];
            var lineages = await SourceLineage.ReadAsync(pipeline, source, listing, cancellationToken);
            foreach (var (info, lineage) in added.Select(topic => (topic, lineages.Find(topic))))
            {
                var isRegistry = prefix + info.Name == StateTopics.Schemas;
                if (isRegistry)
                {
                    pipeline.Log.Warning(
                        $"The mirror skips {info.Name}, because its records would overwrite the target's schemas. "
                            + "Copy them with 'barnabas schema import'."
                    );
                }

                if (isRegistry || lineage.Contains(clusters.Target))
                {
                    _skipped.Add((info.Name, info.Id));
                    continue;
                }

                var topic = new CopiedTopic(info.Name, prefix + info.Name);
                entries.Add(
                    (topic, new(topic.Target, $"{info.Id}", prefix == "" && lineage.Count == 0 ? [] : [.. lineage, clusters.Source]))
                );
            }

            await session.CommitAsync(
                () => entries.ForEach(each => session.Store(session.Topics[each.Topic.Name] = each.Topic, each.Entry)),
                cancellationToken
            );

            // A mirror in the opposite direction must be able to read the entries before it can see the new topics.
            await state.ReadAllAsync(target, cancellationToken).At(ClusterCalls.Target);
        }

        foreach (var pattern in pipeline.Settings.Topics.FindUnmatched(sources.Select(topic => topic.Name)).Where(_unmatchedPatterns.Add))
        {
            pipeline.Log.Warning($"No topic of the source matches {pattern} yet. A pattern is a regular expression for a whole name.");
        }
    }

    private async Task AcceptSkipsAsync(TopicStarter starter, Dictionary<string, TopicInfo> sources, CancellationToken cancellationToken)
    {
        foreach (var (key, value) in state.GetRequests().Where(request => !_acceptedRequests.Contains(request.Key)))
        {
            var name = Encoding.UTF8.GetString(value);
            var skip =
                session.Topics.GetValueOrDefault(name) is { Entry.Failure.CanSkip: true } topic
                && sources.TryGetValue(name, out var info)
                && topic.Entry.SourceId == $"{info.Id}"
                    ? await starter.PlanSkipAsync(topic, cancellationToken)
                    : () =>
                        pipeline.Log.Warning($"The request to skip records of {name} is ignored, because no loss has stopped that topic.");
            await session.CommitAsync(skip + (() => session.Committer.Remove(key)), cancellationToken);
            _acceptedRequests.Add(key);
        }
    }

    // A fetch reports nothing for an idle partition, so only this lookup shows that such a partition is up to date.
    private async Task MeasureAsync(Dictionary<string, TopicInfo> sources, CancellationToken cancellationToken)
    {
        var partitions = (
            from topic in session.Topics.Values
            where topic.Route is not null && sources.ContainsKey(topic.Name)
            from partition in topic.Partitions
            where sources[topic.Name].Partitions.ElementAtOrDefault(partition.Index)?.Leader is not null
            select (Name: new TopicPartition(topic.Name, partition.Index), Partition: partition)
        ).ToList();
        var timeMs = WallClock.NowMs;
        var lookup = source
            .Calls.FindOffsetsAsync(
                partitions.ToDictionary(each => each.Name, _ => OffsetLookup.Latest),
                source.Calls.Begin(cancellationToken),
                readsCommitted: true
            )
            .At(ClusterCalls.Source);

        // The lookup retries a topic that was deleted since the listing until it times out, and the other topics must not wait for that.
        while (await Task.WhenAny(lookup, Task.Delay(RelistMs, cancellationToken)) != lookup)
        {
            var listing = await source.Topics.ListAsync(cancellationToken).At(ClusterCalls.Source);
            if (partitions.Select(each => each.Name.Topic).Except(listing.Select(topic => topic.Name)).Any())
            {
                session.NeedsDiscovery.Set();
                return;
            }
        }

        var ends = await lookup;
        session.Post(() =>
        {
            var measured = partitions.Select(each => each.Partition).ToHashSet();
            foreach (var partition in session.Topics.Values.SelectMany(topic => topic.Partitions))
            {
                partition.IsOffline = partition.Run is not null && !measured.Contains(partition);
            }

            foreach (var (name, partition) in partitions.Where(each => each.Partition.Run is not null))
            {
                partition.ObserveEnd(ends[name].Offset, timeMs);
                if (partition.HasOutdatedTime)
                {
                    session.Committer.Add(partition);
                }
            }

            pipeline.Update(status => status with { Phase = MirrorPhase.Mirroring });
            session.Committer.MarkStatusOutdated();
        });
    }
}

/// <summary>The IDs of the two clusters, and the size of the source.</summary>
internal sealed record ClusterPair(string Source, string Target, int SourceBrokers);
