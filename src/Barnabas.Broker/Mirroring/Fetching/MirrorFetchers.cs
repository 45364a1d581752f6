using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Broker.Mirroring.Source;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Quotas;
using Barnabas.Messages;

namespace Barnabas.Broker.Mirroring.Fetching;

/// <summary>A local leader that must fetch from a source topic, for one local leader epoch. Immutable.</summary>
internal sealed record MirrorAssignment(Replica Replica, int LeaderEpoch, Uuid SourceTopicId);

/// <summary>
/// The fetchers of one mirror on this broker. Finds each partition's leader in the source, spreads the partitions over several connections
/// to that broker, and limits the total rate. Owned by the source's loop; any thread may call <see cref="Assign"/>.
/// </summary>
/// <param name="source">The source cluster.</param>
/// <param name="background">A loop that may block.</param>
/// <param name="config">The mirror's initial settings.</param>
/// <param name="warn">Logs a warning.</param>
internal sealed class MirrorFetchers(SourceCluster source, Loop background, MirrorConfig config, Action<string> warn)
{
    /// <summary>A round trip of 100 ms must carry 10 MB. The maximum leaves space for headers in a pooled buffer of 16 MiB.</summary>
    public const int MaxResponseBytes = 15 << 20;

    private const int MinResponseBytes = 64 << 10;
    private const long MaxBurstUs = 500_000,
        MaxDebtUs = 3_600_000_000,
        MaxLeaderCheckMs = 1_000;

    private readonly Dictionary<MirrorAssignment, MirroredPartition> _partitions = [];
    private readonly List<MirrorFetcher> _fetchers = [];
    private readonly SourceRotation _lookupRotation = new(),
        _checkRotation = new();
    private LoopTimer? _checkTimer;
    private List<MirroredPartition> _unplaced = [];
    private bool _isLookingUp;
    private long _paidUntilUs = RateLimiter.InitialState;

    public SourceCluster Source => source;

    /// <summary>The source's loop.</summary>
    public Loop Loop => source.Pool.Loop;

    /// <summary>A loop that may block.</summary>
    public Loop Background => background;

    /// <summary>The mirror's current settings.</summary>
    public MirrorConfig Config { get; private set; } = config;

    /// <summary>The time until the rate limit allows the next fetch.</summary>
    public long ThrottleMs => (RateLimiter.GetWaitUs(_paidUntilUs, Loop.NowUs) + 999) / 1000;

    /// <summary>The size of a response that the network is expected to deliver in time.</summary>
    public int NetworkBytes { get; private set; } = MaxResponseBytes;

    /// <summary>The size limit of a fetch response. The source exceeds it only for a single batch.</summary>
    public int ResponseBytes => (int)Math.Clamp(Config.MaxBytesPerSecond / 8, 1, NetworkBytes);

    /// <summary>Logs a warning.</summary>
    public void Warn(string message) => warn(message);

    /// <summary>Replaces the settings and the set of partitions.</summary>
    public void Assign(MirrorConfig latest, IReadOnlyList<MirrorAssignment> assignments) =>
        Loop.Post(
            new ActionTask(() =>
            {
                _paidUntilUs = latest.MaxBytesPerSecond == Config.MaxBytesPerSecond ? _paidUntilUs : RateLimiter.InitialState;
                var isRebuilt = (latest.Connections, latest.HasOwnRetention) != (Config.Connections, Config.HasOwnRetention);
                Config = latest;
                foreach (var removed in _partitions.Keys.Except(isRebuilt ? [] : assignments).ToList())
                {
                    _partitions[removed].Stop();
                    _partitions.Remove(removed);
                }

                foreach (var added in assignments.Where(assignment => !_partitions.ContainsKey(assignment)))
                {
                    (_partitions[added] = new MirroredPartition(added, this)).Prepare();
                }
            })
        );

    /// <summary>Counts fetched bytes against the rate limit. A large response that was fast raises the size limit again.</summary>
    public void OnFetched(int bytes, bool isFast)
    {
        NetworkBytes = isFast && bytes > NetworkBytes / 4 ? Math.Min(MaxResponseBytes, NetworkBytes * 2) : NetworkBytes;
        if (Config.MaxBytesPerSecond != long.MaxValue)
        {
            _paidUntilUs = new RateLimiter(Config.MaxBytesPerSecond, MaxBurstUs, MaxDebtUs).Charge(_paidUntilUs, bytes, Loop.NowUs);
        }
    }

    /// <summary>Lowers the size limit, because a slow network might never deliver a full response in time.</summary>
    public void OnFetchTimedOut() => NetworkBytes = Math.Max(MinResponseBytes, NetworkBytes / 4);

    /// <summary>Looks up a partition's leader in the source, and then adds the partition to a fetcher.</summary>
    public void Place(MirroredPartition partition)
    {
        _unplaced.Add(partition);
        if (!_isLookingUp)
        {
            _isLookingUp = true;
            Loop.Post(new ActionTask(LookUp));
        }
    }

    /// <summary>Forgets a fetcher that has closed, because it has no partitions.</summary>
    public void OnClosed(MirrorFetcher fetcher) => _fetchers.Remove(fetcher);

    private void LookUp()
    {
        var partitions = _unplaced;
        _unplaced = [];
        _ = RequestMetadataAsync(partitions, _lookupRotation, (metadata, error) =>
        {
            var topics = metadata?.Topics.ToLookup(topic => topic.Name);
            foreach (var partition in partitions.Where(partition => !partition.IsStopped))
            {
                if ((error ?? Place(partition, metadata!, topics![partition.Topic].FirstOrDefault())) is { } problem)
                {
                    partition.Retry(problem);
                }
            }

            _ = SourceEndCheck.SendAsync(source, partitions);

            // A fetch starts only now, because the source would otherwise hold the first partition's fetch while the others wait.
            _fetchers.ToList().ForEach(fetcher => fetcher.FetchNext());
            _isLookingUp = _unplaced.Count > 0;
            if (_isLookingUp)
            {
                LookUp();
            }
        });
    }

    // A leader that is cut off from its cluster keeps responding, so its successor's records would look like an idle source. A check does
    // not wait for the previous one, which may have gone to a broker that hangs.
    private void CheckLeaders()
    {
        if (_fetchers.Count > 0)
        {
            _ = RequestMetadataAsync([.. _partitions.Values], _checkRotation, static (_, _) => { });
            _ = SourceEndCheck.SendAsync(source, _partitions.Values);
            ScheduleLeaderCheck();
        }
    }

    private void ScheduleLeaderCheck()
    {
        if (!(_checkTimer ??= new LoopTimer(Loop, CheckLeaders)).IsSet)
        {
            _checkTimer.Set(Math.Min(Config.SyncIntervalMs, MaxLeaderCheckMs));
        }
    }

    /// <summary>Passes the metadata or the error to <paramref name="done"/>, and then checks the partitions' leaders against it.</summary>
    private async Procedure RequestMetadataAsync(
        List<MirroredPartition> partitions,
        SourceRotation rotation,
        Action<MetadataResponse?, string?> done
    )
    {
        var requestedUs = Loop.NowUs;
        var topics = partitions.Select(partition => partition.Topic).Distinct();
        var (metadata, address, error) = await source.GetMetadataAsync(topics, rotation, Loop);
        done(metadata, error);
        var epochs = (metadata?.Topics ?? [])
            .SelectMany(topic => topic.Partitions, (topic, state) => (Key: (topic.TopicId, state.PartitionIndex), state.LeaderEpoch))
            .DistinctBy(found => found.Key)
            .ToDictionary();
        var isAdvertised = metadata is not null && SourceCluster.IsAdvertised(metadata, address!);
        foreach (var partition in partitions.Where(partition => epochs.ContainsKey(partition.Key)))
        {
            partition.CheckLeader(epochs[partition.Key], isAdvertised ? address : null, metadata!.Brokers.Count == 1, requestedUs);
        }
    }

    private string? Place(MirroredPartition partition, MetadataResponse metadata, MetadataResponse.MetadataResponseTopic? topic)
    {
        if (topic?.TopicId != partition.Key.TopicId)
        {
            return topic?.ErrorCode == ErrorCode.TopicAuthorizationFailed
                ? MirroredPartition.Unauthorized
                : "the source does not have the topic that was mirrored";
        }

        if (topic.Partitions.Find(found => found.PartitionIndex == partition.Key.Partition) is not { } state)
        {
            return $"the source has no partition {partition.Key.Partition}";
        }

        // A deposed leader that does not know it yet has a shorter log, which would look like a divergence.
        if (partition.IsOutdated(state.LeaderEpoch) || SourceCluster.FindAddress(metadata, state.LeaderId) is not { } address)
        {
            return $"partition {partition.Key.Partition} has no leader in the source";
        }

        var existing = _fetchers.FindAll(fetcher => fetcher.Address == address);
        if (existing.Count < Config.Connections)
        {
            existing.Add(new MirrorFetcher(address, this));
            _fetchers.Add(existing[^1]);
            ScheduleLeaderCheck();
        }

        partition.Join(existing.MinBy(fetcher => fetcher.PartitionCount)!, state.LeaderEpoch);
        return null;
    }
}
