using Barnabas.Base;
using Barnabas.Base.Text;
using Barnabas.Client;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Pipeline.State;
using Barnabas.Connect.Capture.Sources;
using Barnabas.Connect.Capture.Takeover;
using Barnabas.Connect.Runtime;

namespace Barnabas.Connect.Capture.Pipeline;

/// <summary>What Kafka knows about a capture.</summary>
/// <param name="Status">The status that the active instance stored last.</param>
/// <param name="Instances">The members of the capture's group. It is 0 if the capture is not running.</param>
/// <param name="Tables">The captured tables.</param>
internal sealed record CaptureReport(CaptureStatus Status, int Instances, IReadOnlyList<string> Tables);

/// <summary>
/// Inspects and changes a capture through its state topic. Calls fail with <see cref="ConnectException"/>,
/// <see cref="SourceUnavailableException"/> or <see cref="BarnabasException"/>. Thread-safe.
/// </summary>
internal sealed class CaptureControl : IAsyncDisposable
{
    private readonly KafkaClients _clients;
    private readonly TopicCatalog _topics;

    public CaptureControl(string name, Action<ClientOptions> configure)
        : this(new KafkaClients(ConnectorKind.Capture, name, configure)) { }

    public CaptureControl(CaptureSettings settings)
        : this(new KafkaClients(ConnectorKind.Capture, settings.Name, settings.Kafka)) { }

    private CaptureControl(KafkaClients clients)
    {
        _clients = clients;
        Admin = clients.CreateAdmin();
        _topics = new TopicCatalog(Admin, clients);
    }

    public Admin Admin { get; }

    /// <summary>Returns a topic, or null if it does not exist.</summary>
    public async Task<TopicLayout?> FindTopicAsync(string topic, CancellationToken cancellationToken) =>
        (await _topics.FindAsync(topic, cancellationToken))?.Layout;

    /// <summary>Returns null if the capture does not exist.</summary>
    public async Task<CaptureReport?> DescribeAsync(CancellationToken cancellationToken) =>
        await ReadStableAsync(cancellationToken) is { } state
            ? new CaptureReport(
                state.ReadStatus() ?? new CaptureStatus(),
                await Election.CountInstancesAsync(Admin, _clients, cancellationToken),
                [.. GetCapturedTables(state).Select(table => table.Name.ToString()).Order(StringComparer.Ordinal)]
            )
            : null;

    /// <summary>Returns the committed state, which is empty if the capture does not exist.</summary>
    public async Task<StoredState> ReadStateAsync(CancellationToken cancellationToken) =>
        await ReadStableAsync(cancellationToken) ?? StoredState.Empty;

    /// <summary>Returns the data topics that have lost records, as the next start would report them.</summary>
    public async Task<List<Finding>> CheckTailsAsync(
        StoredState state,
        CaptureSettings settings,
        IChangeEncoder encoder,
        CancellationToken cancellationToken
    )
    {
        List<Finding> findings = [];
        var log = new ConnectLog(_ => { }, warning => findings.Add(new Finding(false, warning.TrimEnd('.'))));
        var check = new TailCheck(Admin, _clients, log)
        {
            IsCaptureRunning = state.HasCheckpoint && await Election.CountInstancesAsync(Admin, _clients, cancellationToken) != 0,
        };
        var losses = await check.FindLossesAsync(state, encoder, cancellationToken);
        return [.. findings, .. TopicRepair.Repair(losses, new SnapshotLedger(state.ReadTables(), settings.Snapshot), state)];
    }

    public TakeoverCheck CreateTakeoverCheck(CaptureSettings settings, StoredState state) => new(settings, state, Admin, _clients);

    /// <summary>Requests new snapshots of tables named <c>schema.table</c>. A stopped capture reads them when it starts.</summary>
    public async Task RequestSnapshotAsync(IReadOnlyList<string> tables, CancellationToken cancellationToken)
    {
        var state = await ReadStableAsync(cancellationToken)
            ?? throw new ConnectException($"The capture {_clients.Name} does not exist: there is no topic {_clients.StateTopic}.");
        var known = GetCapturedTables(state);
        var requested = tables.SelectMany(name => Find(known, name)).Distinct().ToList();
        await StateTopic.RequestAsync(
            _clients,
            requested.Select(table => StateRecords.Write(StoredTable.Repeat(table.Name))),
            cancellationToken
        );
    }

    /// <summary>Moves a stopped capture to <c>snapshot</c>, <c>now</c> or a position, and returns the new position.</summary>
    public async Task<string> ResetAsync(ISource source, string to, CancellationToken cancellationToken)
    {
        var repeats = to == "snapshot";
        var position = repeats || to == "now" ? null : source.ParsePosition(to);
        await ThrowIfRunningAsync(cancellationToken);
        await StateTopic.EnsureAsync(Admin, _clients, cancellationToken);
        await using var election = new Election(_clients);
        await ExcludeInstancesAsync(election, cancellationToken);
        await using var writer = await TransactionWriter.StartAsync(_clients, cancellationToken);
        await using var reader = new StateReader(_clients);
        var state = new StoredState(await reader.ReadAllAsync(Admin, cancellationToken));
        var previous = state.ReadCheckpoint();
        var tables = new SnapshotLedger(state.ReadTables(), SnapshotMode.Initial);
        var start = await source.ResetAsync(position, GetSourceState(state), cancellationToken);

        // The operator has decided what the topics may lack.
        state.ReadTails().ForEach(tail => StoredState.RemoveTail(writer, tail));
        state.ReadSchemas().ForEach(schema => writer.SetState(schema.Key, null));
        writer.SetState(
            StateRecords.SettingsKey,
            StateRecords.Write(SettingsCheck.CreateResetEntry(state) with { IsRepositioned = !repeats })
        );
        foreach (var key in state.ReadSourceState().Keys.Except(start.State.Keys))
        {
            writer.SetState(StateRecords.SourcePrefix + key, null);
        }

        // The rows of an unfinished snapshot belong to the old position, so that snapshot starts again too.
        foreach (var table in GetCapturedTables(state).Where(table => repeats || table.Rows > 0))
        {
            tables.Set(StoredTable.Repeat(table.Name));
        }

        var stored = new StoredCheckpoint(start.Identity, start.Position.ToString(), previous?.Sequence ?? 0)
        {
            SkipsSnapshot = !repeats && (!state.HasRun || previous!.SkipsSnapshot),
            ForcesSnapshot = repeats,
            Fingerprint = start.Position.Fingerprint,
        };
        var status = new CaptureStatus
        {
            Phase = CapturePhase.Stopped,
            UpdatedMs = WallClock.NowMs,
            Position = stored.Position,
            Sequence = stored.Sequence,
            Snapshot = tables.GetProgress(),
        };
        tables.WriteChanges(writer);
        StateRecords.WriteStart(writer, stored, start.State);
        writer.SetState(StateTopic.StatusKey, StateRecords.Write(status));
        await writer.CommitAsync();

        // The commit returns before its marker is written. A status request that follows must see the new position.
        await reader.ReadAllAsync(Admin, cancellationToken);
        return stored.Position;
    }

    /// <summary>Removes the server's objects, the state topic and the group of a stopped capture, and returns their descriptions.</summary>
    /// <param name="source">The database.</param>
    /// <param name="execute">False to only list the objects.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    public async Task<IReadOnlyList<string>> DeleteAsync(ISource source, bool execute, CancellationToken cancellationToken)
    {
        await ThrowIfRunningAsync(cancellationToken);
        var stored = await ReadStableAsync(cancellationToken);
        var exists = stored is not null;
        string[] state = exists ? [$"state topic {_clients.StateTopic}", $"group {_clients.GroupId}"] : [];
        if (!exists || !execute)
        {
            return [.. await source.DeleteAsync(execute, GetSourceState(stored), cancellationToken), .. state];
        }

        IReadOnlyList<string> objects;
        await using (var election = new Election(_clients))
        {
            await ExcludeInstancesAsync(election, cancellationToken);

            // A killed instance may have left a transaction open, which would block the consumers of the data topics.
            await Admin.Transactions.FenceAsync(_clients.GroupId, cancellationToken);
            objects = await source.DeleteAsync(execute, GetSourceState(stored), cancellationToken);
            await Admin.Topics.DeleteAsync(_clients.StateTopic, cancellationToken);
        }

        try
        {
            await Admin.Groups.DeleteAsync(_clients.GroupId, cancellationToken);
        }
        catch (BarnabasException missing) when (missing.Error == ErrorCode.GroupIdNotFound)
        {
            // The coordinator removes an empty group without offsets automatically.
        }
        catch (BarnabasException joined) when (joined.Error == ErrorCode.NonEmptyGroup)
        {
            throw new ConnectException(
                $"The state of {_clients.Name} is deleted, but an instance has started meanwhile. Stop that instance.",
                joined
            );
        }

        return [.. objects, .. state];
    }

    public ValueTask DisposeAsync() => Admin.DisposeAsync();

    private static List<StoredTable> GetCapturedTables(StoredState state) =>
        state.ReadTables().FindAll(table => table.Stage != TableStage.Gone);

    private static Dictionary<string, byte[]>? GetSourceState(StoredState? state) =>
        state is { HasCheckpoint: true } ? state.ReadSourceState() : null;

    private List<StoredTable> Find(List<StoredTable> known, string name)
    {
        if (known.FindAll(table => table.Name.ToString() == name) is { Count: > 0 } found)
        {
            return found;
        }

        var nearest = NearestName.Find(name, known.Select(table => table.Name.ToString()))
            ?? known.Find(table => table.Table == name)?.Name.ToString();
        throw new ConnectException(
            $"The capture {_clients.Name} has no table {name}. "
                + (nearest is null ? "Name a captured table as DATABASE.TABLE or SCHEMA.TABLE." : $"Did you mean {nearest}?")
        );
    }

    private async Task<StoredState?> ReadStableAsync(CancellationToken cancellationToken) =>
        await StateTopic.ReadStableAsync(Admin, _clients, cancellationToken) is { } entries ? new StoredState(entries) : null;

    /// <summary>Takes the place of the active instance, so that an instance that starts during a change stands by.</summary>
    private Task ExcludeInstancesAsync(Election election, CancellationToken cancellationToken) =>
        election.WaitAsync(
            () =>
                throw new ConnectException(
                    $"The capture {_clients.Name} is running: an instance has just started. Stop every instance first."
                ),
            cancellationToken
        );

    private async Task ThrowIfRunningAsync(CancellationToken cancellationToken)
    {
        if (await Election.CountInstancesAsync(Admin, _clients, cancellationToken) is > 0 and var instances)
        {
            throw new ConnectException(
                $"The capture {_clients.Name} is running ({Plural.Format(instances, "instance")}). Stop every instance "
                    + "first. An instance that was killed counts as running for 10 seconds."
            );
        }
    }
}
