using Barnabas.Client;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Pipeline.State;
using Barnabas.Connect.Capture.Routing;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;
using Barnabas.Connect.Capture.Takeover;
using Barnabas.Connect.Runtime;

namespace Barnabas.Connect.Capture.Pipeline;

/// <summary>
/// The time for which this instance is the active one, with one producer epoch. It runs a session for each connection to the database.
/// Owned by the pipeline's task.
/// </summary>
internal sealed class Activation
{
    private readonly HashSet<string> _logged = [];
    private bool _isChecked;
    private SourcePosition? _commitAt;

    public required CaptureSettings Settings { get; init; }

    public required ISource Source { get; init; }

    public required IChangeEncoder Encoder { get; init; }

    public required PipelineLimits Limits { get; init; }

    public required ConnectLog Log { get; init; }

    public required StatusBoard Status { get; init; }

    public required KafkaClients Clients { get; init; }

    public required Admin Admin { get; init; }

    public required TopicCatalog Topics { get; init; }

    public required TransactionWriter Writer { get; init; }

    public required StateReader State { get; init; }

    /// <summary>The key definitions of the stream that have contradicted a snapshot, and have therefore caused a reconnection.</summary>
    public HashSet<(TableName Table, string Key)> ContradictedKeys { get; } = [];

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

    /// <summary>Warns in place of a snapshot that <c>snapshot</c> forbids.</summary>
    public void WarnOfOmittedSnapshot(TableName table, string cause) =>
        Log.Warning(
            $"{cause}, and snapshot is {Settings.Snapshot.ToString().ToLowerInvariant()}. To read the table, run: "
                + $"barnabas capture snapshot {Settings.Name} {table}"
        );

    /// <summary>Logs the problems of the filter that are new, after tables have changed, and returns all of its errors.</summary>
    public List<Finding> RepeatFilterCheck(IReadOnlyList<CatalogObject> objects)
    {
        List<Finding> findings = [.. new FilterCheck(Settings, objects, _ => true).Run()];
        LogNew(findings);
        return findings.FindAll(finding => finding.IsError);
    }

    /// <summary>Returns only if the session must be repeated, with a repaired state or to commit the work before a failure.</summary>
    private async Task RunSessionAsync(CancellationToken cancellationToken)
    {
        var state = new StoredState(await State.ReadAllAsync(Admin, cancellationToken));
        var stored = state.ReadCheckpoint();
        var progress = new SnapshotLedger(state.ReadTables(), Settings.Snapshot).GetProgress();
        Status.Update(status => status with { Position = stored?.Position, Sequence = stored?.Sequence ?? 0, Snapshot = progress });
        if (!_isChecked)
        {
            var checkedSource = state.HasCheckpoint ? Source.WithState(state.ReadSourceState()) : Source;
            await CheckSettingsAsync(checkedSource, state, cancellationToken);
            await TakeOverAsync(checkedSource, state, cancellationToken);
            var isRepaired = await new TopicRepair(this).RunAsync(state, cancellationToken);
            _isChecked = true;
            if (isRepaired)
            {
                return;
            }
        }

        SourceCheckpoint checkpoint;
        if (stored is null)
        {
            checkpoint = await Source.InitializeAsync(cancellationToken);
            stored = new StoredCheckpoint(checkpoint.Identity, checkpoint.Position.ToString(), 0)
            {
                Fingerprint = checkpoint.Position.Fingerprint,
            };
            WriteSettings();
            StateRecords.WriteStart(Writer, stored, checkpoint.State);
            await Writer.CommitAsync();
        }
        else
        {
            checkpoint = state.ReadSourceCheckpoint(Source)!;
        }

        await using var source = await Source.ConnectAsync(checkpoint, cancellationToken);
        Log.Information($"Capturing from {source.Server} at position {stored.Position}.");
        WriteSettings();
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        using var schemas = Settings.Output.Registry is { } registry
            ? new SchemaRegistrar(registry, Admin, new SchemaLedger(state, Writer), Log.Warning)
            : null;
        var session = new CaptureSession(this, source, schemas, state, stored, checkpoint.Position, ending) { CommitAt = _commitAt };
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

    private void LogNew(IEnumerable<Finding> findings)
    {
        foreach (var finding in findings.Where(finding => _logged.Add(finding.Problem)))
        {
            Log.Warning(finding.ToString());
        }
    }

    private void WriteSettings() => Writer.SetState(StateRecords.SettingsKey, StateRecords.Write(SettingsCheck.CreateEntry(Settings)));

    private async Task CheckSettingsAsync(ISource source, StoredState state, CancellationToken cancellationToken)
    {
        var check = new SettingsCheck(Settings, state);
        List<Finding> findings = [.. await source.CheckAsync(cancellationToken)];
        var objects = await source.ListObjectsAsync(cancellationToken);
        findings.AddRange([.. check.CheckFilter(objects), .. check.CheckFormat()]);
        if (
            Settings.Output is { Outbox: not null } or { CustomKeys.Count: > 0 }
            && findings.TrueForAll(each => each.IsTolerable || !each.IsError)
        )
        {
            var routing = RouteCheck.Run(Settings, await source.DescribeTablesAsync(cancellationToken));
            findings.AddRange(routing.Findings.Select(finding => finding with { IsTolerable = true }));
        }

        Report(findings, state.HasRun);
    }

    /// <summary>Compares the tables with their topics, and commits the key schemas to keep before any record uses them.</summary>
    private async Task TakeOverAsync(ISource source, StoredState state, CancellationToken cancellationToken)
    {
        var check = new TakeoverCheck(Settings, state, Admin, Clients);
        try
        {
            await check.RunAsync(RouteCheck.Run(Settings, await source.DescribeTablesAsync(cancellationToken)).Routes, cancellationToken);
        }
        catch (ConnectException failure) when (state.HasRun)
        {
            Log.Warning($"The capture cannot compare its tables with their topics: {failure.Message}");
        }

        Report(check.Findings, state.HasRun);
        var stored = state.ReadInheritedKeys();
        if (!stored.ToHashSet().SetEquals(check.Keys))
        {
            foreach (var key in stored.Except(check.Keys))
            {
                Writer.SetState(StateRecords.GetKey(key), null);
            }

            foreach (var key in check.Keys.Except(stored))
            {
                Writer.SetState(StateRecords.GetKey(key), StateRecords.Write(key));
                Log.Information($"The keys of {key.Table} keep the schema that they have in the topic {key.Topic}.");
            }

            await Writer.CommitAsync();
        }

        Encoder.Inherit(check.Keys);
    }

    private void Report(List<Finding> findings, bool hasRun)
    {
        // A restart or a standby must not fail for a problem with which the previous instance would have continued.
        var errors = findings.FindAll(finding => finding.IsError && !(finding.IsTolerable && hasRun));
        LogNew(findings.Except(errors));
        if (errors.Count > 0)
        {
            throw new ConnectException(string.Join(Environment.NewLine, errors));
        }
    }
}
