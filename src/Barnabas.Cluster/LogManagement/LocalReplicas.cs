using Barnabas.Base;
using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.LogManagement.Decisions;
using Barnabas.Cluster.LogManagement.Moves;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Log;
using Barnabas.Log.Directories;

namespace Barnabas.Cluster.LogManagement;

/// <summary>
/// Reconciles this node's replicas with the metadata: opens and creates logs, applies leader and configuration changes, and removes deleted
/// replicas. Owned by a dedicated loop on the background pool; any thread may post a change or read <see cref="Table"/>.
/// </summary>
public sealed class LocalReplicas
{
    private const long RetryUs = 1_000_000;
    private static readonly ReplicaFailure Deleted = new(ErrorCode.UnknownTopicOrPartition, "the topic was deleted");
    private static readonly ReplicaFailure Reassigned = new(ErrorCode.NotLeaderOrFollower, "the partition was reassigned to other brokers");
    private static readonly ReplicaFailure Incomplete = new(ErrorCode.NotLeaderOrFollower, "its log lacks records, and is copied again");
    private static readonly ReplicaFailure Reopening = new(ErrorCode.NotLeaderOrFollower, "its log is being repaired");
    private readonly LocalReplicasDependencies _dependencies;
    private readonly BusyNames _busy = new();
    private readonly ChangeRounds _rounds;
    private readonly DirectoryDisposal _disposal;
    private readonly ReplicaInspector _inspector;
    private readonly ReplicaOpener _opener;
    private readonly Dictionary<DirectoryHealth, SyncedReplicas> _synced = [];

    // The replicas of a topic share one configuration object. Cleared with every metadata change.
    private readonly Dictionary<string, LogConfig> _configs = new(StringComparer.Ordinal);
    private MetadataImage _image = MetadataImage.Empty;
    private bool _isStopping;

    // Changes that arrived while the logs were being opened. Null after startup.
    private List<MetadataDelta>? _startupDeltas = [];

    public LocalReplicas(LocalReplicasDependencies dependencies)
    {
        _dependencies = dependencies;
        _rounds = new ChangeRounds(dependencies.Loop);
        _disposal = new DirectoryDisposal(dependencies);
        Assignments = new DirectoryAssignments(dependencies, () => _image);
        _inspector = new ReplicaInspector(
            dependencies.NodeId,
            [.. dependencies.Directories.All.Select(directory => directory.Files)],
            dependencies.Directories.HasUnopened
        )
        {
            HasFailed = files => !dependencies.Directories.Find(files.Id)!.IsOnline,
            AllowsUncleanElection = dependencies.AllowsUncleanElection,
        };
        _opener = new ReplicaOpener(this, _inspector, _disposal, _busy, dependencies);
        Moves = new LocalMoves(this, _disposal, _busy, dependencies);
        foreach (var directory in dependencies.Directories.All)
        {
            directory.Health.OutOfSpace = replica =>
            {
                var wasTruncating = replica.Log.IsTruncating;
                Post(() => Rewind(replica, directory, wasTruncating));
            };
            directory.Health.ReplicaFailed = replica => Post(() => ReportOffline(replica));
            directory.Health.ReplicaCaughtUp = replica => Post(() => OnCaughtUp(replica));
            _synced[directory.Health] = new SyncedReplicas(this, directory, dependencies);
        }

        Changed += (replica, isPresent) => _synced[replica.Shard.Health].OnReplica(replica, isPresent);
    }

    /// <summary>The owning loop.</summary>
    public Loop Loop => _dependencies.Loop;

    /// <summary>The moves between log directories.</summary>
    public LocalMoves Moves { get; }

    /// <summary>The directory assignments to report to the controller. Use only on the owning loop.</summary>
    internal DirectoryAssignments Assignments { get; }

    /// <summary>The latest applied metadata. Use only on the owning loop.</summary>
    public MetadataImage Image => _image;

    /// <summary>Whether <see cref="Stop"/> has run. Use only on the owning loop.</summary>
    internal bool IsStopping => _isStopping;

    /// <summary>The lookup table for request handlers.</summary>
    public ReplicaTable Table { get; } = new();

    /// <summary>Invoked on the owning loop when a replica is created or changed (true) or removed (false).</summary>
    public event Action<Replica, bool>? Changed;

    /// <summary>
    /// Creates the replicas from the logs found at startup and the first image. <paramref name="done"/> runs on the owning loop. The image
    /// must assign the <paramref name="recovering"/> logs to this node, and no other directory may have their names.
    /// </summary>
    public void Start(IReadOnlyList<FoundLog> logs, IReadOnlyList<RecoveringLog> recovering, MetadataImage image, Action done) =>
        Post(() =>
        {
            foreach (var directory in _dependencies.Directories.All)
            {
                foreach (var leftover in directory.Files.PendingDeletions)
                {
                    _disposal.RemoveLater(directory, leftover, delayMs: 0);
                }
            }

            _image = image;
            KeepCheckpoints();
            var round = _rounds.Begin(image.EndOffset);
            _opener.Start(logs, recovering, () =>
            {
                Assignments.Flush();
                Moves.Resume();
                var startupDeltas = _startupDeltas!;
                _startupDeltas = null;
                startupDeltas.ForEach(Apply);
                round.Done();
                done();
            });
        });

    /// <summary>
    /// Marks a partition directory that cannot be opened. The partition is not recreated, and this replica stays offline. Call from any
    /// thread, before <see cref="Start"/> or instead of <see cref="AddRecovered"/>.
    /// </summary>
    public void AddUnopened(ReplicaDirectory directory, PartitionDirectory partition) =>
        Post(() => _opener.OnUnopened(directory, partition));

    /// <summary>Adds a log that was still being recovered at startup. Call from any thread, before <see cref="Stop"/>.</summary>
    public void AddRecovered(RecoveringLog recovering, PartitionLog log) => Post(() => _opener.OnRecovered(recovering, log));

    /// <summary>
    /// Marks a log that has every record that its replica confirmed before this start. Call from any thread, before the log is passed to
    /// <see cref="Start"/> or <see cref="AddRecovered"/>.
    /// </summary>
    public void AddSynced(ReplicaDirectory directory, PartitionLog log) => Post(() => _synced[directory.Health].Inherit(log));

    /// <summary>Keeps logs listed as synced until they have replicas. Call from any thread, before <see cref="Start"/>.</summary>
    public void AddCarried(ReplicaDirectory directory, ICarriedLogs logs) => Post(() => _synced[directory.Health].Carry(logs));

    /// <summary>Writes a directory's list of synced logs again after its deletion. Call from any thread.</summary>
    public void RewriteSynced(ReplicaDirectory directory) => Post(_synced[directory.Health].OnDeleted);

    /// <summary>Returns whether a replica has synced every record that it has confirmed. Use only on the owning loop.</summary>
    public bool IsSynced(Replica replica) => _synced[replica.Shard.Health].Contains(replica);

    /// <summary>Applies a metadata change. Call from any thread, in order.</summary>
    public void OnMetadata(MetadataDelta delta) => Post(() => Apply(delta));

    /// <summary>Runs <paramref name="done"/> on the owning loop once the image that ends at <paramref name="offset"/> is applied.</summary>
    /// <param name="offset">The metadata offset.</param>
    /// <param name="topics">The topics whose new partitions must also have been created, or null for all.</param>
    /// <param name="done">The action.</param>
    public void WhenApplied(long offset, IReadOnlySet<string>? topics, Action done) =>
        Post(() => _rounds.WhenApplied(offset, () => _opener.Creations.WhenCreated(offset, topics, done)));

    /// <summary>
    /// Stops applying changes. <paramref name="stopped"/> runs on the owning loop once no disk operation remains. Pending deletions and
    /// creations are left to the next startup. Stop the moves first.
    /// </summary>
    public void Stop(Action stopped) =>
        Post(() =>
        {
            _isStopping = true;
            _opener.Creations.Stop(() => _rounds.WhenIdle(() => _disposal.Stop(stopped)));
        });

    /// <summary>
    /// Moves a replica to another directory, or cancels its move. <paramref name="respond"/> runs on the owning loop when the request is
    /// accepted or rejected. Thread-safe.
    /// </summary>
    public void Move(TopicPartition partition, string path, Action<ErrorCode> respond) =>
        Post(() => respond(Moves.RequestMove(partition, path)));

    /// <summary>Starts a round that <see cref="Stop"/> waits for. Call on the owning loop.</summary>
    internal ChangeRound BeginRound() => _rounds.Begin(_image.EndOffset);

    /// <summary>Queues an action on the owning loop. Thread-safe.</summary>
    public void Post(Action action) => _dependencies.Loop.Post(new ActionTask(action));

    /// <summary>Takes every replica in a failed directory offline.</summary>
    public void FailAll(DirectoryHealth directory, ReplicaFailure failure) =>
        Post(() =>
        {
            foreach (var replica in Table.Snapshot(directory))
            {
                replica.Shard.Loop.Post(new ActionTask(() => replica.Fail(failure)));
            }
        });

    // Drop the checkpoint entries of strays, because a topic may have been recreated with the same name while this node was down.
    private void KeepCheckpoints()
    {
        foreach (var directory in _dependencies.Directories.All.Where(d => d.IsOnline))
        {
            directory.Health.Guard(() =>
                directory.Files.PruneCheckpoints(
                    directory
                        .Files.Partitions.Where(found =>
                            _image.Topics.Find(found.Partition.Topic) is { } topic
                            && topic.Find(found.Partition.Partition)?.Replicas.Contains(_dependencies.NodeId) == true
                            && (found.TopicId == topic.Id || (found.TopicId is null && found.Error is not null))
                        )
                        .Select(found => found.Partition)
                        .ToHashSet()
                )
            );
        }
    }

    private void Apply(MetadataDelta delta)
    {
        _dependencies.Loop.CheckOwned();
        if (_isStopping)
        {
            return;
        }

        if (_startupDeltas is not null)
        {
            _startupDeltas.Add(delta);
            return;
        }

        _image = delta.After;
        _configs.Clear();
        var round = _rounds.Begin(delta.After.EndOffset);
        var missing = new List<MissingPartitions>();
        foreach (var id in delta.ChangedTopics)
        {
            var before = delta.Before.Topics.Find(id);
            if (delta.After.Topics.Find(id) is { } topic)
            {
                _opener.Add(missing, topic, ApplyTopic(before, topic, delta.IsFromSnapshot, round));
            }
            else if (before is not null)
            {
                for (var i = 0; i < before.Partitions.Length; i++)
                {
                    Remove(before, i, Deleted, delta.IsFromSnapshot, round);
                }
            }
        }

        ApplyConfigs(delta, round, missing);
        _opener.Creations.Add(delta.After.EndOffset, missing);
        Assignments.Flush();
        round.Done();
    }

    // Returns the changed partitions that need a replica.
    private List<int> ApplyTopic(TopicImage? before, TopicImage topic, bool keepsFiles, ChangeRound round)
    {
        // A feature can change its settings together with the leader epochs, which then fence the earlier settings.
        var settings = _image.Configs.GetValues(new ConfigResource(ConfigKind.Topic, topic.Name));
        var config = settings.Entries.Any(entry => TopicSettingBackups.IsBackedUp(entry.Key)) ? GetConfig(topic.Name) : null;
        var missing = new List<int>();
        for (var i = 0; i < topic.Partitions.Length; i++)
        {
            var partition = topic.Partitions[i];
            if (before is not null && ReferenceEquals(before.Find(i), partition))
            {
                continue;
            }

            if (!IsLocal(topic, i))
            {
                Remove(topic, i, Reassigned, keepsFiles, round);
            }
            else if (Table.Find(topic.Id, i) is not { } replica)
            {
                missing.Add(i);
            }
            else
            {
                UpdateState(replica, partition, config, round);
                if (IsOutdated(before?.Find(i)) || IsOutdated(partition))
                {
                    ReportDirectory(replica);
                }
            }
        }

        return missing;
    }

    private bool IsOutdated(PartitionImage? partition) => partition?.IsOutdated(_dependencies.NodeId) == true;

    private void ApplyConfigs(MetadataDelta delta, ChangeRound round, List<MissingPartitions> missing)
    {
        // The first request for syncs, and the end of the last, change how all topics store transaction markers.
        var concernsAll = delta.Before.Configs.RequestsSyncs != delta.After.Configs.RequestsSyncs;
        foreach (var resource in concernsAll ? [ConfigResource.ClusterDefault] : delta.ChangedConfigs)
        {
            var topics = resource.Kind switch
            {
                ConfigKind.Topic when delta.After.Topics.Find(resource.Name) is { } single => [single],
                ConfigKind.Broker => delta.After.Topics.All,
                _ => [],
            };
            foreach (var topic in topics)
            {
                var config = GetConfig(topic.Name);
                var indexes = new List<int>();
                for (var i = 0; i < topic.Partitions.Length; i++)
                {
                    if (Table.Find(topic.Id, i) is { } replica)
                    {
                        UpdateState(replica, topic.Partitions[i], config, round);
                        if (IsOutdated(topic.Partitions[i]))
                        {
                            ReportDirectory(replica);
                        }
                    }
                    else if (topic.Partitions[i].GetDirectory(_dependencies.NodeId) == DirectoryIds.Missing && _opener.CanCreate(topic, i))
                    {
                        indexes.Add(i);
                    }
                }

                _opener.Add(missing, topic, indexes);
            }
        }
    }

    /// <summary>Makes the controller remove the replica from the ISR, until the next startup reports its directory again.</summary>
    internal void ReportOffline(Replica replica)
    {
        if (Table.Find(replica.TopicId, replica.Partition.Partition) == replica)
        {
            Assignments.AddOffline(replica.TopicId, replica.Partition.Partition, assigned: default, DirectoryIds.Lost);
            Assignments.Flush();
        }
    }

    private void OnCaughtUp(Replica replica)
    {
        if (IsCurrent(replica) && IsOutdated(_image.Topics.Find(replica.TopicId)!.Partitions[replica.Partition.Partition]))
        {
            ReportDirectory(replica);

            // The replicas that have caught up together share one request.
            Post(Assignments.Flush);
        }
    }

    // After a move, the image may not include an earlier report of the source yet, so it cannot show whether this one is needed.
    private void ReportDirectory(Replica replica, bool hasMoved = false)
    {
        var topic = _image.Topics.Find(replica.TopicId)!;
        if (
            !Moves.OwnsAssignment(replica)
            && ReplicaRules.Decide(_inspector.InspectOpen(_image, topic, replica)).Report == ReplicaReport.Directory
        )
        {
            var assigned = hasMoved ? default : topic.Partitions[replica.Partition.Partition].GetDirectory(_dependencies.NodeId);
            Assignments.Add(replica, _dependencies.Directories.GetDirectory(replica), assigned);
        }
    }

    // An append or a truncation has lacked a resource. Repair the log, and bring the replica back online.
    private void Rewind(Replica replica, ReplicaDirectory directory, bool wasTruncating)
    {
        // A shutdown closes the logs on other threads, and leaves a failed log to the next startup's recovery.
        if (!directory.IsOnline || !IsCurrent(replica))
        {
            return;
        }

        try
        {
            replica.Log.Rewind();
            if (wasTruncating && replica.Log.RecoveryPoint >= replica.Log.LogEndOffset)
            {
                // The checkpoint must precede the next flush, as in Replica.OnLogTruncated.
                replica.Shard.Maintenance.WriteRecoveryPoints(replica);
            }
        }
        catch (ResourceExhaustedException e)
        {
            directory.Health.OnResourceExhausted(e);
            _dependencies.Loop.Timers.Set(
                new ActionTimer(() => Rewind(replica, directory, wasTruncating)),
                _dependencies.Loop.NowUs + RetryUs
            );
            return;
        }
        catch (Exception e) when (!DirectoryHealth.IsDiskFailure(e) && ContainedFailures.CanContain(e))
        {
            replica.Log.Fail();
            directory.Health.Failures.Report(FailureKind.Replica, $"{replica.Partition}", e);
        }
        catch (IOException e)
        {
            directory.Health.Fail($"truncating {replica.Partition}", e);
            return;
        }

        Resume(replica);
    }

    // A null configuration keeps the current one. Only the shard knows it, because an earlier change may still be in the shard's queue.
    private void UpdateState(Replica replica, PartitionImage partition, LogConfig? config, ChangeRound round)
    {
        _dependencies.Loop.CheckOwned();
        config = config is null ? null : _synced[replica.Shard.Health].Admit(replica.TopicId, config);
        round.Begin();
        replica.Shard.Loop.Post(
            new ActionTask(() =>
            {
                replica.TryRun(() =>
                    replica.UpdateState(ReplicaState.From(partition, config ?? replica.State.Config, _dependencies.NodeId))
                );
                round.Done();
            })
        );
        Changed?.Invoke(replica, true);
    }

    // Files are deleted only for a committed record. If a snapshot lacks the replica, its files are kept as stray, because the snapshot may
    // come from controllers that were restored from an old backup.
    private void Remove(TopicImage topic, int index, ReplicaFailure reason, bool keepsFiles, ChangeRound round)
    {
        _dependencies.Loop.CheckOwned();
        if (Table.Find(topic.Id, index) is not { } replica)
        {
            _opener.FindRecovering(topic, index)?.IsDeleted = !keepsFiles;
            return;
        }

        Table.Remove(replica);
        Changed?.Invoke(replica, false);
        _busy.Add(replica.Partition);
        round.Begin();
        replica.Shard.Loop.Post(
            new ActionTask(() =>
            {
                // The shard no longer touches the log after this. Readers that hold slices keep its files open until they are sent.
                replica.Fail(reason);
                replica.Log.Abandon();
                DisposeOf(replica.Log, replica.Shard, _dependencies.Directories.GetDirectory(replica), !keepsFiles, round);
            })
        );
    }

    /// <summary>Renames the directory of an abandoned log, then releases its name and ends one part of the round. Thread-safe.</summary>
    internal void DisposeOf(PartitionLog log, PartitionShard shard, ReplicaDirectory directory, bool isDeleted, ChangeRound round) =>
        // Jobs refer to files by path, so none may still run when another partition reuses the directory name.
        shard.AfterLogRemoved(log, () => Post(() =>
            {
                directory.PartitionCount--;
                long? delayMs = isDeleted ? log.Config.FileDeleteDelayMs : null;
                var unwanted = new UnwantedDirectory(directory, log.Partition, log.DirectoryPath, delayMs);

                // Also wait for any move, whose future log is named after the partition. The move aborts because its replica is now
                // offline.
                _disposal.Add(unwanted, () => Moves.WhenEnded(log.Partition, () =>
                    {
                        _busy.Release(log.Partition);
                        round.Done();
                    }));
            }));

    /// <summary>Returns whether the partition is assigned to this node.</summary>
    internal bool IsLocal(TopicImage topic, int index) => topic.Partitions[index].Replicas.Contains(_dependencies.NodeId);

    /// <summary>Returns the current configuration of a topic.</summary>
    internal LogConfig GetConfig(string topic) =>
        _configs.TryGetValue(topic, out var config) ? config : _configs[topic] = _dependencies.GetConfig(_image, topic);

    /// <summary>Creates and publishes the replica of a log, for a partition that is assigned to this node.</summary>
    internal Replica Open(Uuid topicId, PartitionLog log, ReplicaDirectory directory, Replica? replaced = null)
    {
        var index = log.Partition.Partition;
        var partition = _image.Topics.Find(topicId)!.Partitions[index];
        var config = _synced[directory.Health].Admit(topicId, GetConfig(log.Partition.Topic));
        var state = ReplicaState.From(partition, config, _dependencies.NodeId);
        var shard = directory.Shards.GetShard(topicId, index);
        var highWatermark = (replaced?.View ?? log.View).HighWatermark;
        var replica = new Replica(shard, topicId, log, highWatermark, _dependencies.NodeId, state, replaced);
        IncompleteReplica.Watch(replica, this, _dependencies);
        Table.Add(replica);
        replica.Shard.Loop.Post(new ActionTask(replica.Begin));
        if (replaced is not null)
        {
            Changed?.Invoke(replaced, false);
        }

        Changed?.Invoke(replica, true);
        ReportDirectory(replica, hasMoved: replaced is not null);
        return replica;
    }

    /// <summary>Brings a suspended replica back online.</summary>
    internal void Resume(Replica replica)
    {
        replica.Shard.Loop.Post(new ActionTask(() => replica.TryRun(replica.Resume)));
        OnResumed(replica);
    }

    /// <summary>Announces a replica that is online again, or will be before its shard runs a task that is posted now.</summary>
    internal void OnResumed(Replica replica)
    {
        Changed?.Invoke(replica, true);
        if (!replica.Log.HasFailedPermanently && _dependencies.Directories.GetDirectory(replica).IsOnline)
        {
            ReportDirectory(replica);
            Assignments.Flush();
        }
    }

    /// <summary>
    /// Suspends and resumes a replica, so that a coordinator whose load has failed loads again, and a follower sends its position again.
    /// With <paramref name="watches"/>, an <see cref="IncompleteReplica"/> then handles any missing records. Thread-safe.
    /// </summary>
    internal void Reopen(Replica replica, bool watches) =>
        replica.Shard.Loop.Post(
            new ActionTask(() =>
            {
                var isReopened = replica.TrySuspendAfterTurn(Reopening);
                if (isReopened)
                {
                    replica.TryRun(replica.Resume);
                }

                Post(() =>
                {
                    // Otherwise, the rewind or the move that has suspended the replica reports its directory.
                    if (isReopened && IsCurrent(replica))
                    {
                        OnResumed(replica);
                    }

                    if (watches && IsCurrent(replica))
                    {
                        IncompleteReplica.Watch(replica, this, _dependencies);
                    }
                });
            })
        );

    /// <summary>Returns whether the replica is in the table, and the broker is not stopping.</summary>
    internal bool IsCurrent(Replica replica) => !_isStopping && Table.Find(replica.TopicId, replica.Partition.Partition) == replica;

    /// <summary>Replaces a replica that cannot be elected with an empty one, and keeps its files as a stray directory.</summary>
    internal void Recreate(Replica replica)
    {
        var (topic, index, round) = (_image.Topics.Find(replica.TopicId)!, replica.Partition.Partition, BeginRound());

        // The metadata has a marker instead of the directory, whose space the copy has reserved.
        Moves.KeepDirectory(replica.Partition, _dependencies.Directories.GetDirectory(replica));
        Remove(topic, index, Incomplete, keepsFiles: true, round);
        _opener.Creations.Add(_image.EndOffset, [new(topic.Name, topic.Id, [index])]);
        round.Done();
    }
}
