using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.LogManagement;
using Barnabas.Cluster.LogManagement.Moves;
using Barnabas.Cluster.Metadata;
using Barnabas.Log;
using Barnabas.Log.Directories;
namespace Barnabas.Cluster.Partitions;

/// <summary>The dependencies of <see cref="LocalReplicas"/>.</summary>
public sealed record LocalReplicasDependencies
{
    public required int NodeId { get; init; }

    /// <summary>A loop on the background pool, because creating, opening and renaming logs blocks.</summary>
    public required Loop Loop { get; init; }

    /// <summary>
    /// A separate loop that removes deleted partitions' files. Removal can take minutes and must not delay leader changes.
    /// </summary>
    public required Loop Removals { get; init; }

    /// <summary>The log directories.</summary>
    public required ReplicaDirectories Directories { get; init; }

    /// <summary>Moves replicas between directories.</summary>
    public required ReplicaMoves Moves { get; init; }

    /// <summary>Reports replicas whose directory differs from the metadata to the controller. Called on <see cref="Loop"/>.</summary>
    public Action<IReadOnlyList<ReplicaAssignment>> Assign { get; init; } = _ => { };

    /// <summary>Returns the effective configuration of a topic.</summary>
    public required Func<MetadataImage, string, LogConfig> GetConfig { get; init; }

    /// <summary>Returns the effective <c>unclean.leader.election.enable</c> of a topic.</summary>
    public Func<MetadataImage, string, bool> AllowsUncleanElection { get; init; } = (_, _) => false;

    /// <summary>Generates the names of stray and deleted directories. Owned by the loop.</summary>
    public required Randomness Randomness { get; init; }

    /// <summary>Reports a message to the operator.</summary>
    public required Action<string> Report { get; init; }
}

/// <summary>
/// Reconciles this node's replicas with the metadata: opens and creates logs, applies leader and configuration changes, and removes deleted
/// replicas. Owned by a dedicated loop on the background pool; any thread may post a change or read <see cref="Table"/>.
/// </summary>
public sealed class LocalReplicas
{
    private const long RetryUs = 1_000_000;
    private static readonly ReplicaFailure Deleted = new(ErrorCode.UnknownTopicOrPartition, "the topic was deleted");
    private static readonly ReplicaFailure Reassigned = new(ErrorCode.NotLeaderOrFollower, "the partition was reassigned to other brokers");
    private readonly LocalReplicasDependencies _dependencies;
    private readonly FoundLogs _found;

    // Partitions whose directory is about to be renamed, with the actions that wait to reuse the name.
    private readonly Dictionary<TopicPartition, Action?> _removing = [];
    private readonly HashSet<(Uuid TopicId, int Partition)> _delayed = []; // creation failed, was reported, and will be retried
    private readonly ChangeRounds _rounds;
    private readonly DiskTaskQueue _diskTasks;
    private readonly DirectoryDisposal _disposal;
    private MetadataImage _image = MetadataImage.Empty;
    private bool _isStopping;

    // Changes that arrived while the logs were being opened. Null after startup.
    private List<MetadataDelta>? _startupDeltas = [];

    public LocalReplicas(LocalReplicasDependencies dependencies)
    {
        _dependencies = dependencies;
        _rounds = new ChangeRounds(dependencies.Loop);
        _disposal = new DirectoryDisposal(dependencies);
        _found = new FoundLogs(dependencies.Directories);
        Assignments = new DirectoryAssignments(dependencies, () => _image);
        _diskTasks = new DiskTaskQueue(dependencies.Loop, Assignments.Flush);
        Moves = new LocalMoves(this, _disposal, dependencies);
        foreach (var directory in dependencies.Directories.All)
        {
            directory.Health.OutOfSpace = replica => Post(() => Rewind(replica, directory));
        }
    }

    /// <summary>The moves between log directories.</summary>
    public LocalMoves Moves { get; }

    /// <summary>The directory assignments to report to the controller. Use only on the owning loop.</summary>
    internal DirectoryAssignments Assignments { get; }

    /// <summary>The lookup table for request handlers.</summary>
    public ReplicaTable Table { get; } = new();

    /// <summary>Invoked on the owning loop when a replica is created or changed (true) or removed (false).</summary>
    public event Action<Replica, bool>? Changed;

    /// <summary>
    /// Creates the replicas from the logs found at startup and the first image. <paramref name="done"/> runs on the owning loop.
    /// </summary>
    public void Start(IReadOnlyList<FoundLog> logs, MetadataImage image, Action done) => Post(() =>
    {
        foreach (var log in logs)
        {
            _found.Add(log);
        }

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
        foreach (var topic in image.Topics.All)
        {
            for (var i = 0; i < topic.Partitions.Length; i++)
            {
                if (topic.Partitions[i].Replicas.Contains(_dependencies.NodeId))
                {
                    Add(topic, i);
                }
            }
        }

        _found.Drain(_disposal.MarkStray, _disposal.MarkStray);
        Assignments.Flush();
        Moves.Resume();
        var startupDeltas = _startupDeltas!;
        _startupDeltas = null;
        startupDeltas.ForEach(Apply);
        round.Done();
        done();
    });

    /// <summary>
    /// Marks a partition directory that cannot be opened. The partition is not recreated, and this replica stays offline. Call from any
    /// thread, before <see cref="Start"/>.
    /// </summary>
    public void AddUnopened(ReplicaDirectory directory, PartitionDirectory partition) =>
        Post(() => _found.AddClosed(directory, partition));

    /// <summary>Applies a metadata change. Call from any thread, in order.</summary>
    public void OnMetadata(MetadataDelta delta) => Post(() => Apply(delta));

    /// <summary>Runs <paramref name="done"/> on the owning loop once the image that ends at <paramref name="offset"/> is applied.</summary>
    public void WhenApplied(long offset, Action done) => Post(() => _rounds.WhenApplied(offset, done));

    /// <summary>
    /// Stops applying changes. <paramref name="stopped"/> runs on the owning loop once no disk operation remains. Pending deletions and
    /// creations are left to the next startup. Stop the moves first.
    /// </summary>
    public void Stop(Action stopped) => Post(() =>
    {
        _isStopping = true;
        _rounds.WhenIdle(() => _disposal.Stop(stopped));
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
    public void FailAll(DirectoryHealth directory, ReplicaFailure failure) => Post(() =>
    {
        foreach (var replica in Table.Snapshot(directory))
        {
            replica.Shard.Loop.Post(new ActionTask(() => replica.Fail(failure)));
        }
    });

    // Drop the checkpoint entries of deleted topics, because a topic may have been recreated with the same name while this node was down.
    private void KeepCheckpoints()
    {
        foreach (var directory in _dependencies.Directories.All.Where(d => d.IsOnline))
        {
            directory.Health.Guard(() => directory.Files.PruneCheckpoints(directory.Files.Partitions
                .Where(found => found.Error is not null || found.TopicId is null
                    || found.TopicId == _image.Topics.Find(found.Partition.Topic)?.Id)
                .Select(found => found.Partition).ToHashSet()));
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
        var round = _rounds.Begin(delta.After.EndOffset);
        foreach (var id in delta.ChangedTopics)
        {
            var before = delta.Before.Topics.Find(id);
            if (delta.After.Topics.Find(id) is { } topic)
            {
                ApplyTopic(before, topic, delta.IsFromSnapshot, round);
            }
            else if (before is not null)
            {
                RemoveTopic(before, delta.IsFromSnapshot, round);
            }
        }

        ApplyConfigs(delta, round);
        Assignments.Flush();
        round.Done();
    }

    private void ApplyTopic(TopicImage? before, TopicImage topic, bool keepsFiles, ChangeRound round)
    {
        for (var i = 0; i < topic.Partitions.Length; i++)
        {
            var partition = topic.Partitions[i];
            if (before is not null && ReferenceEquals(before.Find(i), partition))
            {
                continue;
            }

            var replica = Table.Find(topic.Id, i);
            if (!partition.Replicas.Contains(_dependencies.NodeId))
            {
                if (replica is not null)
                {
                    Remove(replica, Reassigned, keepsFiles, round);
                }
            }
            else if (replica is null)
            {
                QueueAdd(topic, i, round);
            }
            else
            {
                UpdateState(replica, ReplicaState.From(partition, replica.State.Config, _dependencies.NodeId), round);
                if (before?.Find(i)?.GetDirectory(_dependencies.NodeId) == DirectoryIds.Outdated)
                {
                    ReportDirectory(replica, partition);
                }
            }
        }
    }

    private void ApplyConfigs(MetadataDelta delta, ChangeRound round)
    {
        foreach (var resource in delta.ChangedConfigs)
        {
            var topics = resource.Kind switch
            {
                ConfigKind.Topic when delta.After.Topics.Find(resource.Name) is { } single => [single],
                ConfigKind.Broker => delta.After.Topics.All,
                _ => [],
            };
            foreach (var topic in topics)
            {
                var config = _dependencies.GetConfig(delta.After, topic.Name);
                for (var i = 0; i < topic.Partitions.Length; i++)
                {
                    if (Table.Find(topic.Id, i) is { } replica)
                    {
                        UpdateState(replica, ReplicaState.From(topic.Partitions[i], config, _dependencies.NodeId), round);
                        if (topic.Partitions[i].GetDirectory(_dependencies.NodeId) == DirectoryIds.Outdated)
                        {
                            ReportDirectory(replica, topic.Partitions[i]);
                        }
                    }
                    else if (topic.Partitions[i].GetDirectory(_dependencies.NodeId) == DirectoryIds.Missing
                        && MayLackRecords(topic.Name, topic.Partitions[i]))
                    {
                        QueueAdd(topic, i, round);
                    }
                }
            }
        }
    }

    private void QueueAdd(TopicImage topic, int partition, ChangeRound round)
    {
        var name = new TopicPartition(topic.Name, partition);
        round.Begin();
        _diskTasks.Add(AddOrWait);

        // A topic that was recreated with the same name waits until the old directory has been renamed.
        void AddOrWait()
        {
            if (_removing.TryGetValue(name, out var waiting))
            {
                _removing[name] = waiting + (() => _diskTasks.Add(AddOrWait));
                return;
            }

            if (!_isStopping && FindIfMissing(topic.Id, partition) is { } current)
            {
                Add(current, partition);
            }

            round.Done();
        }
    }

    // A queued partition may since have been deleted or reassigned.
    private TopicImage? FindIfMissing(Uuid topicId, int partition) => Table.Find(topicId, partition) is null
        && _image.Topics.Find(topicId) is { } topic && topic.Partitions[partition].Replicas.Contains(_dependencies.NodeId) ? topic : null;

    private void OnRemoved(TopicPartition partition) => (_removing.Remove(partition, out var waiting) ? waiting : null)?.Invoke();

    private void Add(TopicImage topic, int partition)
    {
        var name = new TopicPartition(topic.Name, partition);
        var assigned = topic.Partitions[partition].GetDirectory(_dependencies.NodeId);

        // Other logs with this name belong to another topic ID, or were abandoned before their topic ID was written.
        var found = _found.Claim(name, topic.Id, assigned, _disposal.MarkStray);
        var isClosed = _found.IsClosed(name);
        if (found is null && isClosed)
        {
            Assignments.AddOffline(topic.Id, partition, assigned, DirectoryIds.Lost);
            return;
        }

        var mayLackRecords = found is null && MayLackRecords(topic.Name, topic.Partitions[partition]);
        if ((found?.Directory ?? Moves.TakePreferredDirectory(name)
            ?? _dependencies.Directories.ChooseDirectory(assigned, mayLackRecords)) is not { } directory)
        {
            ReportMissing(name, topic.Id, assigned);
            return;
        }

        var state = ReplicaState.From(topic.Partitions[partition], _dependencies.GetConfig(_image, topic.Name), _dependencies.NodeId);
        try
        {
            var log = found?.Log ?? (directory.Id == assigned ? RestoreStray(directory, name, topic.Id, state.Config) : null)
                ?? directory.Files.CreateLog(name, topic.Id, state.Config, _dependencies.Loop.NowWallMs).Log;
            var highWatermark = found is null ? 0 : directory.Files.GetHighWatermark(name);
            var replica =
                new Replica(directory.Shards.GetShard(topic.Id, partition), topic.Id, log, highWatermark, _dependencies.NodeId, state);
            directory.PartitionCount++;
            Table.Add(replica);
            replica.Shard.Loop.Post(new ActionTask(replica.Begin));
            Changed?.Invoke(replica, true);
            ReportDirectory(replica, topic.Partitions[partition]);
            _delayed.Remove((topic.Id, partition));
        }
        catch (ResourceExhaustedException e)
        {
            directory.Health.OnResourceExhausted(e);
            if (_delayed.Add((topic.Id, partition)))
            {
                _dependencies.Report($"cannot create {name} yet, and will retry: {e.Message}");
            }

            _dependencies.Loop.Timers.Set(new ActionTimer(() => RetryAdd(topic.Id, partition)), _dependencies.Loop.NowUs + RetryUs);
        }
        catch (IOException e)
        {
            directory.Health.Fail($"opening {name}", e);
        }
    }

    // An earlier startup may have marked the partition as stray because it started with outdated metadata.
    private PartitionLog? RestoreStray(ReplicaDirectory directory, TopicPartition name, Uuid topicId, LogConfig config)
    {
        if (_startupDeltas is null || directory.Files.RestoreStray(name, topicId, config, _dependencies.Loop.NowWallMs) is not { } restored)
        {
            return null;
        }

        _dependencies.Report($"{name} is assigned to this node again: its stray directory in {directory.Files.Path} is restored");
        return restored.Log;
    }

    // Whether this broker may report a replica that is empty or outdated. Once reported, the replica can be elected, and the other replicas
    // then truncate to match it. That is acceptable only if it is outside the ISR or unclean elections are enabled.
    private bool MayLackRecords(string topic, PartitionImage partition) =>
        partition.CanBeReplicatedTo(_dependencies.NodeId) || _dependencies.AllowsUncleanElection(_image, topic);

    private void ReportDirectory(Replica replica, PartitionImage partition)
    {
        var assigned = partition.GetDirectory(_dependencies.NodeId);
        if (assigned != DirectoryIds.Outdated || MayLackRecords(replica.Partition.Topic, partition))
        {
            Assignments.Add(replica, _dependencies.Directories.GetDirectory(replica), assigned);
        }
    }

    private void ReportMissing(TopicPartition name, Uuid topicId, Uuid assigned)
    {
        if (!_dependencies.Directories.AreAllOnline)
        {
            _dependencies.Report(
                $"{name} is not in any usable log directory (assigned: {assigned}): it is offline until its directory is restored");
            return;
        }

        Assignments.AddOffline(topicId, name.Partition, assigned, DirectoryIds.Missing);
        if (assigned != DirectoryIds.Missing || _startupDeltas is not null)
        {
            _dependencies.Report(
                $"{name} is not in any usable log directory: it is offline until its directory is restored or another replica is elected. "
                + "If its records are lost, run 'kafka-leader-election.sh --bootstrap-server HOST:PORT --election-type unclean "
                + $"--topic {name.Topic} --partition {name.Partition}'");
        }
    }

    private void RetryAdd(Uuid topicId, int partition)
    {
        if (!_isStopping && FindIfMissing(topicId, partition) is { } topic)
        {
            var round = _rounds.Begin(_image.EndOffset);
            QueueAdd(topic, partition, round);
            round.Done();
        }
        else
        {
            _delayed.Remove((topicId, partition));
        }
    }

    // The disk filled up during an append. Rewind the log to its previous state and bring the replica back online.
    private void Rewind(Replica replica, ReplicaDirectory directory)
    {
        try
        {
            if (directory.IsOnline && Table.Find(replica.TopicId, replica.Partition.Partition) == replica)
            {
                replica.Log.Rewind();
                Replace(replica, replica.Log, directory);
            }
        }
        catch (ResourceExhaustedException e)
        {
            directory.Health.OnResourceExhausted(e);
            _dependencies.Loop.Timers.Set(new ActionTimer(() => Rewind(replica, directory)), _dependencies.Loop.NowUs + RetryUs);
        }
        catch (IOException e)
        {
            directory.Health.Fail($"truncating {replica.Partition}", e);
        }
    }

    private void UpdateState(Replica replica, ReplicaState state, ChangeRound round)
    {
        _dependencies.Loop.CheckOwned();
        round.Begin();
        replica.Shard.Loop.Post(new ActionTask(() =>
        {
            replica.UpdateState(state);
            round.Done();
        }));
        Changed?.Invoke(replica, true);
    }

    private void RemoveTopic(TopicImage topic, bool keepsFiles, ChangeRound round)
    {
        for (var i = 0; i < topic.Partitions.Length; i++)
        {
            if (Table.Find(topic.Id, i) is { } replica)
            {
                Remove(replica, Deleted, keepsFiles, round);
            }
        }
    }

    // Files are deleted only for a committed record. If a snapshot lacks the replica, its files are kept as stray, because the snapshot may
    // come from controllers that were restored from an old backup.
    private void Remove(Replica replica, ReplicaFailure reason, bool keepsFiles, ChangeRound round)
    {
        _dependencies.Loop.CheckOwned();
        Table.Remove(replica);
        Changed?.Invoke(replica, false);
        _removing.Add(replica.Partition, null);
        round.Begin();
        replica.Shard.Loop.Post(new ActionTask(() =>
        {
            // The shard no longer touches the log after this. Readers that hold slices keep its files open until they are sent.
            replica.Fail(reason);
            var delayMs = replica.State.Config.FileDeleteDelayMs;
            replica.Log.Abandon();

            // Jobs refer to files by path, so none may still run when another partition reuses the directory name.
            replica.Shard.Maintenance.AfterLogRemoved(replica.Log, () => Post(() => _diskTasks.Add(() =>
            {
                if (keepsFiles)
                {
                    _disposal.MarkStray(replica);
                }
                else
                {
                    _disposal.Delete(replica, delayMs);
                }

                // Also wait for any move, whose future log is named after the partition. The move aborts because its replica is now
                // offline.
                Moves.WhenEnded(replica.Partition, () =>
                {
                    OnRemoved(replica.Partition);
                    round.Done();
                });
            })));
        }));
    }

    /// <summary>Replaces an offline replica with a new object for the same or another log, possibly on another shard.</summary>
    internal void Replace(Replica old, PartitionLog log, ReplicaDirectory directory)
    {
        var index = old.Partition.Partition;
        var partition = _image.Topics.Find(old.TopicId)!.Partitions[index];
        var state = ReplicaState.From(partition, _dependencies.GetConfig(_image, old.Partition.Topic), _dependencies.NodeId);
        var replica = new Replica(
            directory.Shards.GetShard(old.TopicId, index), old.TopicId, log, old.View.HighWatermark, _dependencies.NodeId, state);
        Table.Add(replica);
        replica.Shard.Loop.Post(new ActionTask(replica.Begin));
        Changed?.Invoke(old, false);
        Changed?.Invoke(replica, true);
        ReportDirectory(replica, partition);
        Assignments.Flush();
    }
}
