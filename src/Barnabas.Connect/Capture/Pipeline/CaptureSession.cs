using System.Runtime.ExceptionServices;
using Barnabas.Connect.Capture.Pipeline.State;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;
using Barnabas.Connect.Runtime;

namespace Barnabas.Connect.Capture.Pipeline;

/// <summary>
/// Moves changes from one database session into Kafka, from a checkpoint until the first failure. The source's calls do the work inline.
/// A second task does what is due while the source is silent. Both hold the gate, which owns all state. A failure never releases the
/// gate, so that the other task cannot commit half of a step. Thread-safe.
/// </summary>
internal sealed class CaptureSession : IChangeSink
{
    private readonly Activation _activation;
    private readonly ISourceSession _source;
    private readonly StoredCheckpoint _stored;
    private readonly CancellationTokenSource _ending;
    private readonly SemaphoreSlim _gate = new(1);
    private readonly Signal _wake = new();
    private readonly SnapshotLedger _tables;
    private readonly SplitTracker _split;
    private readonly Publisher _publisher;
    private readonly Committer _committer;
    private readonly Snapshotter _snapshots;
    private readonly TableDiscovery _discovery;
    private readonly HashSet<string> _acceptedRequests = [];

    // Only the source's calls use these two, which take effect at the end of its transaction.
    private readonly Dictionary<string, byte[]?> _stagedState = [];
    private readonly List<TableName> _stagedSnapshots = [];

    // True if the open Kafka transaction has changes of an unfinished database transaction.
    private bool _hasUnfinishedChanges;

    /// <summary>Prepares a session. It cancels <paramref name="ending"/> when it fails, and ends when that is cancelled.</summary>
    public CaptureSession(
        Activation activation, ISourceSession source, StoredState state, StoredCheckpoint stored, SourcePosition position,
        CancellationTokenSource ending)
    {
        (_activation, _source, _stored, _ending) = (activation, source, stored, ending);

        // A failed call keeps this turn too, because the session ends anyway.
        var sourceTurn = new SemaphoreSlim(1);
        _tables = new SnapshotLedger(state.ReadTables(), activation.Settings.TakesSnapshots);
        _split = new SplitTracker(stored.Split);
        _publisher = new Publisher(activation, stored.Sequence, ending.Token);
        _committer = new Committer(activation, source, stored, position, _publisher, _tables, _split);
        _snapshots = new Snapshotter(activation, source, sourceTurn, _tables, _publisher, _committer);
        _discovery = new TableDiscovery(activation, source, sourceTurn, _wake);
    }

    /// <summary>A position at which the session commits without delay, or null.</summary>
    public SourcePosition? CommitAt { get; set; }

    /// <summary>After the session has ended: the position up to which complete transactions were read but not committed, or null.</summary>
    public SourcePosition? UncommittedPosition => _committer.HasAdvanced ? _committer.Position : null;

    /// <summary>Runs until a failure or the cancellation, and throws it. Complete work is committed if possible.</summary>
    public async Task RunAsync()
    {
        var cancellationToken = _ending.Token;
        await _discovery.ListAsync(cancellationToken);
        _discovery.Apply(_tables, _stored.SkipsSnapshot);
        await _committer.CommitAsync();

        Exception? failure = null;
        async Task RunPartAsync(Func<Task> part)
        {
            try
            {
                await Task.Run(part, CancellationToken.None);
            }
            catch (Exception error)
            {
                // After a cancellation, a source may fail in any way.
                Interlocked.CompareExchange(ref failure, cancellationToken.IsCancellationRequested ? null : error, null);
            }

            await _ending.CancelAsync();
        }

        await Task.WhenAll(
            RunPartAsync(() => _source.StreamAsync(this, cancellationToken)), RunPartAsync(() => _discovery.RunAsync(cancellationToken)),
            RunPartAsync(() => TendAsync(cancellationToken)));
        await _snapshots.DisposeAsync();
        var isConsistent = !_activation.Writer.IsBroken && !_hasUnfinishedChanges && !_snapshots.IsReading;
        if (isConsistent && (_committer.HasWork || _committer.HasAdvanced))
        {
            await _committer.CommitAsync();
        }

        ExceptionDispatchInfo.Throw(failure ?? new OperationCanceledException(cancellationToken));
    }

    /// <summary>Returns where the session is, for the message of a failure.</summary>
    public string DescribePosition() => _split.TransactionId is { } id
        ? $"The capture stopped in transaction {id}, after position {_committer.Position}."
        : $"The capture stopped at position {_committer.Position}.";

    public async ValueTask BeginAsync(string transactionId)
    {
        await _gate.WaitAsync(_ending.Token);
        _split.Begin(transactionId);
        _gate.Release();
    }

    public ValueTask WriteAsync(Change change)
    {
        var entering = _gate.WaitAsync(_ending.Token);
        if (!entering.IsCompletedSuccessfully)
        {
            return WriteSlowlyAsync(entering, change);
        }

        // This path runs for each row, and so avoids the state machine of an asynchronous method.
        var publishing = Publish(change);
        if (!publishing.IsCompletedSuccessfully || _committer.MustSplit)
        {
            return FinishWriteAsync(publishing);
        }

        _split.Count();
        _gate.Release();
        return default;
    }

    public void SetState(string key, byte[]? value)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(value?.Length ?? 0, IChangeSink.MaxStateValueBytes);
        _stagedState[key] = value;
    }

    public void RequestSnapshot(TableName table) => _stagedSnapshots.Add(table);

    public ValueTask CommitAsync(SourcePosition position) => AdvanceAsync(position, endsTransaction: true);

    public ValueTask HeartbeatAsync(SourcePosition position) => AdvanceAsync(position, endsTransaction: false);

    public void Warn(string message) => _activation.Log.Warning(message);

    private ValueTask Publish(Change change)
    {
        if (_split.IsPublished(change.Table))
        {
            return default;
        }

        if (change.Kind == ChangeKind.Ddl || change.Table.Key.Length == 0)
        {
            _tables.Observe(change);
        }

        if (change.Kind == ChangeKind.Ddl)
        {
            _discovery.NotifyDdl();
        }

        _hasUnfinishedChanges = true;
        _committer.MarkOpen();
        _committer.ChangeTimestampUs = change.TimestampUs;
        return _publisher.PublishAsync(change);
    }

    private async ValueTask WriteSlowlyAsync(Task entering, Change change)
    {
        await entering;
        await FinishWriteAsync(Publish(change));
    }

    private async ValueTask FinishWriteAsync(ValueTask publishing)
    {
        await publishing;
        _split.Count();
        await SplitIfNeededAsync();
        _gate.Release();
    }

    private async ValueTask SplitIfNeededAsync()
    {
        if (_committer.MustSplit)
        {
            await _committer.CommitAsync();
            _hasUnfinishedChanges = false;
        }
    }

    private async ValueTask AdvanceAsync(SourcePosition position, bool endsTransaction)
    {
        await _gate.WaitAsync(_ending.Token);
        if (endsTransaction != (_split.TransactionId is not null))
        {
            throw new InvalidOperationException("A source must end each transaction with a commit, and send heartbeats only between them.");
        }

        if (endsTransaction)
        {
            _split.End();
        }

        _committer.Position = position;
        _hasUnfinishedChanges = false;
        ApplyStaged();
        var isRequested = CommitAt is not null && position.Contains(CommitAt);
        if (isRequested || _committer.IsDue)
        {
            CommitAt = isRequested ? null : CommitAt;
            await _committer.CommitAsync();
        }

        if (_snapshots.HasWork)
        {
            await ReadSnapshotsAsync();
        }

        if (_committer.HasWork)
        {
            _wake.Set();
        }

        _gate.Release();
    }

    private void ApplyStaged()
    {
        foreach (var (key, value) in _stagedState)
        {
            _committer.SetState(StateRecords.SourcePrefix + key, value);
        }

        foreach (var table in _stagedSnapshots)
        {
            if (_activation.Settings.TakesSnapshots)
            {
                _tables.Set(StoredTable.Repeat(table));
            }
            else
            {
                Warn($"The rows of {table} changed without row events, and snapshot is never. To read them, run: "
                    + $"barnabas capture snapshot {_activation.Settings.Name} {table}");
            }
        }

        _stagedState.Clear();
        _stagedSnapshots.Clear();
    }

    private async ValueTask ReadSnapshotsAsync()
    {
        while (_snapshots.HasWork && await _snapshots.AdvanceAsync(_ending.Token))
        {
            AcceptTables();
        }
    }

    private void AcceptTables()
    {
        _discovery.Apply(_tables);
        var requests = _activation.State.GetRequests();
        _acceptedRequests.IntersectWith(requests.Select(request => request.Key));
        foreach (var (key, value) in requests.Where(request => _acceptedRequests.Add(request.Key)))
        {
            _tables.Set(StoredTable.Repeat(StateRecords.Read(key, value, StateRecords.Default.StoredTable).Name));
            _committer.SetState(key, null);
        }
    }

    /// <summary>Commits, splits and reads snapshots while the source is silent.</summary>
    private async Task TendAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            await _gate.WaitAsync(cancellationToken);
            AcceptTables();
            if (_split.TransactionId is null)
            {
                await ReadSnapshotsAsync();
                if (_committer.IsDue)
                {
                    await _committer.CommitAsync();
                }

                if (_committer.HasWork)
                {
                    _wake.Set();
                }
            }
            else
            {
                await SplitIfNeededAsync();
                await _snapshots.CloseIfExpiredAsync();
            }

            _gate.Release();
            await _wake.WaitAsync(_activation.Limits.IdleIntervalMs / 2, cancellationToken);
            await Task.Delay((int)Math.Max(_committer.DelayMs, 1), cancellationToken);
        }
    }
}
