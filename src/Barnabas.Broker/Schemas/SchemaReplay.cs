using Barnabas.Base;
using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Broker.Features;
using Barnabas.Broker.Reading;
using Barnabas.Cluster.Reading;
using Barnabas.Cluster.Schemas;
using Barnabas.Messages;
using Barnabas.Protocol;

namespace Barnabas.Broker.Schemas;

/// <summary>
/// Replays <c>_schemas</c> from its leader on request. Owned by the loop to which <paramref name="post"/> returns; any thread may read
/// <see cref="Current"/>.
/// </summary>
internal sealed class SchemaReplay(
    BrokerContext broker,
    BrokerSchemasDependencies dependencies,
    long maxStateBytes,
    Loop loop,
    Action<Action> post
)
{
    private const int TimeoutMs = 5_000,
        MinSharedRecords = 64,
        RecordBytes = 100,
        MaxHeldBytes = 2 << 20,
        RecheckMs = 1_000,
        FailedRecheckMs = 30_000,
        TooLargeBackoffUs = 30_000_000;
    private const string Subject = $"replaying {StateTopics.Schemas}";

    private readonly Loop _parser = new("schema-parser", broker.Threads.Background, broker.Clock, maxTasksPerTurn: 1);
    private readonly ProcedureSteps _steps = new(loop, post);
    private readonly SchemaFindings _findings = new(dependencies.Failures);
    private SchemaTransactions _transactions = new();
    private LoopTimer? _recheck;
    private volatile bool _isParsing;
    private long _tooLargeUntilUs = long.MinValue;
    private volatile SchemaSnapshot _current = SchemaSnapshot.Empty;
    private Action<string?>? _waiting;
    private RepeatedProcedure? _passes;

    /// <summary>The result of the last complete pass.</summary>
    public SchemaSnapshot Current => _current;

    private string TooLarge => $"its schemas take more than {maxStateBytes >> 20} MiB, so this broker needs more memory";

    /// <summary>Has the caller join the next pass, because one that has begun may end too early.</summary>
    public void CatchUp(Action<string?> done)
    {
        if (_waiting is null)
        {
            (_passes ??= new(loop, RunPassAsync)).Request();
        }

        _waiting += done;
    }

    public void Stop() => _recheck?.Cancel();

    private async Procedure<long?> RunPassAsync()
    {
        // The callers of this turn share the pass.
        await _steps.YieldAsync();
        (var served, _waiting) = (_waiting!, null);
        var problem = await ReplayAsync();
        _findings.Update(_current.State);
        if (_findings.HasAny)
        {
            // A repair must end the finding also on a broker that gets no more requests.
            (_recheck ??= new(loop, () => CatchUp(_ => { }))).Set(problem is null ? RecheckMs : FailedRecheckMs);
        }

        served(problem is null ? null : $"cannot read {StateTopics.Schemas}: {problem}");
        return null;
    }

    // This and the following procedures return why the replay is incomplete, or null.
    private async Procedure<string?> ReplayAsync()
    {
        _transactions = new();
        var image = broker.Metadata.Image;
        if (image.Topics.Find(StateTopics.Schemas) is not { } topic)
        {
            return await ConfirmAbsenceAsync();
        }

        var obstacle = topic.Partitions switch
        {
            not [_] => $"it has {topic.Partitions.Length} partitions instead of one",
            _ when broker.Clock.MonotonicUs < _tooLargeUntilUs => TooLarge,
            [var only] when only.Leader == broker.Config.NodeId && !dependencies.HasValidSession() =>
                "this broker has lost contact with the controller",
            _ => null,
        };
        if (obstacle is not null)
        {
            return obstacle;
        }

        var source = SchemaSource.Find(image);
        var reader = new LeaderReader(broker, dependencies.Readers, topic, 0, _steps) { TimeoutMs = TimeoutMs };
        var (error, endOffset) = await reader.FindOffsetAsync(SpecialOffsets.Latest);
        return error != ErrorCode.None ? error.ProtocolName()
            : _current.Source == source && _current.EndOffset <= endOffset
                ? await FetchAsync(reader, source, new(_current.State, Report), _current.EndOffset, endOffset)
            : await RestartAsync(reader, source, endOffset);
    }

    // This broker's metadata may not show yet that another one has created the topic and registered a schema.
    private async Procedure<string?> ConfirmAbsenceAsync()
    {
        var request = new CreateTopicsRequest
        {
            ValidateOnly = true,
            Topics =
            [
                new()
                {
                    Name = StateTopics.Schemas,
                    NumPartitions = 1,
                    ReplicationFactor = 1,
                },
            ],
        };
        var error = await _steps.FromCallback<ErrorCode>(done =>
            dependencies.Controller.Send<CreateTopicsResponse>(
                request,
                CreateTopicsRequest.HighestVersion,
                TimeoutMs,
                (failure, response) => done(response?.Topics is [var only] ? only.ErrorCode : failure)
            )
        );
        _current = error == ErrorCode.None ? SchemaSnapshot.Empty : _current;
        return error == ErrorCode.None ? null : $"the controller does not confirm that it is missing ({error.ProtocolName()})";
    }

    private async Procedure<string?> RestartAsync(LeaderReader reader, SchemaSource? source, long endOffset)
    {
        var (error, start) = await reader.FindOffsetAsync(SpecialOffsets.Earliest);
        if (error != ErrorCode.None)
        {
            return error.ProtocolName();
        }

        dependencies.Failures.Resolve(FailureKind.Schemas, Subject);
        _transactions.BeginReplay();
        return await FetchAsync(reader, source, new(null, Report), start, endOffset);
    }

    private async Procedure<string?> FetchAsync(
        LeaderReader reader,
        SchemaSource? source,
        SchemaStateBuilder state,
        long offset,
        long endOffset
    )
    {
        while (offset < endOffset)
        {
            var (error, (nextOffset, needsRestart, problem)) = await reader.FetchAsync(offset, bytes => Replay(state, offset, bytes));
            if (state.IsIncremental && (needsRestart || error == ErrorCode.OffsetOutOfRange))
            {
                // Compaction may have removed a tombstone that this broker has not seen, and a marker can commit earlier records.
                return await RestartAsync(reader, source, endOffset);
            }

            if (state.SizeBytes > maxStateBytes)
            {
                _tooLargeUntilUs = broker.Clock.MonotonicUs + TooLargeBackoffUs;
                Report(TooLarge);
                return TooLarge;
            }

            if (nextOffset <= offset)
            {
                return problem ?? $"{(error == ErrorCode.None ? "no readable batch" : error.ProtocolName())} at offset {offset}";
            }

            offset = nextOffset;
        }

        if (_transactions.NeedsReplay)
        {
            return await RestartAsync(reader, source, endOffset);
        }

        _current = new(source, state.Build(), offset);
        return null;
    }

    private (long NextOffset, bool NeedsRestart, string? Problem) Replay(
        SchemaStateBuilder state,
        long startOffset,
        ReadOnlySpan<byte> bytes
    )
    {
        var (endOffset, needsRestart) = (startOffset, false);
        List<(SchemaRecord, long)> records = [];
        var (heldBytes, isCommitted) = (0, true);
        try
        {
            BatchReplay.Run(
                bytes,
                (record, offset) =>
                {
                    if (!isCommitted)
                    {
                        state.ReserveId(record.Value.ToArray());
                        return;
                    }

                    records.Add((new(record.Key.Span.ToArray(), record.Value.ToArray()), offset));

                    // A compressed fetch can expand to far more than its size.
                    heldBytes += RecordBytes + record.Key.Span.Length + record.Value.Span.Length;
                    if (heldBytes > MaxHeldBytes)
                    {
                        Apply(state, records);
                        (records, heldBytes) = ([], 0);
                    }
                },
                batch =>
                {
                    needsRestart |= batch.IsControl || batch.NextOffset != endOffset + batch.RecordCount;
                    endOffset = batch.NextOffset;
                },
                (batch, reader) => isCommitted = _transactions.Admit(batch, reader)
            );
            Apply(state, records);
            return (endOffset, needsRestart, null);
        }
        catch (Exception e) when (ContainedFailures.CanContain(e))
        {
            dependencies.Failures.Report(FailureKind.Schemas, Subject, e);
            return (startOffset, false, e.Message);
        }
    }

    private void Apply(SchemaStateBuilder state, List<(SchemaRecord, long)> records)
    {
        var fetched = new FetchedSchemas(records);

        // A busy pool must not accumulate records.
        if (records.Count >= MinSharedRecords && !_isParsing)
        {
            _isParsing = true;
            _parser.Post(
                new ActionTask(() =>
                {
                    fetched.ParseAhead();
                    _isParsing = false;
                })
            );
        }

        fetched.ApplyTo(state);
    }

    private void Report(string problem) => dependencies.Failures.Report(FailureKind.Schemas, Subject, new MalformedException(problem));
}
