using Barnabas.Base;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Partitions.Extensions;

namespace Barnabas.Tests.Cluster.Partitions;

public sealed class ReplicaExtensionTests : IDisposable
{
    private readonly ReplicaFixture _fixture = new(isr: [1]);
    private readonly List<string> _calls = [];

    public ReplicaExtensionTests() => _fixture.Replica.Shard.ExtensionFactories = [CreateFactory("first"), CreateFactory("second")];

    public void Dispose() => _fixture.Dispose();

    [Fact]
    public void Ordinary_topic_has_no_extension()
    {
        Enable();
        Assert.Null(_fixture.Replica.Extensions.Find<ReplicaExtension>());
    }

    [Fact]
    public void Extensions_are_created_once_and_run_in_the_order_of_their_factories()
    {
        Enable("second");
        Enable("first", "second");
        Assert.Equal(ErrorCode.None, _fixture.Append().Result);
        _fixture.Turn(() => _fixture.Replica.Fail(new ReplicaFailure(ErrorCode.NotLeaderOrFollower, "removed")));

        string[] steps = ["state", "admit", "appended", "committed", "failed"];
        Assert.Equal(["second state", .. steps.SelectMany(step => new[] { $"first {step}", $"second {step}" })], _calls);
    }

    [Fact]
    public void Batch_that_one_extension_rejects_reaches_neither_the_next_nor_the_log()
    {
        Enable("first", "second", "rejecting");
        Assert.Equal(ErrorCode.PolicyViolation, _fixture.Append().Result);
        Assert.Equal(["first state", "second state", "first admit"], _calls);
        Assert.Equal(0, _fixture.View.LogEndOffset);
    }

    private void Enable(params object[] features) =>
        _fixture.UpdateState(state => state with { Config = state.Config with { FeatureSettings = [.. features] } });

    private ReplicaExtensionFactory CreateFactory(string name) =>
        replica => replica.State.Config.FeatureSettings.Contains(name) ? new Recorder(call => _calls.Add($"{name} {call}")) : null;

    private sealed class Recorder(Action<string> record) : ReplicaExtension
    {
        public override void OnStateChanged(ReplicaState state) => record("state");

        public override bool Admit(PartitionAppend part)
        {
            record("admit");
            if (part.Replica!.State.Config.FeatureSettings.Contains("rejecting"))
            {
                part.Reject(ErrorCode.PolicyViolation);
            }

            return part.Error == ErrorCode.None;
        }

        public override void OnAppended(ReadOnlySpan<byte> batch) => record("appended");

        public override void OnHighWatermarkAdvanced() => record("committed");

        public override void OnFailed(ErrorCode error) => record("failed");
    }
}
