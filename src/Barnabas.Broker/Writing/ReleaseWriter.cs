using Barnabas.Base;
using Barnabas.Broker.Peers;
using Barnabas.Broker.Traffic;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Schedules;
using Barnabas.Messages;
using Barnabas.Protocol.Records;

namespace Barnabas.Broker.Writing;

/// <summary>
/// Appends the batch of a release with acks=all: directly if this broker leads the partition, and with a Produce request otherwise.
/// Immutable; any thread may use it.
/// </summary>
internal sealed class ReleaseWriter(int nodeId, ReplicaTable replicas, BrokerConnections brokers, BrokerTraffic? traffic)
{
    /// <summary>
    /// The maximum wait for the destination's ISR. It is short, because the responses to other releases on the connection wait behind it.
    /// </summary>
    private const int AckTimeoutMs = 2_000;

    /// <summary>The maximum wait for a response, after which the connection is closed.</summary>
    private const int RequestTimeoutMs = 15_000;

    /// <inheritdoc cref="SchedulerDependencies.Send"/>
    public void Write(ScheduleDestination destination, int partition, ReadOnlyMemory<byte> batch, Action<ErrorCode> done)
    {
        var topic = destination.Topic;
        if (topic.Partitions[partition].Leader is var leader && leader != nodeId)
        {
            var request = new ProduceRequest
            {
                Acks = -1,
                TimeoutMs = AckTimeoutMs,
                TopicData =
                [
                    new()
                    {
                        Name = topic.Name,
                        TopicId = topic.Id,
                        PartitionData = [new() { Index = partition, Records = batch.ToArray() }],
                    },
                ],
            };
            brokers.Send<ProduceResponse>(leader, request, RequestTimeoutMs, response =>
                done(response?.Responses is [{ PartitionResponses: [var result] }] ? result.ErrorCode : ErrorCode.NetworkException)
            );
        }
        else if (replicas.Find(topic.Id, partition) is { } replica)
        {
            new LocalAppend(replica, batch.Span, traffic, done).Post();
        }
        else
        {
            done(ErrorCode.NotLeaderOrFollower);
        }
    }

    /// <summary>The append of one batch to a local replica. Owned by that replica's shard once it is posted.</summary>
    private sealed class LocalAppend : AppendGroup
    {
        private readonly PartitionAppend _part;
        private readonly BrokerTraffic? _traffic;
        private readonly Action<ErrorCode> _done;

        public LocalAppend(Replica replica, ReadOnlySpan<byte> batch, BrokerTraffic? traffic, Action<ErrorCode> done)
        {
            Check.That(RecordBatchHeader.TryRead(batch, out var header));
            _part = new PartitionAppend { Replica = replica, Header = header };
            _traffic = traffic;
            _done = done;
            _part.NeedsFinalRejection = header.HasProducerId;
            _part.ReplaceBatch(batch);
        }

        public void Post()
        {
            var task = new AppendTask();
            task.Begin(_part.Replica!.Shard, this, committed: true, AckTimeoutMs);
            task.Add(_part);
            Arm(1);
            task.Shard.Loop.Post(task);
        }

        protected override void OnAppended() { }

        protected override void OnAcknowledged()
        {
            var error = _part.Error;
            if (_traffic is { IsEnabled: true })
            {
                _traffic.GetTopic(_part.Replica!).RecordProduce(_part.Header.RecordCount, _part.Batch.Length, error);
            }

            _part.Reset();
            _done(error);
        }
    }
}
