using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Barnabas.Client.Administering.Copying;
using Barnabas.Connect.Copying.State;
using Barnabas.Connect.Runtime;

namespace Barnabas.Connect.Copying.Records;

/// <summary>Decides when to commit, and commits the records with the positions that describe them. Owned by the session's loop.</summary>
internal sealed class MirrorCommitter(
    MirrorPipeline pipeline,
    TransactionWriter writer,
    RecordCopier copier,
    IEnumerable<CopiedTopic> topics
)
{
    // A commit pauses the copying, so a mirror with a backlog commits less often.
    private const int BacklogIntervalMs = 250;

    private readonly HashSet<CopiedPartition> _changed = [];
    private readonly Dictionary<string, byte[]?> _entries = [];
    private readonly List<TaskCompletionSource> _waiting = [];
    private readonly CommitPacer _pacer = new();
    private long _statusMs = long.MinValue / 2;
    private bool _isStatusOutdated = true;

    /// <summary>Whether records or state wait for a commit.</summary>
    public bool HasWork => _changed.Count + _entries.Count + _waiting.Count > 0;

    /// <summary>Returns the time until the next commit is due, which is 0 or less if it is due now.</summary>
    public long GetDelayMs(bool hasBacklog)
    {
        var limits = pipeline.Limits;
        var intervalMs = pipeline.Settings.CommitIntervalMs;
        var dueMs =
            copier.HasRecords || _entries.Count + _waiting.Count > 0
                ? _pacer.StartedMs + (hasBacklog ? Math.Max(intervalMs, BacklogIntervalMs) : intervalMs)
                : _statusMs + (HasWork || _isStatusOutdated ? limits.IdleIntervalMs : limits.StatusIntervalMs);
        return (hasBacklog ? Math.Max(dueMs, _pacer.PauseEndsMs) : dueMs) - Environment.TickCount64;
    }

    /// <summary>Includes the position of a partition in the next commit.</summary>
    public void Add(CopiedPartition partition) => _changed.Add(partition);

    /// <summary>Includes an entry in the next commit. Null removes the entry.</summary>
    public void Set<T>(string key, T? value, JsonTypeInfo<T> type)
        where T : class => _entries[key] = value is null ? null : JsonSerializer.SerializeToUtf8Bytes(value, type);

    public void Remove(string key) => _entries[key] = null;

    /// <summary>Removes the position of a partition with the next commit, unless a new partition replaces it.</summary>
    public void Remove(CopiedPartition partition)
    {
        _changed.Remove(partition);
        Remove(MirrorRecords.GetPositionKey(partition.Topic.Name, partition.Index));
    }

    /// <summary>Completes a task after the next commit, which includes a new status.</summary>
    public void Notify(TaskCompletionSource committed)
    {
        _waiting.Add(committed);
        _statusMs = long.MinValue / 2;
    }

    public void MarkStatusOutdated() => _isStatusOutdated = true;

    /// <exception cref="TargetTopicException">A target topic was replaced, or has lost records.</exception>
    public async Task CommitAsync()
    {
        _pacer.Start(Environment.TickCount64);
        foreach (var (key, value) in _entries)
        {
            writer.SetState(key, value);
        }

        foreach (var partition in _changed)
        {
            writer.SetState(
                MirrorRecords.GetPositionKey(partition.Topic.Name, partition.Index),
                JsonSerializer.SerializeToUtf8Bytes(partition.CreateEntry(), MirrorRecords.Default.StoredPosition)
            );
        }

        var totals = copier.TakeTotals() with { Commits = 1 };
        var measured = _pacer.StartedMs - _statusMs >= pipeline.Limits.IdleIntervalMs ? Measure() : null;
        if (measured is not null)
        {
            writer.SetState(
                StateTopic.StatusKey,
                JsonSerializer.SerializeToUtf8Bytes(Advance(pipeline.Status), MirrorRecords.Default.CopyStatus)
            );
        }

        await writer.FlushAsync();
        foreach (var partition in _changed)
        {
            ThrowIfTargetChanged(partition);
        }

        await writer.CommitAsync();
        _pacer.End(Environment.TickCount64);
        foreach (var partition in _changed)
        {
            partition.OnCommitted();
        }

        pipeline.Update(Advance);
        (_statusMs, _isStatusOutdated) = measured is null ? (_statusMs, true) : (_pacer.StartedMs, false);
        _waiting.ForEach(committed => committed.TrySetResult());
        _waiting.Clear();
        _entries.Clear();
        _changed.Clear();

        CopyStatus Advance(CopyStatus status) =>
            status with
            {
                Totals = status.Totals.Add(totals),
                Topics = measured?.Topics ?? status.Topics,
                MeasuredMs = measured?.TimeMs ?? status.MeasuredMs,
            };
    }

    private static void ThrowIfTargetChanged(CopiedPartition partition)
    {
        var topic = partition.Topic;
        if (topic.IsReplaced || partition.HasTargetShrunk)
        {
            throw new TargetTopicException(
                topic.Name,
                topic.IsReplaced
                    ? null
                    : new Rejection($"partition {partition.Index} of the target topic has lost copied records", RetryAtMs: null)
            );
        }
    }

    private Measurement Measure()
    {
        var hasSource = pipeline.Status.Phase == MirrorPhase.Mirroring;
        var nowMs = WallClock.NowMs;
        var maxAgeMs = (2L * pipeline.Limits.DiscoveryIntervalMs) + pipeline.Limits.SourceTimeoutMs;
        return new(
            [.. topics.Select(each => each.GetStatus(nowMs, hasSource, maxAgeMs)).OrderBy(each => each.Name, StringComparer.Ordinal)],
            nowMs
        );
    }

    private sealed record Measurement(IReadOnlyList<TopicStatus> Topics, long TimeMs);
}
