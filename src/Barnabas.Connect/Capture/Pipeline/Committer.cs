using Barnabas.Connect.Capture.Pipeline.State;
using Barnabas.Connect.Capture.Sources;
using Barnabas.Connect.Runtime;

namespace Barnabas.Connect.Capture.Pipeline;

/// <summary>Decides when to commit, and commits the records with the state that describes them. Owned by a session's gate.</summary>
internal sealed class Committer(
    Activation activation,
    ISourceSession source,
    StoredCheckpoint stored,
    SourcePosition position,
    Publisher publisher,
    SnapshotLedger tables,
    SplitTracker split
)
{
    private readonly PipelineLimits _limits = activation.Limits;
    private readonly CommitPacer _pacer = new();
    private SourcePosition _committed = position;
    private long _openedMs;
    private bool _isOpen;
    private string[]? _storedErrors;

    /// <summary>The position after the last complete database transaction.</summary>
    public SourcePosition Position { get; set; } = position;

    /// <summary>When the database logged the latest change in the open transaction, in Unix microseconds, or 0.</summary>
    public long ChangeTimestampUs { get; set; }

    /// <summary>When the database logged the change that waits for a snapshot, in Unix microseconds, or 0.</summary>
    public long WaitingTimestampUs { get; set; }

    /// <summary>True if the open transaction has changes of an unfinished database transaction.</summary>
    public bool HasUnfinishedChanges { get; set; }

    /// <summary>True if records or state wait for a commit.</summary>
    public bool HasWork =>
        _isOpen || tables.HasChanges || publisher.Bytes > 0 || !ReferenceEquals(_storedErrors, activation.Status.Current.ToleratedErrors);

    public bool HasAdvanced => !ReferenceEquals(_committed, Position) && !_committed.Contains(Position);

    /// <summary>The time until a commit between two database transactions is allowed. Safe on any thread.</summary>
    public long DelayMs => Math.Max(_pacer.StartedMs + _limits.CommitIntervalMs, _pacer.PauseEndsMs) - Environment.TickCount64;

    /// <summary>True if the open transaction is so large or old that it must be committed within a database transaction.</summary>
    public bool MustSplit =>
        publisher.Bytes >= _limits.SplitAfterBytes || (_isOpen && Environment.TickCount64 - _openedMs >= _limits.SplitAfterMs);

    /// <summary>True if a commit is due between two database transactions.</summary>
    public bool IsDue =>
        Environment.TickCount64 is var nowMs
        && nowMs >= _pacer.PauseEndsMs
        && (nowMs - _pacer.StartedMs) is var ageMs
        && (
            HasWork
                ? ageMs >= _limits.CommitIntervalMs
                : ageMs >= _limits.StatusIntervalMs || (ageMs >= _limits.IdleIntervalMs && (HasAdvanced || WaitingTimestampUs != 0))
        );

    /// <summary>Notes that the open transaction has content.</summary>
    public void MarkOpen()
    {
        if (!_isOpen)
        {
            _isOpen = true;
            _openedMs = Environment.TickCount64;
        }
    }

    public void SetState(string key, byte[]? value)
    {
        MarkOpen();
        activation.Writer.SetState(key, value);
    }

    public async Task CommitAsync()
    {
        _pacer.Start(Environment.TickCount64);
        var text = Position.ToString();
        var added = publisher.TakeTotals();
        var progress = tables.GetProgress();
        var timestampUs = WaitingTimestampUs != 0 ? WaitingTimestampUs : ChangeTimestampUs;
        var lagMs = timestampUs == 0 ? 0 : Math.Max(0, WallClock.NowMs - (timestampUs / 1000));
        CaptureStatus Advance(CaptureStatus status) =>
            status with
            {
                Phase = progress.TablesPending > 0 ? CapturePhase.Snapshot : CapturePhase.Streaming,
                UpdatedMs = WallClock.NowMs,
                Server = source.Server,
                Position = text,
                Sequence = publisher.Sequence,
                LagMs = lagMs,
                Snapshot = progress,
                Totals = status.Totals.Add(added),
                Commits = status.Commits + 1,
            };

        var writer = activation.Writer;
        tables.WriteChanges(writer);
        writer.SetState(
            StateRecords.CheckpointKey,
            StateRecords.Write(
                new StoredCheckpoint(stored.Identity, text, publisher.Sequence)
                {
                    Split = split.GetCounts(),
                    Fingerprint = Position.Fingerprint,
                }
            )
        );
        var current = Advance(activation.Status.Current);
        _storedErrors = current.ToleratedErrors;
        writer.SetState(StateTopic.StatusKey, StateRecords.Write(current));
        await publisher.Tails.WriteAsync(writer);
        await writer.CommitAsync();

        _pacer.End(Environment.TickCount64);
        _committed = Position;
        _isOpen = false;
        ChangeTimestampUs = 0;
        HasUnfinishedChanges = false;
        source.Confirm(Position);
        activation.Status.Update(Advance);
    }
}
