using Barnabas.Client;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Pipeline.State;
using Barnabas.Connect.Capture.Sources;
using Barnabas.Connect.Runtime;

namespace Barnabas.Connect.Capture.Pipeline;

/// <summary>
/// The time for which this instance is the active one, with one producer epoch. It runs a session for each connection to the database.
/// Owned by the pipeline's task.
/// </summary>
internal sealed class Activation
{
    private bool _isChecked;
    private SourcePosition? _commitAt;

    public required CaptureSettings Settings { get; init; }

    public required ISource Source { get; init; }

    public required IChangeEncoder Encoder { get; init; }

    public required PipelineLimits Limits { get; init; }

    public required ConnectLog Log { get; init; }

    public required StatusBoard Status { get; init; }

    public required Admin Admin { get; init; }

    public required TopicCatalog Topics { get; init; }

    public required TransactionWriter Writer { get; init; }

    public required StateReader State { get; init; }

    /// <summary>Runs until it is cancelled, Kafka fails or the capture needs an operator, and throws the reason.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var retry = new RetryDelay(ConnectorKind.Capture, Limits, error => Status.SetError(CapturePhase.Retrying, error), Log);
        while (true)
        {
            try
            {
                await RunSessionAsync(cancellationToken);
                await Writer.AbortAsync();
            }
            catch (SourceUnavailableException failure) when (!Writer.IsBroken)
            {
                retry.Report(failure.Message);
                await Writer.StoreStatusAsync(StateRecords.Write(Status.Current));
                await retry.WaitAsync(cancellationToken);
            }
            catch (SourceUnavailableException failure)
            {
                throw new BarnabasException(Base.ErrorCode.NetworkException, failure.Message, failure);
            }
        }
    }

    /// <summary>Returns only if the session must be repeated to commit the transactions before a failure.</summary>
    private async Task RunSessionAsync(CancellationToken cancellationToken)
    {
        var state = new StoredState(await State.ReadAllAsync(Admin, cancellationToken));
        var stored = state.ReadCheckpoint();
        var progress = new SnapshotLedger(state.ReadTables(), Settings.TakesSnapshots).GetProgress();
        Status.Update(status => status with { Position = stored?.Position, Sequence = stored?.Sequence ?? 0, Snapshot = progress });
        await CheckOnceAsync(cancellationToken);
        SourceCheckpoint checkpoint;
        if (stored is null)
        {
            checkpoint = await Source.InitializeAsync(null, cancellationToken);
            stored = new StoredCheckpoint(checkpoint.Identity, checkpoint.Position.ToString(), 0);
            StateRecords.WriteStart(Writer, stored, checkpoint.State);
            await Writer.CommitAsync();
        }
        else
        {
            checkpoint = new SourceCheckpoint(stored.Identity, Source.ParsePosition(stored.Position), state.ReadSourceState());
        }

        await using var source = await Source.ConnectAsync(checkpoint, cancellationToken);
        Log.Information($"Capturing from {source.Server} at position {stored.Position}.");
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var session = new CaptureSession(this, source, state, stored, checkpoint.Position, ending) { CommitAt = _commitAt };
        try
        {
            await session.RunAsync();
        }
        catch (ConnectException) when (_commitAt is null && !Writer.IsBroken && session.UncommittedPosition is not null)
        {
            // Complete transactions share the Kafka transaction with the one that failed. A second pass commits them before it fails.
            _commitAt = session.UncommittedPosition;
        }
        catch (ConnectException failure)
        {
            throw new ConnectException($"{failure.Message.TrimEnd('.')}. {session.DescribePosition()}", failure);
        }
    }

    private async Task CheckOnceAsync(CancellationToken cancellationToken)
    {
        if (_isChecked)
        {
            return;
        }

        var findings = await Source.CheckAsync(cancellationToken);
        foreach (var warning in findings.Where(finding => !finding.IsError))
        {
            Log.Warning(warning.ToString());
        }

        if (findings.Any(finding => finding.IsError))
        {
            throw new ConnectException(string.Join(Environment.NewLine, findings.Where(finding => finding.IsError)));
        }

        _isChecked = true;
    }
}
