using Barnabas.Base;
using Barnabas.Base.Failures;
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
/// Replays one partition of <c>__remote_log_metadata</c> from its leader, starting at a local snapshot. Owned by the loop of <see
/// cref="RemoteMetadata"/>, to which <paramref name="post"/> returns.
/// </summary>
internal sealed class RemoteMetadataReader(
    BrokerContext broker,
    BrokerTieringDependencies dependencies,
    Uuid topicId,
    int partition,
    Action<Action> post
)
{
    private const int MinRecordsPerSnapshot = 1000;

    private Action<RemoteMetadataState, Exception?>? _waiting,
        _served;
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
        if (_waiting is null && _served is null)
        {
            post(BeginPass);
        }

        _waiting += done;
    }

    private void BeginPass()
    {
        (_served, _waiting) = (_waiting, null);
        if (broker.Metadata.Image.Topics.Find(topicId) is not { } topic || topic.Find(partition) is null)
        {
            Fail(ErrorCode.LeaderNotAvailable.ProtocolName());
            return;
        }

        var source = new LeaderReader(broker, dependencies.Brokers, topic, partition, post);
        source.FindOffset(SpecialOffsets.Latest, (error, endOffset) =>
            OnEndOffset(source, topic.Partitions[partition].LeaderEpoch, error, endOffset)
        );
    }

    private void OnEndOffset(LeaderReader source, int leaderEpoch, ErrorCode error, long endOffset)
    {
        if (error != ErrorCode.None)
        {
            Fail(error.ProtocolName());
            return;
        }

        if (leaderEpoch == _verifiedEpoch || State.NextOffset == 0 || endOffset < State.NextOffset)
        {
            Continue(hasLostRecords: endOffset < State.NextOffset);
            return;
        }

        source.Fetch(State.NextOffset - 1, (failure, bytes) =>
        {
            if (RecordBatchHeader.TryRead(bytes, out var batch))
            {
                Continue(hasLostRecords: (batch.NextOffset, batch.Crc) != (State.NextOffset, State.LastCrc));
            }
            else
            {
                FailAt(State.NextOffset - 1, failure);
            }
        });

        // A leader that remembered the lost segments would never add them to the topic again for the other replicas.
        void Continue(bool hasLostRecords)
        {
            if (hasLostRecords)
            {
                broker.Log.Warn("tiering", $"{Name} has lost records; the leaders of the tiered partitions rebuild them from the store");
                State = new(topicId);
            }

            _verifiedEpoch = leaderEpoch;
            Fetch(source, endOffset);
        }
    }

    private void Fetch(LeaderReader source, long endOffset)
    {
        if (State.NextOffset >= endOffset)
        {
            WriteSnapshotIfDue();
            EndPass(null);
        }
        else
        {
            source.Fetch(State.NextOffset, (error, bytes) => OnFetched(source, endOffset, error, bytes));
        }
    }

    private void OnFetched(LeaderReader source, long endOffset, ErrorCode error, ReadOnlySpan<byte> bytes)
    {
        var before = State.NextOffset;
        try
        {
            State.Replay(bytes, (offset, cause) =>
                dependencies.Failures.Report(
                    FailureKind.Tiering,
                    $"replaying {Name}",
                    new MalformedException($"the record at offset {offset} was skipped: {cause.Message}")
                )
            );
        }
        catch (Exception e) when (e is MalformedException or DecompressionLimitException)
        {
            Fail(e.Message);
            return;
        }

        if (State.NextOffset > before)
        {
            Fetch(source, endOffset);
        }
        else
        {
            FailAt(before, error);
        }
    }

    private void FailAt(long offset, ErrorCode error) =>
        Fail($"{(error == ErrorCode.None ? "no record" : error.ProtocolName())} at offset {offset}");

    private void Fail(string reason) => EndPass(new TieredStorageException($"cannot read {Name}: {reason}"));

    private void EndPass(Exception? error)
    {
        _served!(State, error);
        _served = null;
        if (_waiting is not null)
        {
            post(BeginPass);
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
