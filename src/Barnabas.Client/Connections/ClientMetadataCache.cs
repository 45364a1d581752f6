using System.Collections.Frozen;
using Barnabas.Base.Loops;
using Barnabas.Messages;

namespace Barnabas.Client.Connections;

/// <summary>
/// Caches the cluster metadata. It refreshes periodically and on demand, with a backoff that grows while nothing changes. Owned by the
/// client's loop; any thread may read <see cref="View"/>.
/// </summary>
internal sealed class ClientMetadataCache
{
    private const short FirstVersionWithTopicIds = 10;
    private readonly ClientCore _core;
    private readonly HashSet<string> _used = new(StringComparer.Ordinal);
    private readonly LoopTimer _refreshTimer;
    private List<Action<CallFailure?>> _waiting = [];
    private long _lastRequestUs = long.MinValue / 2;
    private int _unchangedRefreshes;
    private RetryingRequest<MetadataResponse>? _inFlight;
    private bool _isRefreshRequested;
    private volatile ClusterView _view = ClusterView.Empty;

    public ClientMetadataCache(ClientCore core)
    {
        _core = core;
        _refreshTimer = new LoopTimer(core.Loop, SendRequest);
    }

    /// <summary>The latest metadata.</summary>
    public ClusterView View => _view;

    /// <summary>Whether requests allow automatic topic creation.</summary>
    public bool AllowAutoCreateTopics { get; init; }

    /// <summary>Called on the loop after each successful refresh.</summary>
    public Action? Changed { get; set; }

    /// <summary>The failure of the last refresh, or null if it succeeded.</summary>
    public CallFailure? LastFailure { get; private set; }

    /// <summary>When the last refresh completed or failed, in monotonic microseconds.</summary>
    public long LastRefreshUs { get; private set; } = long.MinValue;

    /// <summary>Why the running refresh is being retried, or null. Read it on the loop.</summary>
    public CallFailure? PendingFailure => _inFlight?.LastFailure;

    /// <summary>The number of refreshes started.</summary>
    public int Requests { get; private set; }

    /// <summary>Includes a topic in future refreshes. Returns false if the topic was already included.</summary>
    public bool AddTopic(string topic)
    {
        _core.Loop.CheckOwned();
        var isNew = _used.Add(topic);
        if (isNew)
        {
            _unchangedRefreshes = 0;
        }

        return isNew;
    }

    /// <summary>Excludes a topic from future refreshes.</summary>
    public void RemoveTopic(string topic) => _used.Remove(topic);

    /// <summary>Returns the address of a partition's leader, or null if it is unknown.</summary>
    public BrokerAddress? FindLeader(string topic, int partition)
    {
        var view = _view;
        return
            view.Topics.TryGetValue(topic, out var found)
            && partition < found.Partitions.Length
            && view.Brokers.TryGetValue(found.Partitions[partition].Leader, out var broker)
            ? broker
            : null;
    }

    /// <summary>Requests a refresh, subject to the backoff.</summary>
    public void Refresh()
    {
        _core.Loop.CheckOwned();
        _isRefreshRequested = true;
        if (_inFlight is null)
        {
            var sinceMs = (_core.Loop.NowUs - _lastRequestUs) / 1000;
            var backoffMs = _unchangedRefreshes == 0 ? 0 : _core.GetRetryBackoffMs(_unchangedRefreshes);
            if (sinceMs >= backoffMs)
            {
                SendRequest();
            }
            else
            {
                _refreshTimer.Set(backoffMs - sinceMs);
            }
        }
    }

    /// <summary>Registers a one-time callback for the completion of the next refresh.</summary>
    public void OnNextRefresh(Action<CallFailure?> callback) => _waiting.Add(callback);

    private void SendRequest()
    {
        if (_inFlight is not null)
        {
            return;
        }

        _isRefreshRequested = false;
        _lastRequestUs = _core.Loop.NowUs;
        Requests++;
        string[] topics = [.. _used];
        _inFlight = new RetryingRequest<MetadataResponse>
        {
            Target = RequestTarget.Any,
            MinVersion = FirstVersionWithTopicIds,
            CreateRequest = _ => new MetadataRequest
            {
                Topics = [.. topics.Select(topic => new MetadataRequest.MetadataRequestTopic { Name = topic })],
                AllowAutoTopicCreation = AllowAutoCreateTopics,
            },
            GetError = response => response.ErrorCode,
            OnCompleted = OnResponse,
        };
        _inFlight.Start(_core, _core.Settings.RequestTimeoutMs);
    }

    private void OnResponse(MetadataResponse? response, CallFailure? failure)
    {
        _inFlight = null;
        LastFailure = failure;
        LastRefreshUs = _core.Loop.NowUs;
        _unchangedRefreshes++;
        if (failure is null && Merge(response!))
        {
            _unchangedRefreshes = 0;
        }

        _refreshTimer.Set(_core.Settings.MaxMetadataAgeMs);
        var waiting = _waiting;
        _waiting = [];
        foreach (var callback in waiting)
        {
            callback(failure);
        }

        if (failure is null)
        {
            Changed?.Invoke();
        }

        if (_isRefreshRequested)
        {
            Refresh();
        }
    }

    /// <summary>Replaces the view, and returns whether a broker, topic or leader changed.</summary>
    private bool Merge(MetadataResponse response)
    {
        var before = _view;
        var hasChanged = before.Brokers.Count != (response.Brokers?.Count ?? 0);
        var brokers = new Dictionary<int, BrokerAddress>();
        foreach (var broker in response.Brokers ?? [])
        {
            var address = new BrokerAddress(broker.Host, broker.Port);
            brokers[broker.NodeId] = address;
            hasChanged |= !before.Brokers.TryGetValue(broker.NodeId, out var known) || known != address;
        }

        var topics = new Dictionary<string, TopicView>(StringComparer.Ordinal);
        foreach (var topic in response.Topics ?? [])
        {
            var known = before.Topics.GetValueOrDefault(topic.Name!);
            var view = CreateTopicView(topic, known);
            topics[view.Name] = view;
            hasChanged |=
                known is null || known.Id != view.Id || !known.Partitions.AsSpan().SequenceEqual(view.Partitions, LeaderComparer.Instance);
        }

        _view = new ClusterView
        {
            Brokers = brokers.ToFrozenDictionary(),
            Topics = topics.ToFrozenDictionary(StringComparer.Ordinal),
            ClusterId = response.ClusterId,
            ControllerId = response.ControllerId,
        };
        _core.Endpoints.IsBootstrapping = false;
        return hasChanged;
    }

    private static TopicView CreateTopicView(MetadataResponse.MetadataResponseTopic topic, TopicView? known)
    {
        var partitions = new PartitionView[topic.Partitions?.Count ?? 0];
        Array.Fill(partitions, PartitionView.Unknown);
        foreach (var partition in topic.Partitions ?? [])
        {
            var index = partition.PartitionIndex;
            if (index < 0 || index >= partitions.Length)
            {
                continue; // The broker omitted partitions, which remain without a leader.
            }

            var view = new PartitionView(partition.LeaderId, partition.LeaderEpoch, [.. partition.ReplicaNodes ?? []]);

            // A broker with stale metadata reports a former leader, so keep the entry with the higher leader epoch. That requires topic
            // IDs, which a cluster upgraded to Kafka 2.8 may lack: without them, a lower epoch can belong to a recreated topic.
            var isStale =
                known is not null
                && known.Id == topic.TopicId
                && known.Id != default
                && index < known.Partitions.Length
                && known.Partitions[index].LeaderEpoch > view.LeaderEpoch;
            partitions[index] = isStale ? known!.Partitions[index] : view;
        }

        return new TopicView(topic.Name!, topic.TopicId, topic.ErrorCode, partitions);
    }

    private sealed class LeaderComparer : IEqualityComparer<PartitionView>
    {
        public static LeaderComparer Instance { get; } = new();

        public bool Equals(PartitionView? x, PartitionView? y) => x!.Leader == y!.Leader && x.LeaderEpoch == y.LeaderEpoch;

        public int GetHashCode(PartitionView view) => view.LeaderEpoch;
    }
}
