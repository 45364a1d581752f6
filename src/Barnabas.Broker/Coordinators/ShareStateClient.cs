using Barnabas.Base;
using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Broker.ControllerClient;
using Barnabas.Broker.Peers;
using Barnabas.Broker.ShareState;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.ShareState;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Broker.Coordinators;

/// <summary>
/// Sends the requests of group coordinators and partition leaders to the share coordinators, on this broker or another. It creates the
/// state topic on first use, batches the requests for one broker, and retries for <see cref="RetryForMs"/>. Owned by the loop of its
/// connections; any thread may send.
/// </summary>
/// <param name="local">This broker's coordinators.</param>
/// <param name="nodeId">This broker's ID.</param>
/// <param name="brokers">Dedicated connections, because a response waits for replication and delays those after it.</param>
/// <param name="topics">Creates the state topic.</param>
internal sealed class ShareStateClient(ShareCoordinators local, int nodeId, BrokerConnections brokers, AutoTopicCreator topics)
{
    private const int RetryForMs = 10_000,
        RequestTimeoutMs = 10_000;

    private static readonly RetryBackoff Backoff = new(InitialMs: 20, MaxMs: 1_000);

    private static readonly ShareStateResult Unavailable = new(
        ErrorCode.CoordinatorNotAvailable,
        "No share coordinator responded. Retry the request."
    );

    // The calls that the next flush sends. A request names one group, and each partition at most once.
    private readonly Dictionary<(int BrokerId, ApiKey Api, string GroupId), Dictionary<SharePartitionKey, Call>> _batches = [];
    private volatile bool _isStopped;

    private Loop Loop => brokers.Loop;

    /// <inheritdoc cref="ShareStateSender"/>
    public void Send(ShareStateRequest request, Action<ShareStateResult> done) => Route(new Call(this, request, done));

    /// <summary>Fails the pending and all later requests. Any thread may call it.</summary>
    public void Stop()
    {
        _isStopped = true;
        brokers.Close();
    }

    private void Route(Call call)
    {
        var topic = local.Image.Topics.Find(SharePartitionKey.StateTopic);
        var leader = topic?.Partitions[CoordinatorPartition.GetPartition(call.Request.Key.ToString(), topic.Partitions.Length)].Leader;
        if (_isStopped || leader == PartitionImage.NoLeader)
        {
            call.Complete(Unavailable);
        }
        else if (leader is not { } brokerId)
        {
            topics.Prepare(SharePartitionKey.StateTopic, () => call.Complete(Unavailable));
        }
        else if (brokerId == nodeId)
        {
            local.Post(call.Request, call.Complete);
        }
        else
        {
            Loop.Post(new ActionTask(() => AddToBatch(brokerId, call)));
        }
    }

    private void AddToBatch(int brokerId, Call call)
    {
        var key = (brokerId, call.Request.Api, call.Request.Key.GroupId);
        if (_batches.GetValueOrDefault(key)?.ContainsKey(call.Request.Key) == true)
        {
            Flush();
        }

        if (_batches.Count == 0)
        {
            // The calls that are already queued on the loop run first, and join the batches.
            Loop.Post(new ActionTask(Flush));
        }

        (_batches.TryGetValue(key, out var batch) ? batch : _batches[key] = []).Add(call.Request.Key, call);
    }

    private void Flush()
    {
        foreach (var ((brokerId, api, groupId), calls) in _batches)
        {
            ShareStateWire
                .Get(api)
                .Send(brokers, brokerId, groupId, calls.Values.Select(call => call.Request), RequestTimeoutMs, results =>
                {
                    foreach (var (topicId, partition, result) in results)
                    {
                        if (calls.Remove(new SharePartitionKey(groupId, topicId, partition), out var call))
                        {
                            call.Complete(result);
                        }
                    }

                    foreach (var call in calls.Values)
                    {
                        call.Complete(Unavailable);
                    }
                });
        }

        _batches.Clear();
    }

    // A coordinator whose metadata lags does not know a new topic yet.
    private bool ShouldRetry(SharePartitionKey key, ShareStateResult result) =>
        !_isStopped
        && (
            result.IsUnavailable
            || (result.Error == ErrorCode.UnknownTopicOrPartition && local.Image.Topics.Find(key.TopicId)?.Find(key.Partition) is not null)
        );

    /// <summary>A request and its retries. Owned by the component that works on the current attempt.</summary>
    private sealed class Call(ShareStateClient client, ShareStateRequest request, Action<ShareStateResult> done) : TimerEntry
    {
        private long _giveUpUs;
        private long _backoffMs;

        public ShareStateRequest Request => request;

        public void Complete(ShareStateResult result)
        {
            if (client.ShouldRetry(request.Key, result))
            {
                client.Loop.Post(new ActionTask(() => BackOff(result)));
            }
            else
            {
                done(result);
            }
        }

        public override void Fire()
        {
            if (request.IsAbandoned?.Invoke() == true)
            {
                done(Unavailable);
            }
            else
            {
                client.Route(this);
            }
        }

        private void BackOff(ShareStateResult result)
        {
            var loop = client.Loop;
            _giveUpUs = _backoffMs == 0 ? loop.DueIn(RetryForMs) : _giveUpUs;
            _backoffMs = Backoff.GetNextDelayMs(_backoffMs);
            if (loop.NowUs >= _giveUpUs)
            {
                done(result);
            }
            else
            {
                loop.Timers.Set(this, loop.DueIn(_backoffMs));
            }
        }
    }
}
