using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.LogManagement;
using Barnabas.Cluster.LogManagement.Moves;
using Barnabas.Cluster.Metadata;
using Barnabas.Log;
using Barnabas.Log.Directories;
namespace Barnabas.Cluster.Partitions;

/// <summary>What <see cref="LocalReplicas"/> stands on.</summary>
public sealed record LocalReplicasSetup
{
    /// <summary>This broker.</summary>
    public required int NodeId { get; init; }

    /// <summary>A loop on the background pool: making, opening and renaming logs blocks.</summary>
    public required Loop Loop { get; init; }

    /// <summary>Removes the files of deleted partitions, which may take minutes: no change of a leader waits for that.</summary>
    public required Loop Removals { get; init; }

    /// <summary>Where the replicas lie, and where new ones go.</summary>
    public required ReplicaDirectories Directories { get; init; }

    /// <summary>Moves replicas between directories.</summary>
    public required ReplicaMoves Moves { get; init; }

    /// <summary>Tells the controller where replicas lie that the metadata has elsewhere or nowhere. On the loop.</summary>
    public Action<IReadOnlyList<ReplicaAssignment>> Assign { get; init; } = _ => { };

    /// <summary>The configuration in force for a topic.</summary>
    public required Func<MetadataImage, string, LogConfig> ConfigOf { get; init; }

    /// <summary>True if <c>unclean.leader.election.enable</c> is in force for a topic.</summary>
    public Func<MetadataImage, string, bool> AllowsUncleanElection { get; init; } = (_, _) => false;

    /// <summary>For the names of directories that are set aside; belongs to the loop.</summary>
    public required Randomness Randomness { get; init; }

    /// <summary>Takes a sentence for the operator.</summary>
    public required Action<string> Report { get; init; }
}

/// <summary>
/// Keeps the replicas of this node as the metadata wants them: opens and makes logs, tells replicas of a new leader or configuration, takes
/// deleted ones out. Owned by its own loop on the background pool; any thread may post a change and look into <see cref="Table"/>.
/// </summary>
public sealed class LocalReplicas
{
    private const long RetryUs = 1_000_000;
    private static readonly ReplicaFailure Deleted = new(ErrorCode.UnknownTopicOrPartition, "the topic was deleted");
    private static readonly ReplicaFailure IsElsewhere = new(ErrorCode.NotLeaderOrFollower, "other brokers have the partition now");
    private readonly LocalReplicasSetup _setup;
    private readonly FoundLogs _found;

    // Partitions whose directory is about to be moved out of the way, with what waits for its name.
    private readonly Dictionary<TopicPartition, Action?> _leaving = [];
    private readonly HashSet<(Uuid TopicId, int Partition)> _delayed = []; // told to the operator, and not made yet
    private readonly ChangeRounds _rounds;
    private readonly DiskChores _chores;
    private readonly DirectoryDisposal _disposal;
    private MetadataImage _image = MetadataImage.Empty;
    private bool _isStopping;

    // Changes that came while the logs were being opened; null once they are.
    private List<MetadataDelta>? _early = [];

    /// <summary>Holds nothing until <see cref="Start"/>.</summary>
    public LocalReplicas(LocalReplicasSetup setup)
    {
        _setup = setup;
        _rounds = new ChangeRounds(setup.Loop);
        _disposal = new DirectoryDisposal(setup);
        _found = new FoundLogs(setup.Directories);
        Assignments = new DirectoryAssignments(setup, () => _image);
        _chores = new DiskChores(setup.Loop, Assignments.Tell);
        Moves = new LocalMoves(this, _disposal, setup);
        foreach (var directory in setup.Directories.All)
        {
            directory.Health.RanOutOfRoom = replica => Post(() => Rewind(replica, directory));
        }
    }

    /// <summary>The replicas that move between directories.</summary>
    public LocalMoves Moves { get; }

    /// <summary>What the controller is to be told. Only on this object's loop.</summary>
    internal DirectoryAssignments Assignments { get; }

    /// <summary>Where handlers look replicas up.</summary>
    public ReplicaTable Table { get; } = new();

    /// <summary>Told on this object's loop of every replica that was made or changed, and of every one that has gone.</summary>
    public event Action<Replica, bool>? Changed;

    /// <summary>
    /// Takes in what the log directories held at start, then the first image; <paramref name="done"/> runs on this object's loop.
    /// </summary>
    public void Start(IReadOnlyList<FoundLog> logs, MetadataImage image, Action done) => Post(() =>
    {
        foreach (var log in logs)
        {
            _found.Add(log);
        }

        foreach (var directory in _setup.Directories.All)
        {
            foreach (var leftover in directory.Files.Leftovers)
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
                if (topic.Partitions[i].Replicas.Contains(_setup.NodeId))
                {
                    Add(topic, i);
                }
            }
        }

        _found.Drain(_disposal.SetAside, _disposal.SetAside);
        Assignments.Tell();
        Moves.Resume();
        var early = _early!;
        _early = null;
        early.ForEach(Apply);
        round.Done();
        done();
    });

    /// <summary>
    /// A partition's directory cannot be opened: it is not made anew, and has no leader until it can be. Any thread, before <see cref="Start"/>.
    /// </summary>
    public void LeaveClosed(ReplicaDirectory directory, PartitionDirectory partition) =>
        Post(() => _found.AddClosed(directory, partition));

    /// <summary>Takes in a change of the metadata. Any thread, in the order of the changes.</summary>
    public void OnMetadata(MetadataDelta delta) => Post(() => Apply(delta));

    /// <summary>
    /// Runs <paramref name="done"/>, on this object's loop, once the image that ends at <paramref name="offset"/> is taken in.
    /// </summary>
    public void WhenApplied(long offset, Action done) => Post(() => _rounds.WhenApplied(offset, done));

    /// <summary>
    /// Takes in no further change; <paramref name="stopped"/> runs on this object's loop when those under way are done, and nothing here
    /// touches the disk any more. What is marked as deleted, or not made yet, is left to the next start. The moves have stopped before.
    /// </summary>
    public void Stop(Action stopped) => Post(() =>
    {
        _isStopping = true;
        _rounds.WhenNone(() => _disposal.Stop(stopped));
    });

    /// <summary>
    /// Moves a replica to another directory, or cancels its move; <paramref name="answer"/> gets the outcome of asking, on this object's
    /// loop. Any thread.
    /// </summary>
    public void Move(TopicPartition partition, string path, Action<ErrorCode> answer) => Post(() => answer(Moves.Ask(partition, path)));

    /// <summary>What a stop waits for, until it is done. On this object's loop.</summary>
    internal ChangeRound BeginRound() => _rounds.Begin(_image.EndOffset);

    /// <summary>Runs an action on this object's loop, behind all that was posted. Any thread.</summary>
    public void Post(Action action) => _setup.Loop.Post(new ActionTask(action));

    /// <summary>Takes every replica in a directory out of service: its disk has failed.</summary>
    public void FailAll(DirectoryHealth directory, ReplicaFailure failure) => Post(() =>
    {
        foreach (var replica in Table.Snapshot(directory))
        {
            replica.Shard.Loop.Post(new ActionTask(() => replica.Fail(failure)));
        }
    });

    // A topic may have been made again under its name while this node was down.
    private void KeepCheckpoints()
    {
        foreach (var directory in _setup.Directories.All.Where(d => d.IsOnline))
        {
            directory.Health.Guard(() => directory.Files.KeepCheckpoints(directory.Files.Partitions
                .Where(found => found.Fault is not null || found.TopicId is null || found.TopicId == _image.Topics.Find(found.Partition.Topic)?.Id)
                .Select(found => found.Partition).ToHashSet()));
        }
    }

    private void Apply(MetadataDelta delta)
    {
        _setup.Loop.CheckOwned();
        if (_isStopping)
        {
            return;
        }

        if (_early is not null)
        {
            _early.Add(delta);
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
        Assignments.Tell();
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

            var held = Table.Find(topic.Id, i);
            if (!partition.Replicas.Contains(_setup.NodeId))
            {
                if (held is not null)
                {
                    Remove(held, IsElsewhere, keepsFiles, round);
                }
            }
            else if (held is null)
            {
                AddSoon(topic, i, round);
            }
            else
            {
                Become(held, ReplicaState.Of(partition, held.State.Config, _setup.NodeId), round);
                if (before?.Find(i)?.DirectoryOf(_setup.NodeId) == DirectoryIds.Outdated)
                {
                    ReportDirectory(held, partition);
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
                ConfigKind.Topic when delta.After.Topics.Find(resource.Name) is { } one => [one],
                ConfigKind.Broker => delta.After.Topics.All,
                _ => [],
            };
            foreach (var topic in topics)
            {
                var config = _setup.ConfigOf(delta.After, topic.Name);
                for (var i = 0; i < topic.Partitions.Length; i++)
                {
                    if (Table.Find(topic.Id, i) is { } replica)
                    {
                        Become(replica, ReplicaState.Of(topic.Partitions[i], config, _setup.NodeId), round);
                        if (topic.Partitions[i].DirectoryOf(_setup.NodeId) == DirectoryIds.Outdated)
                        {
                            ReportDirectory(replica, topic.Partitions[i]);
                        }
                    }
                    else if (topic.Partitions[i].DirectoryOf(_setup.NodeId) == DirectoryIds.Missing && MayLackRecords(topic.Name, topic.Partitions[i]))
                    {
                        AddSoon(topic, i, round);
                    }
                }
            }
        }
    }

    private void AddSoon(TopicImage topic, int partition, ChangeRound round)
    {
        var name = new TopicPartition(topic.Name, partition);
        round.Begin();
        _chores.Add(AddOrWait);

        // A topic that was deleted and made again under its name waits until the directory of the old one has moved.
        void AddOrWait()
        {
            if (_leaving.TryGetValue(name, out var waiting))
            {
                _leaving[name] = waiting + (() => _chores.Add(AddOrWait));
                return;
            }

            if (!_isStopping && Lacks(topic.Id, partition) is { } now)
            {
                Add(now, partition);
            }

            round.Done();
        }
    }

    // What waited to be made may have been deleted meanwhile, or have moved on.
    private TopicImage? Lacks(Uuid topicId, int partition) => Table.Find(topicId, partition) is null
        && _image.Topics.Find(topicId) is { } topic && topic.Partitions[partition].Replicas.Contains(_setup.NodeId) ? topic : null;

    private void Left(TopicPartition partition) => (_leaving.Remove(partition, out var waiting) ? waiting : null)?.Invoke();

    private void Add(TopicImage topic, int partition)
    {
        var name = new TopicPartition(topic.Name, partition);
        var assigned = topic.Partitions[partition].DirectoryOf(_setup.NodeId);

        // Others of its name are somebody else's, or were left before they said whose they are.
        var found = _found.Claim(name, topic.Id, assigned, _disposal.SetAside);
        var isClosed = _found.IsClosed(name);
        if (found is null && isClosed)
        {
            Assignments.NoteOffline(topic.Id, partition, assigned, DirectoryIds.Lost);
            return;
        }

        var mayLackRecords = found is null && MayLackRecords(topic.Name, topic.Partitions[partition]);
        if ((found?.Place ?? Moves.TakeWish(name) ?? _setup.Directories.PlaceFor(assigned, mayLackRecords)) is not { } directory)
        {
            ReportMissing(name, topic.Id, assigned);
            return;
        }

        var state = ReplicaState.Of(topic.Partitions[partition], _setup.ConfigOf(_image, topic.Name), _setup.NodeId);
        try
        {
            var log = found?.Log ?? (directory.Id == assigned ? RestoreStray(directory, name, topic.Id, state.Config) : null)
                ?? directory.Files.CreateLog(name, topic.Id, state.Config, _setup.Loop.NowWallMs).Log;
            var highWatermark = found is null ? 0 : directory.Files.HighWatermarkOf(name);
            var replica = new Replica(directory.Shards.Of(topic.Id, partition), topic.Id, log, highWatermark, _setup.NodeId, state);
            directory.PartitionCount++;
            Table.Add(replica);
            replica.Shard.Loop.Post(new ActionTask(replica.Begin));
            Changed?.Invoke(replica, true);
            ReportDirectory(replica, topic.Partitions[partition]);
            _delayed.Remove((topic.Id, partition));
        }
        catch (ShortageException e)
        {
            directory.Health.Lacks(e);
            if (_delayed.Add((topic.Id, partition)))
            {
                _setup.Report($"{name} is made when there is room: {e.Message}");
            }

            _setup.Loop.Timers.Set(new ActionTimer(() => AddAgain(topic.Id, partition)), _setup.Loop.NowUs + RetryUs);
        }
        catch (IOException e)
        {
            directory.Health.Fail($"opening {name}", e);
        }
    }

    // An earlier start may have set the partition aside because it was given older metadata.
    private PartitionLog? RestoreStray(ReplicaDirectory directory, TopicPartition name, Uuid topicId, LogConfig config)
    {
        if (_early is null || directory.Files.RestoreStray(name, topicId, config, _setup.Loop.NowWallMs) is not { } restored)
        {
            return null;
        }

        _setup.Report($"{name} is assigned to this node again: its stray directory in {directory.Files.Path} is restored");
        return restored.Log;
    }

    // An empty or outdated replica that the controller knows about can be elected, and the other replicas then truncate to match it.
    private bool MayLackRecords(string topic, PartitionImage partition) =>
        partition.CanBeReplicatedTo(_setup.NodeId) || _setup.AllowsUncleanElection(_image, topic);

    private void ReportDirectory(Replica replica, PartitionImage partition)
    {
        var assigned = partition.DirectoryOf(_setup.NodeId);
        if (assigned != DirectoryIds.Outdated || MayLackRecords(replica.Partition.Topic, partition))
        {
            Assignments.Note(replica, _setup.Directories.Of(replica), assigned);
        }
    }

    private void ReportMissing(TopicPartition name, Uuid topicId, Uuid assigned)
    {
        if (!_setup.Directories.AreAllOnline)
        {
            _setup.Report($"{name} is in no directory that can be used ({assigned}): it is offline until the directory is back");
            return;
        }

        Assignments.NoteOffline(topicId, name.Partition, assigned, DirectoryIds.Missing);
        if (assigned != DirectoryIds.Missing || _early is not null)
        {
            _setup.Report($"{name} is in no directory that can be used: it is offline until the directory is back or another replica leads. "
                + "If its records are lost, run 'kafka-leader-election.sh --bootstrap-server HOST:PORT --election-type unclean "
                + $"--topic {name.Topic} --partition {name.Partition}'");
        }
    }

    private void AddAgain(Uuid topicId, int partition)
    {
        if (!_isStopping && Lacks(topicId, partition) is { } topic)
        {
            var round = _rounds.Begin(_image.EndOffset);
            AddSoon(topic, partition, round);
            round.Done();
        }
        else
        {
            _delayed.Remove((topicId, partition));
        }
    }

    // The disk was full in the middle of an append: the log goes back to what it was, and the replica on.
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
        catch (ShortageException e)
        {
            directory.Health.Lacks(e);
            _setup.Loop.Timers.Set(new ActionTimer(() => Rewind(replica, directory)), _setup.Loop.NowUs + RetryUs);
        }
        catch (IOException e)
        {
            directory.Health.Fail($"cutting {replica.Partition}", e);
        }
    }

    private void Become(Replica replica, ReplicaState state, ChangeRound round)
    {
        _setup.Loop.CheckOwned();
        round.Begin();
        replica.Shard.Loop.Post(new ActionTask(() =>
        {
            replica.Become(state);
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

    // Only a committed record deletes files. A snapshot that lacks the replica may come from controllers that were restored from an old copy.
    private void Remove(Replica replica, ReplicaFailure reason, bool keepsFiles, ChangeRound round)
    {
        _setup.Loop.CheckOwned();
        Table.Remove(replica);
        Changed?.Invoke(replica, false);
        _leaving.Add(replica.Partition, null);
        round.Begin();
        replica.Shard.Loop.Post(new ActionTask(() =>
        {
            // From here on the shard does not touch the log; readers that hold slices keep its files open until they have sent them.
            replica.Fail(reason);
            var delayMs = replica.State.Config.FileDeleteDelayMs;
            replica.Log.Abandon();

            // Its jobs name its files by their paths: none may still run when another partition has the directory's name.
            replica.Shard.Upkeep.Behind(replica.Log, () => Post(() => _chores.Add(() =>
            {
                if (keepsFiles)
                {
                    _disposal.SetAside(replica);
                }
                else
                {
                    _disposal.Delete(replica, delayMs);
                }

                // The copy of a move has the name too, almost; a move whose replica is out of service gives up.
                Moves.WhenEnded(replica.Partition, () =>
                {
                    Left(replica.Partition);
                    round.Done();
                });
            })));
        }));
    }

    /// <summary>
    /// Another object takes the place of one that is out of service, over the same log or another: the replica may change its shard.
    /// </summary>
    internal void Replace(Replica old, PartitionLog log, ReplicaDirectory directory)
    {
        var index = old.Partition.Partition;
        var partition = _image.Topics.Find(old.TopicId)!.Partitions[index];
        var state = ReplicaState.Of(partition, _setup.ConfigOf(_image, old.Partition.Topic), _setup.NodeId);
        var replica = new Replica(
            directory.Shards.Of(old.TopicId, index), old.TopicId, log, old.View.HighWatermark, _setup.NodeId, state);
        Table.Add(replica);
        replica.Shard.Loop.Post(new ActionTask(replica.Begin));
        Changed?.Invoke(old, false);
        Changed?.Invoke(replica, true);
        ReportDirectory(replica, partition);
        Assignments.Tell();
    }
}
