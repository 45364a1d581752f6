using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions;

namespace Barnabas.Cluster.StateMachines;

/// <summary>
/// Hosts a state machine on a partition: loads it when this node becomes leader, unloads it when leadership is lost, and releases replies
/// as the high watermark advances. Owned by the partition's shard.
/// </summary>
public sealed class PartitionMachine<TMachine, TRecord> : ReplicaMachine
    where TMachine : class, IMachine<TRecord>
    where TRecord : class
{
    private const int PieceBytes = 512 * 1024;
    private const long ProgressEveryUs = 5_000_000, AgainUs = 500_000;

    private readonly Replica _replica;
    private readonly PartitionJournal<TRecord> _journal;
    private readonly PartitionReplay<TRecord> _replay;
    private readonly RecordCodec<TRecord> _codec;
    private readonly Loop _background;
    private readonly Action<string> _report;
    private int _leaderEpoch = -1;
    private int _load;
    private long _loadBeganUs, _progressDueUs;

    /// <summary>
    /// Creates an unloaded state machine; <see cref="Changed"/> starts the load. <paramref name="background"/> is a loop that may block on
    /// the disk. <paramref name="report"/> is called on the shard if the log cannot be replayed.
    /// </summary>
    public PartitionMachine(
        Replica replica, TMachine machine, RecordCodec<TRecord> codec, MachineRefusals refusals, Loop background, Action<string> report)
    {
        _replica = replica;
        _background = background;
        _report = report;
        _codec = codec;
        _journal = new PartitionJournal<TRecord>(replica, codec);
        _replay = new PartitionReplay<TRecord>(replica, codec, PieceBytes);
        Host = new MachineHost<TMachine, TRecord>(machine, _journal, refusals) { Torn = () => Lose(ErrorCode.KafkaStorageError) };
    }

    /// <summary>Reports the progress of a long load on the shard, every five seconds and at the end.</summary>
    public Action<string> Progress { get; init; } = static _ => { };

    public MachineHost<TMachine, TRecord> Host { get; }

    /// <summary>The owning loop.</summary>
    public Loop Loop => _replica.Shard.Loop;

    /// <inheritdoc/>
    public override void Changed(ReplicaState state)
    {
        if (state.IsLeader && state.LeaderEpoch != _leaderEpoch && _replica.Failure is null)
        {
            // Another broker may have led in between.
            Lose(ErrorCode.NotLeaderOrFollower);
            _leaderEpoch = state.LeaderEpoch;
            var start = _replica.View.LogStartOffset;
            Host.BeginLoad(start);
            if (start >= _journal.EndOffset)
            {
                // An empty partition loads synchronously, before any client can be directed to it.
                Host.EndLoad(Loop.NowWallMs);
                return;
            }

            _loadBeganUs = Loop.NowUs;
            _progressDueUs = _loadBeganUs + ProgressEveryUs;
            ReadOn(_load, start);
        }
        else if (!state.IsLeader)
        {
            Lose(ErrorCode.NotLeaderOrFollower);
        }
    }

    /// <inheritdoc/>
    public override void HighWatermarkAdvanced()
    {
        _journal.ReleaseWritten();
        Host.Release();
    }

    /// <inheritdoc/>
    public override void TransactionEnded(long producerId, bool isCommit, long offset)
    {
        if (_codec.ReadTransactionEnd(producerId, isCommit) is { } record)
        {
            Host.Follow(record, offset);
        }
    }

    /// <inheritdoc/>
    public override void Failed(ErrorCode error) => Lose(error);

    /// <summary>Called when the partition is removed from this node.</summary>
    public override void Removed()
    {
        Lose(ErrorCode.NotLeaderOrFollower);
        _journal.Dispose();
    }

    /// <summary>Fails all waiting operations and abandons any load, at shutdown. Call on the owning loop.</summary>
    public void Stop(ErrorCode error) => Lose(error);

    private void Lose(ErrorCode error)
    {
        _leaderEpoch = -1;
        _load++;
        Host.Unload(error);
    }

    private void ReadOn(int load, long offset) => _background.Post(new ActionTask(() =>
    {
        try
        {
            var piece = _replay.Read(offset);
            Loop.Post(new ActionTask(() => Take(load, piece)));
        }
        catch (ShortageException e)
        {
            _replica.ReadFailed(e);
            _background.Post(new ActionTask(() => _background.Timers.Set(
                new ActionTimer(() => ReadOn(load, offset)), _background.NowUs + AgainUs)));
        }
        catch (Exception e) when (e is IOException or MalformedException)
        {
            if (e is IOException disk)
            {
                _replica.ReadFailed(disk);
            }

            Loop.Post(new ActionTask(() => GiveUp(load, e)));
        }
    }));

    private void Take(int load, ReplayedPiece<TRecord> piece)
    {
        // During shutdown, the state machine is unloaded while chunks may still be in flight.
        if (load != _load)
        {
            return;
        }

        foreach (var (record, offset) in piece.Records)
        {
            Host.Load(record, offset);
        }

        if (piece.IsLast && piece.NextOffset >= _journal.EndOffset)
        {
            Host.EndLoad(Loop.NowWallMs);
            if (_progressDueUs > _loadBeganUs + ProgressEveryUs)
            {
                Progress($"loaded {_replica.Partition} in {(Loop.NowUs - _loadBeganUs) / 1000} ms");
            }
        }
        else
        {
            NoteProgress(piece.NextOffset);
            ReadOn(load, piece.NextOffset);
        }
    }

    private void NoteProgress(long offset)
    {
        if (Loop.NowUs >= _progressDueUs)
        {
            _progressDueUs = Loop.NowUs + ProgressEveryUs;
            Progress($"loading {_replica.Partition}: at offset {offset} of {_journal.EndOffset}");
        }
    }

    // If the load was abandoned, as at shutdown, the log was closed under the reader and the error is expected.
    private void GiveUp(int load, Exception cause)
    {
        if (load == _load)
        {
            _report($"cannot load {_replica.Partition}: {cause.Message}");
            Host.Unload(ErrorCode.NotLeaderOrFollower);
        }
    }
}
