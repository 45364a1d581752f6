using System.Text;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions;
using Barnabas.Protocol.Records;
using Barnabas.Simulation.Checkers;

namespace Barnabas.Simulation.Replicas;

/// <summary>
/// An idempotent producer that retries one batch at a time with the presumed leader. Takes a new producer ID if acks=1 has lost records.
/// Owned by the simulator's thread.
/// </summary>
internal sealed class ReplicationProducer
{
    private const int RetryUs = 600_000;
    private readonly ReplicationWorld _world;
    private readonly Randomness _random;
    private readonly string _name;
    private readonly bool _usesAcksAll;
    private long _producerId;
    private int _sequence;
    private int _number;
    private long _attempt;
    private string[]? _values;
    private byte[] _batch = [];

    public ReplicationProducer(ReplicationWorld world, int index, Randomness random)
    {
        (_world, _name, _random) = (world, $"producer{index}", random);
        _usesAcksAll = index < 2;
        _producerId = 1000 * (index + 1);
        ActLater();
    }

    public bool IsDone => _values is null;

    private void ActLater() => _world.Events.After(1 + _random.Next(_random.Chance(0.1) ? 50_000 : 5_000), () =>
        {
            if (_values is null && !_world.IsHealing)
            {
                CreateBatch();
            }

            if (_values is not null)
            {
                Send();
            }
            else
            {
                ActLater();
            }
        });

    private void CreateBatch()
    {
        _values = new string[1 + _random.Next(3)];
        using var writer = new ByteWriter();
        using var builder = new RecordBatchBuilder(writer);
        builder.Begin(
            new BatchOptions
            {
                ProducerId = _producerId,
                ProducerEpoch = 0,
                BaseSequence = _sequence,
            }
        );
        for (var i = 0; i < _values.Length; i++)
        {
            _values[i] = $"{_name}-{_number++}-{new string('x', _random.Next(100))}";
            builder.Append(_world.Clock.WallMs, default, Encoding.UTF8.GetBytes(_values[i]));
        }

        builder.End();
        _batch = writer.Written.ToArray();
    }

    private void Send()
    {
        var attempt = ++_attempt;
        if (_world.FindLeader() is { } leader)
        {
            var incarnation = leader.Incarnation;
            _world.Events.After(_world.DelayUs(), () => leader.Receive(incarnation, () => Serve(leader, attempt)));
        }

        // Retry after a timeout or a broken connection.
        _world.Events.After(RetryUs, () =>
        {
            if (attempt == _attempt)
            {
                Send();
            }
        });
    }

    private void Serve(ReplicaNode leader, long attempt)
    {
        if (leader.Replica is not { } replica)
        {
            return;
        }

        var part = new PartitionAppend { Replica = replica };
        part.ReplaceBatch(_batch);
        var incarnation = leader.Incarnation;
        var waitsForIsr = _usesAcksAll && _world.Bug != ReplicationBug.AcknowledgedByLeaderAlone;
        var group = new Group(() =>
            _world.Events.After(_world.DelayUs(), () => leader.Receive(incarnation, () => OnResponse(attempt, part)))
        );
        var task = new AppendTask();
        task.Begin(replica.Shard, group, waitsForIsr, timeoutMs: 100 + _random.Next(600));
        task.Add(part);
        replica.Shard.Loop.Post(task);
    }

    private void OnResponse(long attempt, PartitionAppend part)
    {
        if (attempt != _attempt || _values is null)
        {
            return;
        }

        _attempt++;
        _world.Log($"{_name}: {part.Error} for sequence {_sequence}, {_values.Length} records at {part.BaseOffset}");
        switch (part.Error)
        {
            case ErrorCode.None:
                if (_usesAcksAll)
                {
                    _world.Acknowledge(part.BaseOffset, _values);
                }

                _sequence += _values.Length;
                _values = null;
                break;
            case ErrorCode.OutOfOrderSequenceNumber:
                Invariant.ProducerState.Require(!_usesAcksAll, $"{_name}: {part.Error} for {_values[0]} with sequence {_sequence}");
                _producerId++;
                _sequence = 0;
                _values = null;
                break;
            case ErrorCode.NotLeaderOrFollower
            or ErrorCode.KafkaStorageError
            or ErrorCode.RequestTimedOut
            or ErrorCode.NotEnoughReplicas
            or ErrorCode.NotEnoughReplicasAfterAppend:
                break;
            default:
                throw new ViolationException(Invariant.ExpectedErrors, $"{_name}: {part.Error} for {_values[0]}");
        }

        ActLater();
    }

    private sealed class Group : AppendGroup
    {
        private readonly Action _done;

        public Group(Action done)
        {
            _done = done;
            Arm(1);
        }

        protected override void OnAppended() { }

        protected override void OnAcknowledged() => _done();
    }
}
