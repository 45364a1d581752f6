using Barnabas.Broker.Platform;
using Barnabas.Messages;
using Barnabas.Protocol.Fetching;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Network;
using static Barnabas.Tests.Broker.Handlers.PartitionServer;

namespace Barnabas.Tests.Broker.Handlers;

/// <summary>Tests when a follower's session returns a high watermark without records. Partition 1 carries the other traffic.</summary>
public sealed class FollowerHighWatermarkTests
{
    private const int LongWaitMs = 600_000;

    [Fact]
    public async Task High_watermark_is_deferred_but_arrives_while_another_partition_has_traffic()
    {
        await using var follower = await Follower.StartAsync(servesConsumers: false);

        // A poll can be due at any time, so one attempt does not suffice.
        Polling.Until(() => follower.Commit() != follower.FetchOtherPartition());
        Polling.Until(() => follower.FetchOtherPartition() == follower.EndOffset);
    }

    [Theory, InlineData(0), InlineData(1)]
    public async Task Response_without_records_has_the_high_watermark(int waitMs)
    {
        await using var follower = await Follower.StartAsync(servesConsumers: false);
        for (var round = 0; round < 20; round++)
        {
            Assert.Equal(follower.Commit(), follower.FetchOnce(waitMs));
        }
    }

    [Fact]
    public async Task Follower_that_serves_consumers_gets_the_high_watermark_with_the_next_response()
    {
        await using var follower = await Follower.StartAsync(servesConsumers: true);
        for (var round = 0; round < 20; round++)
        {
            Assert.Equal(follower.Commit(), follower.FetchOtherPartition());
        }
    }

    [Theory, InlineData(2), InlineData(3)]
    public async Task Follower_gets_the_high_watermark_with_the_next_response_if_the_ISR_has_no_spare_member(int isrSize)
    {
        await using var follower = await Follower.StartAsync(servesConsumers: false);
        await follower.Server.OnShard(0, replica =>
            replica.UpdateState(
                replica.State with
                {
                    Isr = [.. Enumerable.Range(1, isrSize)],
                    ReplicaCount = 3,
                    Config = replica.State.Config with { MinInsyncReplicas = isrSize },
                }
            )
        );
        for (var round = 0; round < 20; round++)
        {
            var endOffset = follower.Commit();
            if (isrSize == 3)
            {
                // The other follower commits the record while this one's session has nothing to do for the partition.
                follower.FetchOtherPartition();
                await follower.Server.OnShard(0, replica => replica.Followers.OnFetch(3, replica.State.LeaderEpoch, endOffset, -1, 0, -1));
                Polling.Until(() => follower.Server.Table.Find("t", 0)!.View.HighWatermark == endOffset);

                // The turn that has published the view also notifies the session.
                await follower.Server.OnShard(0, _ => { });
            }

            Assert.Equal(endOffset, follower.FetchOtherPartition());
        }
    }

    private sealed class Follower(PartitionServer server) : IAsyncDisposable
    {
        private readonly TestClient _client = server.Connect();
        private readonly OutgoingFetchSession _session = new();
        private readonly long[] _ends = [0, 0];
        private readonly HashSet<int> _changed = [0, 1];
        private long _highWatermark;

        public PartitionServer Server => server;

        public long EndOffset => _ends[0];

        public static async Task<Follower> StartAsync(bool servesConsumers)
        {
            var server = new PartitionServer(IoLoopGroup.DefaultKind, selectsPreferredReplica: servesConsumers);
            await server.OnShard(0, replica => replica.UpdateState(replica.State with { Isr = [1, 2] }));
            return new Follower(server);
        }

        /// <summary>Replicates a record of partition 0, which the next fetch commits. Returns that high watermark.</summary>
        public long Commit()
        {
            WriteAndFetch(0);
            return EndOffset;
        }

        public long FetchOtherPartition() => WriteAndFetch(1);

        /// <summary>Fetches, and returns the latest high watermark that the follower has received for partition 0.</summary>
        public long FetchOnce(int waitMs)
        {
            var request = Fetch(waitMs, [.. _changed.Select(partition => (partition, _ends[partition]))]);
            (request.ReplicaState.ReplicaId, request.ReplicaState.ReplicaEpoch) = (2, 2);
            _session.Complete(request);
            _changed.Clear();
            var response = _client.Call<FetchResponse>(request, 16);
            _session.OnResponse(response.SessionId);
            var partitions = response.Responses.SelectMany(topic => topic.Partitions);
            return _highWatermark = partitions.FirstOrDefault(each => each.PartitionIndex == 0)?.HighWatermark ?? _highWatermark;
        }

        public ValueTask DisposeAsync()
        {
            _client.Dispose();
            return server.DisposeAsync();
        }

        private long WriteAndFetch(int partition)
        {
            _client.Call<ProduceResponse>(Produce(1, (partition, Batch("v"))), 9);
            FetchOnce(LongWaitMs);
            _ends[partition]++;
            _changed.Add(partition);
            return _highWatermark;
        }
    }
}
