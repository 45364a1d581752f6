using Barnabas.Base;
using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.LogManagement.Decisions;
using Barnabas.Cluster.Metadata;
using Barnabas.Log;
using Barnabas.Log.Directories;

namespace Barnabas.Cluster.LogManagement;

/// <summary>
/// Provides a log for each partition that the metadata assigns to this node, as <see cref="ReplicaRules"/> decides: one found at startup,
/// one that is still being recovered, or a new one. Owned by the loop of <see cref="LocalReplicas"/>.
/// </summary>
internal sealed class ReplicaOpener
{
    private const long RetryUs = 1_000_000;
    private readonly LocalReplicas _replicas;
    private readonly LocalReplicasDependencies _dependencies;
    private readonly ReplicaInspector _inspector;
    private readonly DirectoryDisposal _disposal;
    private readonly BusyNames _busy;
    private readonly FoundLogs _found;
    private readonly Dictionary<TopicPartition, RecoveringLog> _recovering = [];
    private readonly HashSet<(Uuid TopicId, int Partition)> _delayed = []; // creation failed, was reported, and will be retried
    private bool _isStartup = true;

    public ReplicaOpener(
        LocalReplicas replicas,
        ReplicaInspector inspector,
        DirectoryDisposal disposal,
        BusyNames busy,
        LocalReplicasDependencies dependencies
    )
    {
        _replicas = replicas;
        _inspector = inspector;
        _disposal = disposal;
        _busy = busy;
        _dependencies = dependencies;
        _found = new FoundLogs(dependencies.Directories);
        Creations = new LogCreations(dependencies, busy, replicas.Assignments, Plan, OnCreated);
    }

    public LogCreations Creations { get; }

    private MetadataImage Image => _replicas.Image;

    /// <summary>
    /// Opens the replicas of the first image, and marks all other logs as stray. <paramref name="done"/> runs once each partition has a
    /// replica, is being recovered, or is offline.
    /// </summary>
    public void Start(IReadOnlyList<FoundLog> logs, IReadOnlyList<RecoveringLog> recovering, Action done)
    {
        foreach (var log in logs)
        {
            _found.Add(log);
        }

        foreach (var log in recovering)
        {
            _recovering.Add(log.Found.Partition, log);
            _busy.Add(log.Found.Partition);
            log.Directory.PartitionCount++;
        }

        var missing = new List<MissingPartitions>();
        foreach (var topic in Image.Topics.All)
        {
            var local = Enumerable.Range(0, topic.Partitions.Length).Where(index => _replicas.IsLocal(topic, index));
            Add(missing, topic, [.. local.Where(index => !TryClaim(topic, index))]);
        }

        _found.Drain(_disposal.MarkStray, _disposal.MarkStray);
        _disposal.Flush();
        Creations.Add(Image.EndOffset, missing);
        Creations.WhenCreated(Image.EndOffset, null, () =>
        {
            _isStartup = false;
            done();
        });
    }

    /// <summary>Adds a topic's partitions without a replica to the list, unless they are being recovered.</summary>
    public void Add(List<MissingPartitions> missing, TopicImage topic, List<int> indexes)
    {
        indexes.RemoveAll(index => FindRecovering(topic, index) is not null);
        if (indexes.Count > 0)
        {
            missing.Add(new MissingPartitions(topic.Name, topic.Id, indexes));
        }
    }

    /// <summary>Returns the partition's log if it is being recovered and is still wanted; otherwise null.</summary>
    public RecoveringLog? FindRecovering(TopicImage topic, int index) =>
        _recovering.GetValueOrDefault(new TopicPartition(topic.Name, index)) is { IsDeleted: null } log && log.Found.TopicId == topic.Id
            ? log
            : null;

    /// <summary>Records a partition directory that cannot be opened. The partition is not recreated, and is reported as offline.</summary>
    public void OnUnopened(ReplicaDirectory directory, PartitionDirectory partition)
    {
        _found.AddClosed(directory, partition);
        if (_recovering.Remove(partition.Partition, out var log))
        {
            log.IsPending = false;
            directory.PartitionCount--;
            _busy.Release(partition.Partition);
            Creations.Add(Image.EndOffset, [new(partition.Partition.Topic, partition.TopicId!.Value, [partition.Partition.Partition])]);
        }
    }

    /// <summary>Opens or closes a recovered log, or disposes of it if its partition was removed meanwhile.</summary>
    public void OnRecovered(RecoveringLog recovering, PartitionLog log)
    {
        var directory = recovering.Directory;
        var topicId = recovering.Found.TopicId!.Value;
        _recovering.Remove(log.Partition);
        if (recovering.IsDeleted is { } isDeleted)
        {
            recovering.IsPending = false;
            log.Abandon();
            var shard = directory.Shards.GetShard(topicId, log.Partition.Partition);
            _replicas.DisposeOf(log, shard, directory, isDeleted, _replicas.BeginRound());
            return;
        }

        directory.PartitionCount--;
        OpenOrClose(Image.Topics.Find(topicId)!, log.Partition.Partition, [new FoundLog(topicId, log, directory)]);
        _replicas.Assignments.Flush();
        recovering.IsPending = false;
        _busy.Release(log.Partition);
    }

    /// <summary>Returns whether a partition without a replica may get an empty log.</summary>
    public bool CanCreate(TopicImage topic, int index) => ReplicaRules.Decide(Inspect(topic, index, [])).Action == ReplicaAction.Create;

    private ReplicaFacts Inspect(TopicImage topic, int index, IReadOnlyList<ReplicaCopy> copies) =>
        _inspector.Inspect(Image, topic, index, copies, _found.IsClosed(new TopicPartition(topic.Name, index)));

    // Returns false if the partition has no log.
    private bool TryClaim(TopicImage topic, int index)
    {
        var logs = _found.Claim(new TopicPartition(topic.Name, index), topic.Id, _disposal.MarkStray);
        if (logs.Count > 0)
        {
            OpenOrClose(topic, index, logs);
        }

        return logs.Count > 0;
    }

    private void OpenOrClose(TopicImage topic, int index, List<FoundLog> logs)
    {
        var copies = logs.ConvertAll(log => new ReplicaCopy(log.Directory.Files, log.Log.DirectoryPath, log.Log));
        var facts = Inspect(topic, index, copies);
        var decision = ReplicaRules.Decide(facts);
        List<FoundLog> kept = decision.Action == ReplicaAction.CloseAll ? logs : [logs[_inspector.Choose(topic.Partitions[index], copies)]];
        logs.FindAll(log => !kept.Contains(log)).ForEach(_disposal.MarkStray);
        if (decision.Action != ReplicaAction.Open)
        {
            kept.ForEach(_found.Close);
            KeepOffline(topic, index, decision, facts, kept);
            return;
        }

        var (_, log, directory) = kept[0];
        directory.PartitionCount++;
        _replicas.Open(topic.Id, log, directory);
        _disposal.Keep(directory, log);
    }

    private void KeepOffline(TopicImage topic, int index, ReplicaDecision decision, ReplicaFacts facts, List<FoundLog> closed)
    {
        var (name, assigned) = (new TopicPartition(topic.Name, index), topic.Partitions[index].GetDirectory(_dependencies.NodeId));
        if (ReplicaAssignment.FindMarker(decision.Report) is { } marker)
        {
            _replicas.Assignments.AddOffline(topic.Id, index, assigned, marker);
        }

        var paths = string.Join(" or ", closed.Select(copy => copy.Log.DirectoryPath));
        var election = $"'barnabas cluster elect {name.Topic} --partition {name.Partition} --unclean'";
        var message = decision.Reason switch
        {
            // The startup has reported why the directory cannot be opened.
            ReplicaReason.Closed => null,
            ReplicaReason.Ambiguous => $"{name} is offline because {paths} may be an outdated copy: "
                + "restart the broker once any missing log directory is back, or another broker leads the partition. "
                + $"To accept a copy instead, keep only that one, delete any file {MoveMarker.FileName} in it, "
                + "and remove lost directories from log.dirs",
            ReplicaReason.LacksCommittedRecords => $"{name} is offline because {paths} lacks committed records: start the other replicas, "
                + $"and restart this broker once one leads. If none does, run {election}",
            _ when facts.HasOfflineDirectory =>
                $"{name} is not in any usable log directory (assigned: {assigned}): it is offline until its directory is restored",
            _ when facts.Placement == Placement.ReportedMissing && !_isStartup => null,
            _ => $"{name} is not in any usable log directory: it is offline until its directory is restored or another replica is elected. "
                + $"To accept a directory {name}.*-stray, stop the broker and rename it to {name}. "
                + $"If its records are lost, run {election}",
        };
        if (message is not null)
        {
            _dependencies.Report(message);
        }
    }

    // A queued partition may since have been deleted or reassigned.
    private TopicImage? FindIfMissing(Uuid topicId, int index) =>
        _replicas.Table.Find(topicId, index) is null && Image.Topics.Find(topicId) is { } topic && _replicas.IsLocal(topic, index)
            ? topic
            : null;

    private PlannedLog? Plan(Uuid topicId, int index)
    {
        if (FindIfMissing(topicId, index) is not { } topic)
        {
            _delayed.Remove((topicId, index));
            return null;
        }

        var name = new TopicPartition(topic.Name, index);
        if (_disposal.IsStalled(name))
        {
            Retry([new MissingPartitions(topic.Name, topicId, [index])], RetryUs);
            return null;
        }

        var requested = _replicas.Moves.TakePreferredDirectory(name);
        var facts = Inspect(topic, index, []) with { HasRequestedDirectory = requested is not null };
        if (ReplicaRules.Decide(facts) is { Action: not ReplicaAction.Create } decision)
        {
            KeepOffline(topic, index, decision, facts, []);
            return null;
        }

        var assigned = topic.Partitions[index].GetDirectory(_dependencies.NodeId);
        if ((requested ?? _dependencies.Directories.Find(assigned) ?? _dependencies.Directories.FindLeastLoaded()) is not { } directory)
        {
            return null;
        }

        directory.PartitionCount++;
        var planned = new PlannedLog(directory, new NewLog(name, topicId, _replicas.GetConfig(topic.Name)));

        // A stray may have keys whose tombstones the other replicas have removed, so a replica that cannot be elected starts empty.
        var mayRestore = _isStartup && directory.Id == assigned && facts.IsElectable;
        return mayRestore && TryRestoreStray(planned) ? null : planned;
    }

    // An earlier startup may have marked the partition as stray because it started with outdated metadata. Returns false if it did not.
    private bool TryRestoreStray(PlannedLog planned)
    {
        var (directory, (name, topicId, config)) = planned;
        try
        {
            if (directory.Files.RestoreStray(name, topicId, config, _dependencies.Loop.NowWallMs) is not { } restored)
            {
                return false;
            }

            _dependencies.Report($"{name} is assigned to this node again: its stray directory in {directory.Files.Path} is restored");
            _replicas.Open(topicId, restored.Log, directory);
            _disposal.Keep(directory, restored.Log);
        }
        catch (IOException e)
        {
            OnFailed([planned], e);
        }

        return true;
    }

    private void OnCreated(PlannedLog[] planned, PartitionLog[]? logs, IOException? error)
    {
        if (logs is null)
        {
            OnFailed(planned, error!);
            Array.ForEach(planned, failed => _busy.Release(failed.Log.Partition));
            return;
        }

        foreach (var ((directory, (name, topicId, _)), log) in planned.Zip(logs))
        {
            _delayed.Remove((topicId, name.Partition));
            if (FindIfMissing(topicId, name.Partition) is null)
            {
                log.Abandon();
                directory.PartitionCount--;
                _disposal.Add(new UnwantedDirectory(directory, name, log.DirectoryPath, DeleteDelayMs: 0), () => _busy.Release(name));
                continue;
            }

            _replicas.Open(topicId, log, directory);
            _busy.Release(name);
        }
    }

    private void OnFailed(PlannedLog[] planned, IOException error)
    {
        var directory = planned[0].Directory;
        var names = planned.Length == 1 ? $"{planned[0].Log.Partition}" : $"{planned[0].Log.Partition} and {planned.Length - 1} more";
        directory.PartitionCount -= planned.Length;
        if (error is PartitionNameException taken)
        {
            // The directory may belong to a topic that is being deleted, so the creation is retried. The others need not wait for that.
            directory.Health.Failures.Report(FailureKind.Creation, $"{taken.Partition}", error);
            RetryPlanned([.. planned.Where(failed => failed.Log.Partition != taken.Partition)], delayUs: 0);
            RetryPlanned([.. planned.Where(failed => failed.Log.Partition == taken.Partition)], RetryUs);
            return;
        }

        if (error is not ResourceExhaustedException exhausted)
        {
            directory.Health.Fail($"opening {names}", error);
            return;
        }

        directory.Health.OnResourceExhausted(exhausted);
        if (planned.Count(failed => _delayed.Add((failed.Log.TopicId, failed.Log.Partition.Partition))) > 0)
        {
            _dependencies.Report($"cannot create {names} yet, and will retry: {error.Message}");
        }

        RetryPlanned(planned, RetryUs);
    }

    private void RetryPlanned(PlannedLog[] planned, long delayUs) =>
        Retry(
            [
                .. from failed in planned
                group failed.Log.Partition by failed.Log.TopicId into names
                select new MissingPartitions(names.First().Topic, names.Key, [.. names.Select(name => name.Partition)]),
            ],
            delayUs
        );

    // A timer does not count as an unfinished creation, so neither the startup nor a request waits for it.
    private void Retry(List<MissingPartitions> missing, long delayUs) =>
        _dependencies.Loop.Timers.Set(new ActionTimer(() => Creations.Add(Image.EndOffset, missing)), _dependencies.Loop.NowUs + delayUs);
}
