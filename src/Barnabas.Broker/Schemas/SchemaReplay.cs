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
    private readonly SchemaFindings _findings = new(dependencies.Failures);
    private SchemaTransactions _transactions = new();
    private LoopTimer? _recheck;
    private volatile bool _isParsing;
    private long _tooLargeUntilUs = long.MinValue;
    private volatile SchemaSnapshot _current = SchemaSnapshot.Empty;
    private Action<string?>? _waiting,
        _served;

    /// <summary>The result of the last complete pass.</summary>
    public SchemaSnapshot Current => _current;

    private string TooLarge => $"its schemas take more than {maxStateBytes >> 20} MiB, so this broker needs more memory";

    /// <summary>Has the caller join the next pass, because one that has begun may end too early.</summary>
    public void CatchUp(Action<string?> done)
    {
        if (_waiting is null && _served is null)
        {
            post(BeginPass);
        }

        _waiting += done;
    }

    public void Stop() => _recheck?.Cancel();

    private void BeginPass()
    {
        (_served, _waiting) = (_waiting, null);
        _transactions = new();
        var image = broker.Metadata.Image;
        if (image.Topics.Find(StateTopics.Schemas) is not { } topic)
        {
            ConfirmAbsence();
        }
        else if (topic.Partitions is not [var partition])
        {
            EndPass($"it has {topic.Partitions.Length} partitions instead of one");
        }
        else if (broker.Clock.MonotonicUs < _tooLargeUntilUs)
        {
            EndPass(TooLarge);
        }
        else if (partition.Leader == broker.Config.NodeId && !dependencies.HasValidSession())
        {
            EndPass("this broker has lost contact with the controller");
        }
        else
        {
            var source = SchemaSource.Find(image);
            var reader = new LeaderReader(broker, dependencies.Readers, topic, 0, post) { TimeoutMs = TimeoutMs };
            FindOffset(reader, SpecialOffsets.Latest, endOffset =>
            {
                if (_current.Source == source && _current.EndOffset <= endOffset)
                {
                    Fetch(reader, source, new(_current.State, Report), _current.EndOffset, endOffset);
                }
                else
                {
                    Restart(reader, source, endOffset);
                }
            });
        }
    }

    // This broker's metadata may not show yet that another one has created the topic and registered a schema.
    private void ConfirmAbsence()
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
        dependencies.Controller.Send<CreateTopicsResponse>(request, CreateTopicsRequest.HighestVersion, TimeoutMs, (error, response) =>
            post(() =>
            {
                error = response?.Topics is [var only] ? only.ErrorCode : error;
                _current = error == ErrorCode.None ? SchemaSnapshot.Empty : _current;
                EndPass(error == ErrorCode.None ? null : $"the controller does not confirm that it is missing ({error.ProtocolName()})");
            })
        );
    }

    private void FindOffset(LeaderReader reader, long specialOffset, Action<long> next) =>
        reader.FindOffset(specialOffset, (error, offset) =>
        {
            if (error == ErrorCode.None)
            {
                next(offset);
            }
            else
            {
                EndPass(error.ProtocolName());
            }
        });

    private void Restart(LeaderReader reader, SchemaSource? source, long endOffset) => FindOffset(reader, SpecialOffsets.Earliest, start =>
        {
            dependencies.Failures.Resolve(FailureKind.Schemas, Subject);
            _transactions.BeginReplay();
            Fetch(reader, source, new(null, Report), start, endOffset);
        });

    private void Fetch(LeaderReader reader, SchemaSource? source, SchemaStateBuilder state, long offset, long endOffset)
    {
        if (offset >= endOffset && _transactions.NeedsReplay)
        {
            Restart(reader, source, endOffset);
            return;
        }

        if (offset >= endOffset)
        {
            _current = new(source, state.Build(), offset);
            EndPass(null);
            return;
        }

        reader.Fetch(offset, (error, bytes) =>
        {
            var (nextOffset, needsRestart, problem) = Replay(state, offset, bytes);
            if (state.IsIncremental && (needsRestart || error == ErrorCode.OffsetOutOfRange))
            {
                // Compaction may have removed a tombstone that this broker has not seen, and a marker can commit earlier records.
                Restart(reader, source, endOffset);
            }
            else if (state.SizeBytes > maxStateBytes)
            {
                _tooLargeUntilUs = broker.Clock.MonotonicUs + TooLargeBackoffUs;
                Report(TooLarge);
                EndPass(TooLarge);
            }
            else if (nextOffset > offset)
            {
                Fetch(reader, source, state, nextOffset, endOffset);
            }
            else
            {
                EndPass(problem ?? $"{(error == ErrorCode.None ? "no readable batch" : error.ProtocolName())} at offset {offset}");
            }
        });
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

    private void EndPass(string? problem)
    {
        _findings.Update(_current.State);
        if (_findings.HasAny)
        {
            // A repair must end the finding also on a broker that gets no more requests.
            (_recheck ??= new(loop, () => CatchUp(_ => { }))).Set(problem is null ? RecheckMs : FailedRecheckMs);
        }

        _served!(problem is null ? null : $"cannot read {StateTopics.Schemas}: {problem}");
        _served = null;
        if (_waiting is not null)
        {
            post(BeginPass);
        }
    }
}
