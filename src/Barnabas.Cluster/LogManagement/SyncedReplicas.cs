using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;
using Barnabas.Log.Directories;

namespace Barnabas.Cluster.LogManagement;

/// <summary>
/// Tracks which replicas of one log directory have synced everything that they have confirmed, and stores that list for the election
/// after a crash of all replicas. A replica enters the list in the background, and leaves it durably before it may confirm an unsynced
/// record. Owned by the loop of <see cref="LocalReplicas"/>.
/// </summary>
internal sealed class SyncedReplicas(LocalReplicas replicas, ReplicaDirectory directory, LocalReplicasDependencies dependencies)
{
    private const long WritePauseMs = 100,
        RetryMs = 1000;

    private readonly Dictionary<Uuid, Dictionary<Replica, Claim>> _topics = [];
    private readonly HashSet<PartitionLog> _inherited = [];

    // The partitions of the carried logs that have no replica yet, by topic.
    private Dictionary<Uuid, HashSet<int>> _awaitingRecovery = [];
    private ICarriedLogs? _carried;

    // The topics that the file may list after a power failure.
    private HashSet<Uuid> _stored = [];
    private int _withdrawals;
    private bool _isChanged,
        _isWriting;

    /// <summary>Returns whether a replica has kept every record that it has confirmed.</summary>
    public bool Contains(Replica replica) => Find(replica) is { IsProven: true };

    /// <summary>Accepts a log that the previous incarnation has listed, and whose recovery has found no damage.</summary>
    public void Inherit(PartitionLog log) => _inherited.Add(log);

    /// <summary>Keeps the logs that the file already lists for this incarnation in every new list, until they have replicas.</summary>
    public void Carry(ICarriedLogs carried)
    {
        _carried = carried;
        _awaitingRecovery = carried
            .Logs.GroupBy(log => log.TopicId, log => log.Partition)
            .ToDictionary(topic => topic.Key, topic => topic.ToHashSet());
        _stored.UnionWith(_awaitingRecovery.Keys);
    }

    /// <summary>Handles the deletion of the file by a recovery.</summary>
    public void OnDeleted()
    {
        // Without a replica, the directory's maintenance may not run yet. The first replica that is listed writes the file.
        if (_topics.Count > 0)
        {
            OnChanged();
        }
    }

    /// <summary>
    /// Returns the configuration that a topic's replicas may use. If it does not sync, the topic first leaves the list, which blocks.
    /// </summary>
    public LogConfig Admit(Uuid topicId, LogConfig config)
    {
        if (config.SyncsRecords)
        {
            return config;
        }

        if (_stored.Contains(topicId))
        {
            // Unlike a new list, a deletion needs no free space.
            if (!TryRun(directory.Files.SyncedLogs.Delete))
            {
                if (directory.IsOnline)
                {
                    dependencies.Report(
                        $"a replica keeps syncing, because the broker lacked the resources to delete {SyncedLogsFile.FileName} "
                            + $"in {directory.Files.Path}; change the topic's settings again, or restart the broker"
                    );
                }

                return config with
                {
                    FlushOnAck = true,
                };
            }

            _stored = [];
            OnChanged();
        }

        var wasCarried = _awaitingRecovery.Remove(topicId);
        if ((_topics.Remove(topicId, out var claims) && claims.Values.Any(claim => claim.IsProven)) || wasCarried)
        {
            OnWithdrawn();
        }

        return config;
    }

    /// <summary>Handles a replica that was created, changed or removed. Its shard must already have the change in its queue.</summary>
    public void OnReplica(Replica replica, bool isPresent)
    {
        var index = replica.Partition.Partition;
        if (isPresent && _awaitingRecovery.GetValueOrDefault(replica.TopicId)?.Remove(index) == true && !_inherited.Contains(replica.Log))
        {
            // The replica may have another log than the listed one.
            TryRun(() => _carried!.Withdraw(replica.TopicId, index));
            OnWithdrawn();
        }

        if (!isPresent)
        {
            if (Contains(replica))
            {
                OnWithdrawn();
            }

            if (_topics.TryGetValue(replica.TopicId, out var claims) && claims.Remove(replica) && claims.Count == 0)
            {
                _topics.Remove(replica.TopicId);
            }
        }
        else if (_inherited.Remove(replica.Log) && replica.State.Config.SyncsRecords)
        {
            Prove(replica, Add(replica));
        }
        else if (!Contains(replica) && MayEnter(replica))
        {
            var claim = Add(replica);
            replica.Shard.Loop.Post(new ActionTask(() => AwaitSync(replica, claim)));
        }
    }

    // An earlier incarnation may have lost records. This one's registration has removed the replica from the ISR and the ELR for that, but
    // a partition that has had no leader since still names it in LastComplete.
    private bool MayEnter(Replica replica) =>
        replicas.Image.Topics.Find(replica.TopicId)?.Find(replica.Partition.Partition)
            is { Replicas.Length: > 1, Leader: not PartitionImage.NoLeader }
        && replicas.Image.Brokers.Find(dependencies.NodeId)?.IncarnationId == dependencies.IncarnationId;

    // Runs on the shard. The replica may have confirmed its whole log before its topic began to sync.
    private void AwaitSync(Replica replica, Claim claim) =>
        replica.Syncs.WhenPresentRecordsStored(() =>
        {
            if (replica.State.Config.SyncsRecords)
            {
                replicas.Post(() => Prove(replica, claim));
            }
        });

    private Claim? Find(Replica replica) => _topics.GetValueOrDefault(replica.TopicId)?.GetValueOrDefault(replica);

    private Claim Add(Replica replica)
    {
        if (!_topics.TryGetValue(replica.TopicId, out var claims))
        {
            _topics[replica.TopicId] = claims = [];
        }

        return claims[replica] = new Claim();
    }

    private void Prove(Replica replica, Claim claim)
    {
        if (Find(replica) == claim)
        {
            claim.IsProven = true;
            OnChanged();
        }
    }

    private void OnWithdrawn()
    {
        _withdrawals++;
        OnChanged();
    }

    private void OnChanged()
    {
        _isChanged = true;
        if (!_isWriting)
        {
            _isWriting = true;
            replicas.Post(Write);
        }
    }

    // The syncs run on the directory's maintenance thread, so that a slow disk does not delay leader changes.
    private void Write()
    {
        _isWriting = _isChanged && !replicas.IsStopping && directory.IsOnline;
        if (!_isWriting)
        {
            return;
        }

        _isChanged = false;
        var withdrawals = _withdrawals;
        var carried = _carried?.Logs;
        List<(Uuid TopicId, int Partition)> logs =
        [
            .. from topic in _topics from claim in topic.Value where claim.Value.IsProven select (topic.Key, claim.Key.Partition.Partition),
            .. from topic in _awaitingRecovery
            from index in topic.Value
            where carried!.Contains((topic.Key, index))
            select (topic.Key, index),
        ];
        RunInBackground(
            () => directory.Files.SyncedLogs.Prepare(dependencies.IncarnationId, logs),
            () =>
            {
                // Only this loop renames the file, so an older list cannot undo a withdrawal.
                if (withdrawals != _withdrawals || replicas.IsStopping)
                {
                    Write();
                    return;
                }

                _stored.UnionWith(logs.Select(log => log.TopicId));
                var isInstalled = false;
                if (!TryRun(() => isInstalled = TryInstall(carried)))
                {
                    Retry();
                    return;
                }

                if (!isInstalled)
                {
                    _isChanged = true;
                    Write();
                    return;
                }

                RunInBackground(directory.Files.SyncRenames, () =>
                {
                    _stored.IntersectWith(logs.Select(log => log.TopicId));
                    new LoopTimer(replicas.Loop, Write).Set(WritePauseMs);
                });
            }
        );
    }

    private bool TryInstall(IReadOnlySet<(Uuid TopicId, int Partition)>? carried)
    {
        if (carried is not null)
        {
            return _carried!.TryInstall(carried);
        }

        directory.Files.SyncedLogs.Install();
        return true;
    }

    private void RunInBackground(Action work, Action succeeded) =>
        directory.Shards[0].Maintenance.Post(() => replicas.Post(TryRun(work) ? succeeded : Retry));

    // Thread-safe.
    private bool TryRun(Action work)
    {
        var isDone = false;
        directory.Health.Guard(() =>
        {
            work();
            isDone = true;
        });
        return isDone;
    }

    private void Retry()
    {
        _isChanged = true;
        new LoopTimer(replicas.Loop, Write).Set(RetryMs);
    }

    /// <summary>One attempt to list a replica. A change of the replica replaces an attempt that is not proven yet.</summary>
    private sealed class Claim
    {
        public bool IsProven { get; set; }
    }
}
