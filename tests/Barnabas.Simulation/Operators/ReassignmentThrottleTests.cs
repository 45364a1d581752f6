using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Simulation.Operators;

/// <summary>Measures a throttled partition reassignment on the simulated clock.</summary>
public sealed class ReassignmentThrottleTests
{
    private const int BytesPerSecond = 500;

    [Theory, InlineData("leader"), InlineData("follower")]
    [Trait("Category", "Slow")]
    public void Throttle_on_either_side_limits_a_reassignment_to_the_configured_rate(string side)
    {
        Check.OnFailure = _ => { };
        var world = new OperatorWorld(1, ClusterLayout.OneController);

        // The throttle applies between fetches, so each fetch must be a small part of the log.
        Array.ForEach(world.Brokers, broker => broker.Settings["replica.fetch.max.bytes"] = "200");
        world.StartAll();
        var topic = world.AddTopic("moved", maxReplicas: 1);
        for (var i = 0; i < 60; i++)
        {
            Assert.True(world.TryWrite(topic));
        }

        var (source, target) = (world.Brokers[0], world.Brokers[1]);
        SetConfig(world, ConfigKind.Broker, "", $"{side}.replication.throttled.rate", $"{BytesPerSecond}");
        SetConfig(world, ConfigKind.Topic, topic.Name, $"{side}.replication.throttled.replicas", "*");
        var logBytes = source.Node!.Find(topic.Id, 0)!.View.GetEndPosition(0);

        var startUs = world.Clock.MonotonicUs;
        world.Call<AlterPartitionReassignmentsResponse>(
            source,
            new AlterPartitionReassignmentsRequest
            {
                Topics = [new() { Name = topic.Name, Partitions = [new() { PartitionIndex = 0, Replicas = [target.Id] }] }],
            }
        );
        world.Require(() => target.Node!.Find(topic.Id, 0) is { State.IsLeader: true }, "the reassignment completes");

        // The throttle allows a burst of one second, and the last fetch does not wait for its own bytes.
        var expectedSeconds = (double)logBytes / BytesPerSecond;
        Assert.InRange((world.Clock.MonotonicUs - startUs) / 1e6, expectedSeconds - 1.5, expectedSeconds + 1);
    }

    private static void SetConfig(OperatorWorld world, ConfigKind kind, string resource, string key, string value)
    {
        var response = world.Call<IncrementalAlterConfigsResponse>(
            world.Brokers[0],
            new IncrementalAlterConfigsRequest
            {
                Resources =
                [
                    new()
                    {
                        ResourceType = (sbyte)kind,
                        ResourceName = resource,
                        Configs = [new() { Name = key, Value = value }],
                    },
                ],
            }
        );
        Assert.Equal(ErrorCode.None, response?.Responses[0].ErrorCode);
    }
}
