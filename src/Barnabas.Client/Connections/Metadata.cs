using System.Collections.Frozen;
using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Messages;

namespace Barnabas.Client.Connections;

/// <summary>
/// Keeps the view of brokers and topics: asks when somebody missed a leader, behind a rest that grows while nothing changes, and now and then.
/// Owned by the client's loop; any thread reads <see cref="View"/>.
/// </summary>
internal sealed class Metadata
{
    private const short FirstVersionOfIds = 10;
    private readonly ClientCore _core;
    private readonly HashSet<string> _used = new(StringComparer.Ordinal);
    private readonly LoopTimer _next;
    private List<Action<CallFault?>> _waiting = [];
    private long _askedAtUs = long.MinValue / 2;
    private int _inVain;
    private bool _isAsking, _isWanted;
    private volatile ClusterView _view = ClusterView.Empty;

    public Metadata(ClientCore core)
    {
        _core = core;
        _next = new LoopTimer(core.Loop, Ask);
    }

    /// <summary>The newest view.</summary>
    public ClusterView View => _view;

    /// <summary>True to have brokers make topics that do not exist, where they are set to.</summary>
    public bool MakesTopics { get; init; }

    /// <summary>Called on the loop with each new view.</summary>
    public Action? Changed { get; set; }

    /// <summary>Why the last answer did not come; null when it did.</summary>
    public CallFault? LastFault { get; private set; }

    /// <summary>When the last answer came, or did not, monotonic microseconds.</summary>
    public long LastEndUs { get; private set; } = long.MinValue;

    /// <summary>How often the cluster was asked.</summary>
    public int Requests { get; private set; }

    /// <summary>The topic is kept in the view from now on. True when it was not before.</summary>
    public bool Use(string topic)
    {
        _core.Loop.CheckOwned();
        var isNew = _used.Add(topic);
        if (isNew)
        {
            _inVain = 0;
        }

        return isNew;
    }

    /// <summary>The topic is not needed any more.</summary>
    public void Drop(string topic) => _used.Remove(topic);

    /// <summary>Who leads a partition, or null when that is not known.</summary>
    public BrokerAddress? LeaderOf(string topic, int partition)
    {
        var view = _view;
        return view.Topics.TryGetValue(topic, out var found) && partition < found.Partitions.Length
            && view.Brokers.TryGetValue(found.Partitions[partition].Leader, out var broker) ? broker : null;
    }

    /// <summary>The view is not true any more: has it asked for anew, soon.</summary>
    public void Refresh()
    {
        _core.Loop.CheckOwned();
        _isWanted = true;
        if (!_isAsking)
        {
            var sinceMs = (_core.Loop.NowUs - _askedAtUs) / 1000;
            var restMs = _inVain == 0 ? 0 : _core.RestMs(_inVain);
            if (sinceMs >= restMs)
            {
                Ask();
            }
            else
            {
                _next.Set(restMs - sinceMs);
            }
        }
    }

    /// <summary>Calls back, once, when the next answer or fault is there.</summary>
    public void WhenNext(Action<CallFault?> then) => _waiting.Add(then);

    private void Ask()
    {
        if (_isAsking)
        {
            return;
        }

        _isAsking = true;
        _isWanted = false;
        _askedAtUs = _core.Loop.NowUs;
        Requests++;
        string[] topics = [.. _used];
        new Ask<MetadataResponse>
        {
            Target = Target.Any,
            LowestVersion = FirstVersionOfIds,
            Request = _ => new MetadataRequest
            {
                Topics = [.. topics.Select(topic => new MetadataRequest.MetadataRequestTopic { Name = topic })],
                AllowAutoTopicCreation = MakesTopics,
            },
            Judge = response => response.ErrorCode,
            Done = Take,
        }.Start(_core, _core.Settings.RequestTimeoutMs);
    }

    private void Take(MetadataResponse? response, CallFault? fault)
    {
        _isAsking = false;
        LastFault = fault;
        LastEndUs = _core.Loop.NowUs;
        _inVain++;
        if (fault is null && Merge(response!))
        {
            _inVain = 0;
        }

        _next.Set(_core.Settings.MaxMetadataAgeMs);
        var waiting = _waiting;
        _waiting = [];
        foreach (var then in waiting)
        {
            then(fault);
        }

        if (fault is null)
        {
            Changed?.Invoke();
        }

        if (_isWanted)
        {
            Refresh();
        }
    }

    /// <summary>True when a leader, a topic or a broker is another one than before.</summary>
    private bool Merge(MetadataResponse response)
    {
        var before = _view;
        var isNews = before.Brokers.Count != (response.Brokers?.Count ?? 0);
        var brokers = new Dictionary<int, BrokerAddress>();
        foreach (var broker in response.Brokers ?? [])
        {
            var address = new BrokerAddress(broker.Host, broker.Port);
            brokers[broker.NodeId] = address;
            isNews |= !before.Brokers.TryGetValue(broker.NodeId, out var known) || known != address;
        }

        var topics = new Dictionary<string, TopicView>(StringComparer.Ordinal);
        foreach (var topic in response.Topics ?? [])
        {
            var known = before.Topics.GetValueOrDefault(topic.Name!);
            var view = TopicOf(topic, known);
            topics[view.Name] = view;
            isNews |= known is null || known.Id != view.Id || !known.Partitions.AsSpan().SequenceEqual(view.Partitions, SameLeader.Instance);
        }

        _view = new ClusterView
        {
            Brokers = brokers.ToFrozenDictionary(),
            Topics = topics.ToFrozenDictionary(StringComparer.Ordinal),
            ClusterId = response.ClusterId,
            ControllerId = response.ControllerId,
        };
        _core.Endpoints.IsBootstrapping = false;
        return isNews;
    }

    private static TopicView TopicOf(MetadataResponse.MetadataResponseTopic topic, TopicView? known)
    {
        var partitions = new PartitionView[topic.Partitions?.Count ?? 0];
        Array.Fill(partitions, PartitionView.Unknown);
        foreach (var partition in topic.Partitions ?? [])
        {
            var index = partition.PartitionIndex;
            if (index < 0 || index >= partitions.Length)
            {
                continue; // a broker that leaves others out: those have no leader here
            }

            var view = new PartitionView(partition.LeaderId, partition.LeaderEpoch, [.. partition.ReplicaNodes ?? []]);

            // A broker that lags behind the others tells of leaders that are none any more. Without topic IDs, which a cluster upgraded
            // to Kafka 2.8 may lack, a lower epoch can also be that of a recreated topic.
            var isStale = known is not null && known.Id == topic.TopicId && known.Id != default && index < known.Partitions.Length
                && known.Partitions[index].LeaderEpoch > view.LeaderEpoch;
            partitions[index] = isStale ? known!.Partitions[index] : view;
        }

        return new TopicView(topic.Name!, topic.TopicId, topic.ErrorCode, partitions);
    }

    private sealed class SameLeader : IEqualityComparer<PartitionView>
    {
        public static SameLeader Instance { get; } = new();

        public bool Equals(PartitionView? x, PartitionView? y) => x!.Leader == y!.Leader && x.LeaderEpoch == y.LeaderEpoch;

        public int GetHashCode(PartitionView view) => view.LeaderEpoch;
    }
}
