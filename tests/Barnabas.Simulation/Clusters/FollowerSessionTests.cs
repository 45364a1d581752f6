using Barnabas.Base;
using Barnabas.Broker.Handlers.Fetching;
using Barnabas.Broker.Network;
using Barnabas.Broker.Node;
using Barnabas.Messages;
using Barnabas.Messages.Views;
using Barnabas.Simulation.Faults;

namespace Barnabas.Simulation.Clusters;

/// <summary>Tests followers that lose their fetch session, or get none.</summary>
public sealed class FollowerSessionTests
{
    private readonly List<List<(Uuid TopicId, int Partition)>> _requests = [];
    private int _disconnections;

    [Fact]
    public void Follower_without_a_session_lists_the_partition_that_has_returned_records_last()
    {
        var world = Start(slots: 0);
        world.CreateTopic("idle", world.Size);
        var writer = new ClusterWriter(world, 0, world.Connections, world.Random.Split());
        writer.Start();
        world.RunFor(WholeClusterWorld.SettledMs);

        var written = (world.TopicId, 0);
        var request = _requests.Last(partitions => partitions.Contains(written));
        Assert.NotEqual(written, request[0]);
        Assert.Equal(written, request[^1]);
    }

    [Fact]
    public void Follower_closes_its_previous_session_after_a_reconnection()
    {
        var world = Start(slots: 1000);
        var leader = world.Hosts.Single(host => host.Node!.Find(world.TopicId, 0)?.State.IsLeader == true);
        _disconnections = 20;
        world.RunUntil(() => _disconnections == 0, "the followers have lost their connections");
        world.RunFor(WholeClusterWorld.SettledMs);
        Assert.Equal(world.Size - 1, PrivateField<BrokerStage, FetchSessionCache>.Get(leader.Node!.Broker).Count);
    }

    private WholeClusterWorld Start(int slots)
    {
        var settings = new Dictionary<string, string> { ["max.incremental.fetch.session.cache.slots"] = $"{slots}" };
        var world = new WholeClusterWorld(0, cutsPowerOfAll: false, ClusterKind.DedicatedControllers, settings: settings)
        {
            WrapBrokerHandler = handler => handler is FetchHandler ? new Interceptor(this, handler) : handler,
        };
        world.Bootstrap();
        world.CreateTopic();
        world.RunFor(WholeClusterWorld.SettledMs);
        return world;
    }

    private sealed class Interceptor(FollowerSessionTests test, IRequestHandler inner) : IRequestHandler
    {
        public ApiKey Key => inner.Key;

        public void Handle(Request request)
        {
            if (test._disconnections > 0)
            {
                test._disconnections--;
                request.CompleteAndClose("injected fault");
                return;
            }

            test._requests.Add([]);
            var cursor = FetchRequestView.Parse(request.Body, 0, request.ApiVersion).Cursor();
            while (cursor.NextTopic())
            {
                while (cursor.NextPartition())
                {
                    test._requests[^1].Add((cursor.TopicId, cursor.Partition));
                }
            }

            inner.Handle(request);
        }
    }
}
