using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;
using Barnabas.Protocol.Mirroring;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Clusters;

namespace Barnabas.Simulation.Mirroring;

/// <summary>Sends the requests of the mirror commands to one cluster, and repeats each step until it succeeds. Owned by its loop.</summary>
/// <param name="world">The cluster.</param>
/// <param name="topic">The topic whose state the operator changes and observes.</param>
internal sealed class MirrorOperator(WholeClusterWorld world, string topic = WholeClusterWorld.Topic)
    : ClusterClient(world, world.Connections, world.Random.Split())
{
    public const string Mirror = "dr";

    /// <summary>Shorter than the default of <c>barnabas mirror promote</c>.</summary>
    private const int IdleMs = 500;

    private readonly Queue<Action> _steps = [];

    /// <inheritdoc/>
    public override bool IsDone => _steps.Count == 0;

    /// <summary>Changes keys of the mirror. A null value deletes its key.</summary>
    public void SetMirror(params (string Key, string? Value)[] keys) =>
        Set(ConfigResource.ClusterDefault, [.. keys.Select(pair => (MirrorKeys.GetBrokerKey(Mirror, pair.Key), pair.Value))]);

    /// <summary>Changes the topic's state and other keys.</summary>
    public void SetState(MirrorState state, params (string Key, string? Value)[] keys) =>
        Set(
            new ConfigResource(ConfigKind.Topic, topic),
            [(MirrorTopicSettings.StateKey, MirrorTopicSettings.FormatState(state)), .. keys],
            state switch
            {
                MirrorState.Truncating => MirrorState.Mirroring,
                MirrorState.Promoting => MirrorState.Promoted,
                _ => null,
            }
        );

    /// <summary>Removes the mirror keys of a promoted topic whose mirror is deleted.</summary>
    public void Detach() => Set(new ConfigResource(ConfigKind.Topic, topic), [(MirrorTopicSettings.NameKey, null)]);

    /// <summary>Waits for a condition outside the cluster.</summary>
    public void Await(Func<bool> condition) => _steps.Enqueue(() => Continue(condition()));

    /// <summary>Waits until the leaders of all partitions report a condition.</summary>
    public void AwaitLeaders(Func<DescribeStatisticsResponse.Mirrored, bool> condition) =>
        _steps.Enqueue(() =>
        {
            var (reports, pending) = (new List<DescribeStatisticsResponse.Mirrored>(), World.Size);
            for (var node = 1; node <= World.Size; node++)
            {
                Send<DescribeStatisticsResponse>(node, new DescribeStatisticsRequest { Kind = (sbyte)StatisticsKind.Mirrors }, reply =>
                {
                    reports.AddRange(reply?.Mirrors.SelectMany(mirror => mirror.Partitions).Where(report => report.Topic == topic) ?? []);
                    if (--pending == 0)
                    {
                        Continue(
                            reports.OrderByDescending(report => report.LeaderEpoch).DistinctBy(report => report.Partition).Count(condition)
                                == WholeClusterWorld.Partitions
                        );
                    }
                });
            }
        });

    /// <summary>Runs an action after the preceding steps. The action may add steps.</summary>
    public void Then(Action action) =>
        _steps.Enqueue(() =>
        {
            action();
            Continue(isStepDone: true);
        });

    /// <summary>Deletes the topic, so that the mirror copies it again.</summary>
    public void DeleteTopic(Uuid topicId) =>
        _steps.Enqueue(() =>
            Send<DeleteTopicsResponse>(
                RandomNode,
                new DeleteTopicsRequest { Topics = [new() { Name = null, TopicId = topicId }], TimeoutMs = 1_000 },
                reply => Continue(reply?.Responses[0].ErrorCode is ErrorCode.None or ErrorCode.UnknownTopicId)
            )
        );

    /// <summary>Waits as a planned promotion does, once its source has no producers. Also ends if the topic fails.</summary>
    public void AwaitIdleSource()
    {
        var startUs = 0L;
        Await(() => (startUs = World.Clock.MonotonicUs) > 0);
        AwaitLeaders(report =>
            report.State == (sbyte)MirrorState.Failed
            || (
                report is { Lag: 0, Error: "", OpenTransactions: [], SourceUnchangedMs: >= IdleMs }
                && SourceConfirmation.IsCurrent(report.SourceAgeMs, (World.Clock.MonotonicUs - startUs) / 1000)
            )
        );
    }

    /// <inheritdoc/>
    protected override void SendNext() => (_steps.TryPeek(out var step) ? step : Backoff)();

    private void Set(ConfigResource resource, (string Key, string? Value)[] keys, MirrorState? nextState = null)
    {
        var mayBeApplied = false;
        var changes = new IncrementalAlterConfigsRequest.AlterConfigsResource
        {
            ResourceType = (sbyte)resource.Kind,
            ResourceName = resource.Name,
        };
        changes.Configs.AddRange(
            keys.Select(pair => new IncrementalAlterConfigsRequest.AlterableConfig
            {
                Name = pair.Key,
                Value = pair.Value,
                ConfigOperation = (sbyte)(pair.Value is null ? 1 : 0),
            })
        );
        _steps.Enqueue(() =>
            Send<IncrementalAlterConfigsResponse>(RandomNode, new IncrementalAlterConfigsRequest { Resources = [changes] }, reply =>
            {
                // The brokers may have moved on after an attempt without a response, including an attempt of the forwarding broker.
                mayBeApplied |=
                    nextState is not null && World.Hosts.Any(host => host.Node?.Image.Configs.FindMirrorTopic(topic)?.State == nextState);
                var result = reply?.Responses[0];
                World.Log($"the operator sets {string.Join(", ", keys)}: {result?.ErrorCode}");
                Invariant.ExpectedErrors.Require(
                    mayBeApplied || result?.ErrorCode is not (ErrorCode.InvalidConfig or ErrorCode.InvalidRequest),
                    $"{result!.ErrorMessage}"
                );
                mayBeApplied = true;
                Continue(result?.ErrorCode is ErrorCode.None or ErrorCode.InvalidConfig);
            })
        );
    }

    private void Continue(bool isStepDone)
    {
        if (isStepDone)
        {
            _steps.Dequeue();
        }

        Backoff();
    }
}
