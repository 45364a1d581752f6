using System.Collections.Concurrent;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Administering.Copying;
using Barnabas.Connect.Copying.Records;
using Barnabas.Connect.Copying.State;
using Barnabas.Connect.Copying.Topics;
using Barnabas.Connect.Runtime;

namespace Barnabas.Connect.Copying.Groups;

/// <summary>Commits the translated offsets of the source's groups on the target at an interval. Owned by its task.</summary>
/// <param name="pipeline">The instance.</param>
/// <param name="session">The session whose topics are translated.</param>
/// <param name="source">A client of the source.</param>
/// <param name="target">A client of the target.</param>
/// <param name="written">The offsets that the mirror committed last, by group and target partition.</param>
internal sealed class GroupSync(
    MirrorPipeline pipeline,
    MirrorSession session,
    Admin source,
    Admin target,
    Dictionary<string, Dictionary<string, long>> written
)
{
    private const int MaxConcurrentGroups = 32,
        MaxConcurrentTopics = 4;

    private readonly ConcurrentDictionary<string, Dictionary<string, long>> _written = new(written);

    // The results of the last round. A result below the end of the log never changes, so an idle group needs no further search.
    private ConcurrentDictionary<(CopiedPartition Partition, long Origin), (long Offset, bool IsFinal)> _translated = new();
    private volatile string? _error;

    /// <summary>Runs until it is cancelled. A failure appears in the status, and the next round tries again.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (!pipeline.Settings.Groups.IsEmpty)
        {
            await Task.Delay(pipeline.Limits.GroupIntervalMs, cancellationToken);
            if (pipeline.Status.Phase != MirrorPhase.Mirroring)
            {
                continue;
            }

            var startedMs = WallClock.NowMs;
            _error = null;
            await GuardAsync("the groups", () => SyncAsync(cancellationToken));
            if (_error is not null && _error != pipeline.Status.GroupsError)
            {
                pipeline.Log.Warning($"Group offsets are not translated: {_error}. The mirror retries until it succeeds.");
            }

            pipeline.Update(status =>
                status with
                {
                    GroupsError = _error,
                    GroupsSyncedMs = _error is null ? startedMs : status.GroupsSyncedMs,
                }
            );
            session.Post(session.Committer.MarkStatusOutdated);
        }
    }

    private async Task SyncAsync(CancellationToken cancellationToken)
    {
        var groups = (await source.Groups.ListAsync(cancellationToken).At(ClusterCalls.Source))
            .Where(group => group.Kind != GroupKind.Share && pipeline.Settings.Groups.IsMatch(group.Id))
            .Select(group => group.Id)
            .ToHashSet();
        foreach (var gone in _written.Keys.Where(group => !groups.Contains(group)))
        {
            Remember(gone, null);
        }

        // A group with members on the target has moved there. The coordinator also rejects a commit for it.
        groups.ExceptWith(
            (await target.Groups.ListAsync(cancellationToken).At(ClusterCalls.Target))
                .Where(group => group.State is not (GroupState.Empty or GroupState.Dead) || group.Kind == GroupKind.Share)
                .Select(group => group.Id)
        );
        var offsets = new ConcurrentBag<SourceOffset>();
        await ForEachAsync(
            groups,
            MaxConcurrentGroups,
            group => $"group {group}",
            async group =>
            {
                foreach (var (name, offset) in await source.Groups.GetOffsetsAsync(group, cancellationToken).At(ClusterCalls.Source))
                {
                    if (session.Topics.GetValueOrDefault(name.Topic)?.Partitions.ElementAtOrDefault(name.Partition) is { } partition)
                    {
                        offsets.Add(new SourceOffset(group, partition, offset));
                    }
                }
            },
            cancellationToken
        );

        var previous = _translated;
        _translated = new();
        await ForEachAsync(
            offsets.GroupBy(each => each.Partition.Topic),
            MaxConcurrentTopics,
            topic => $"topic {topic.Key.Name}",
            topic => TranslateAsync(topic.Key, topic, previous, cancellationToken),
            cancellationToken
        );
        await ForEachAsync(
            offsets.Where(each => _translated.ContainsKey((each.Partition, each.Offset.Offset))).GroupBy(each => each.Group),
            MaxConcurrentGroups,
            group => $"group {group.Key}",
            group => CommitAsync(group.Key, group, cancellationToken),
            cancellationToken
        );
    }

    private async Task TranslateAsync(
        CopiedTopic topic,
        IEnumerable<SourceOffset> offsets,
        ConcurrentDictionary<(CopiedPartition, long), (long Offset, bool IsFinal)> previous,
        CancellationToken cancellationToken
    )
    {
        // The offsets of a stopped topic may refer to other records than those that were copied.
        var route = topic.Route;
        var partitions = topic.Partitions;
        if (
            route is null
            || await target.Topics.DescribeAsync(topic.Target, cancellationToken).At(ClusterCalls.Target) is not { } info
            || $"{info.Id}" != topic.Entry?.TargetId
            || info.Partitions.Count < partitions.Length
        )
        {
            return;
        }

        using var log = new TargetLog(target, info);
        var translator = new OffsetTranslator(log, route);
        var ranges = await log.GetRangesAsync(cancellationToken).At(ClusterCalls.Target);
        foreach (var partition in partitions)
        {
            if (!await translator.VerifyAsync(partition.Written, ranges[partition.Index], cancellationToken).At(ClusterCalls.Target))
            {
                topic.HasOtherWriters = true;
                return;
            }
        }

        topic.HasOtherWriters = false;
        foreach (var key in offsets.Select(each => (each.Partition, Origin: each.Offset.Offset)).Distinct())
        {
            var range = ranges[key.Partition.Index];
            var offset =
                previous.TryGetValue(key, out var known) && known.IsFinal && known.Offset < range.End
                    ? known.Offset
                    : await translator.TranslateAsync(key.Partition.Written, range, key.Origin, cancellationToken).At(ClusterCalls.Target);
            _translated[key] = (offset, offset < range.End);
        }
    }

    private async Task CommitAsync(string group, IEnumerable<SourceOffset> offsets, CancellationToken cancellationToken)
    {
        var current = await target.Groups.GetOffsetsAsync(group, cancellationToken).At(ClusterCalls.Target);
        var last = new Dictionary<string, long>(_written.GetValueOrDefault(group) ?? []);
        Dictionary<TopicPartition, GroupOffset> changes = [];
        foreach (var (_, partition, origin) in offsets)
        {
            var name = new TopicPartition(partition.Topic.Target, partition.Index);
            var offset = _translated[(partition, origin.Offset)].Offset;
            var wanted = new GroupOffset(offset, origin.Metadata);

            // An offset that the mirror did not write is the progress of a consumer on the target, and is never lowered.
            if (
                !current.TryGetValue(name, out var found)
                || offset > found.Offset
                || (found != wanted && found.Offset == last.GetValueOrDefault($"{name}", -1))
            )
            {
                changes[name] = wanted;
                last[$"{name}"] = offset;
            }
        }

        if (changes.Count > 0)
        {
            await target.Groups.SetOffsetsAsync(group, changes, cancellationToken).At(ClusterCalls.Target);
            Remember(group, last);
        }
    }

    private void Remember(string group, Dictionary<string, long>? offsets)
    {
        if (offsets is null)
        {
            _written.TryRemove(group, out _);
        }
        else
        {
            _written[group] = offsets;
        }

        session.Post(() => session.Committer.Set(MirrorRecords.GroupPrefix + group, offsets, MirrorRecords.Default.GroupOffsets));
    }

    private Task ForEachAsync<T>(
        IEnumerable<T> items,
        int concurrency,
        Func<T, string> describe,
        Func<T, Task> work,
        CancellationToken cancellationToken
    ) =>
        Parallel.ForEachAsync(
            items,
            new ParallelOptions { MaxDegreeOfParallelism = concurrency, CancellationToken = cancellationToken },
            async (item, _) => await GuardAsync(describe(item), () => work(item))
        );

    // A failure of one group or topic does not hold back the others.
    private async Task GuardAsync(string subject, Func<Task> work)
    {
        try
        {
            await work();
        }
        catch (BarnabasException failure)
        {
            _error ??= $"{subject}: {failure.Message}";
        }
    }

    private sealed record SourceOffset(string Group, CopiedPartition Partition, GroupOffset Offset);
}
