using Barnabas.Base;
using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Features;
using Barnabas.Broker.Reading;
using Barnabas.Cluster.Reading;
using Barnabas.Cluster.Tiering.Segments;
using Barnabas.Cluster.Topics;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Records.Compression;

namespace Barnabas.Broker.Tiering.MetadataTopic;

/// <summary>
/// Replays one partition of <c>__remote_log_metadata</c> from its leader, starting at a local snapshot. Owned by the loop of
/// <see cref="RemoteMetadata"/>.
/// </summary>
internal sealed class RemoteMetadataReader(
    BrokerContext broker,
    BrokerTieringDependencies dependencies,
    Uuid topicId,
    int partition,
    Loop loop,
    ProcedureSteps steps
)
{
    private const int MinRecordsPerSnapshot = 1000;

    private Action<RemoteMetadataState, Exception?>? _waiting;
    private RepeatedProcedure? _passes;
    private long _snapshotOffset;

    // The leader epoch in which the topic was last known to have the replayed records.
    private int _verifiedEpoch = -1;

    public Uuid TopicId => topicId;

    private RemoteMetadataState State
    {
        get => field ??= LoadSnapshot() ?? new RemoteMetadataState(topicId);
        set;
    }

    private string Name => $"{TopicNames.RemoteLogMetadata}-{partition}";

    /// <summary>
    /// Replays everything that is committed now. A pass that has already begun may end too early, so the caller joins the next.
    /// </summary>
    public void CatchUp(Action<RemoteMetadataState, Exception?> done)
    {
        if (_waiting is null)
        {
            (_passes ??= new(loop, RunPassAsync)).Request();
        }

        _waiting += done;
    }

    private static string Describe(ErrorCode error, long offset) =>
        $"{(error == ErrorCode.None ? "no record" : error.ProtocolName())} at offset {offset}";

    private async Procedure<long?> RunPassAsync()
    {
        // The callers of this turn share the pass.
        await steps.YieldAsync();
        (var served, _waiting) = (_waiting!, null);
        var problem = await ReplayAsync();
        served(State, problem is null ? null : new TieredStorageException($"cannot read {Name}: {problem}"));
        return null;
    }

    // Returns why the replay is incomplete, or null.
    private async Procedure<string?> ReplayAsync()
    {
        if (broker.Metadata.Image.Topics.Find(topicId) is not { } topic || topic.Find(partition) is not { LeaderEpoch: var leaderEpoch })
        {
            return ErrorCode.LeaderNotAvailable.ProtocolName();
        }

        var source = new LeaderReader(broker, dependencies.Brokers, topic, partition, steps);
        var (error, endOffset) = await source.FindOffsetAsync(SpecialOffsets.Latest);
        if (error != ErrorCode.None)
        {
            return error.ProtocolName();
        }

        var hasLostRecords = endOffset < State.NextOffset;
        if (leaderEpoch != _verifiedEpoch && State.NextOffset != 0 && !hasLostRecords)
        {
            (error, var isSame) = await source.FetchAsync<bool?>(State.NextOffset - 1, bytes =>
                RecordBatchHeader.TryRead(bytes, out var batch) ? (batch.NextOffset, batch.Crc) == (State.NextOffset, State.LastCrc) : null
            );
            if (isSame is null)
            {
                return Describe(error, State.NextOffset - 1);
            }

            hasLostRecords = !isSame.Value;
        }

        // A leader that remembered the lost segments would never add them to the topic again for the other replicas.
        if (hasLostRecords)
        {
            broker.Log.Warn("tiering", $"{Name} has lost records; the leaders of the tiered partitions rebuild them from the store");
            State = new(topicId);
        }

        _verifiedEpoch = leaderEpoch;
        while (State.NextOffset is var offset && offset < endOffset)
        {
            (error, var problem) = await source.FetchAsync(offset, Apply);
            if (problem is not null || State.NextOffset <= offset)
            {
                return problem ?? Describe(error, offset);
            }
        }

        WriteSnapshotIfDue();
        return null;
    }

    // Returns why the batches cannot be read, or null.
    private string? Apply(ReadOnlySpan<byte> bytes)
    {
        try
        {
            State.Replay(bytes, (offset, cause) =>
                dependencies.Failures.Report(
                    FailureKind.Tiering,
                    $"replaying {Name}",
                    new MalformedException($"the record at offset {offset} was skipped: {cause.Message}")
                )
            );
            return null;
        }
        catch (Exception e) when (e is MalformedException or DecompressionLimitException)
        {
            return e.Message;
        }
    }

    private RemoteMetadataState? LoadSnapshot()
    {
        try
        {
            if (
                dependencies.Files.ReadSnapshot(partition) is { } bytes
                && RemoteMetadataState.FromSnapshot(bytes) is var state
                && state.TopicId == topicId
            )
            {
                _snapshotOffset = state.NextOffset;
                return state;
            }
        }
        catch (Exception e) when (e is IOException or MalformedException)
        {
            broker.Log.Warn("tiering", $"cannot use the snapshot of {Name}, so the whole partition is replayed: {e.Message}");
        }

        return null;
    }

    private void WriteSnapshotIfDue()
    {
        if (Math.Abs(State.NextOffset - _snapshotOffset) < Math.Max(MinRecordsPerSnapshot, State.SegmentCount / 4))
        {
            return;
        }

        _snapshotOffset = State.NextOffset;
        try
        {
            dependencies.Files.WriteSnapshot(partition, State.CreateSnapshot());
        }
        catch (IOException e)
        {
            broker.Log.Warn("tiering", $"cannot write the snapshot of {Name}, so the next startup replays more of it: {e.Message}");
        }
    }
}
