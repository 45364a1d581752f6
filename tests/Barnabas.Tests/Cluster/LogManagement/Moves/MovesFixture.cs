using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Cluster.LogManagement;
using Barnabas.Cluster.LogManagement.Moves;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Cluster.Partitions.Maintenance;
using Barnabas.Log;
using Barnabas.Log.Directories;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Cluster.Controller;
using Barnabas.Tests.Cluster.Metadata;
using Barnabas.Tests.Log;

namespace Barnabas.Tests.Cluster.LogManagement.Moves;

/// <summary>
/// Two log directories with their replicas and moves, on a real disk. Everything runs on the test's thread, only when the test pumps it.
/// Owned by its test.
/// </summary>
internal sealed class MovesFixture : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly ImageBuilder _builder = new();
    private ReplicaMoves _moves = null!;

    /// <summary>Formats both directories and starts without topics.</summary>
    public MovesFixture()
    {
        foreach (var (name, id) in ((string, ulong)[])[("a", 1), ("b", 2)])
        {
            Directory.CreateDirectory(_folder.At(name));
            LogDirectory.Format(Disk, _folder.At(name), new MetaProperties("a-cluster", 1, new Uuid(1, id)));
        }

        _builder.Apply(
            new MetadataRecord(
                FeatureLevelRecord.RecordType,
                0,
                new FeatureLevelRecord { Name = MetadataVersion.FeatureName, FeatureLevel = 29 }
            )
        );
        Start();
    }

    public FailingDisk Disk { get; } = new(new FileDisk()) { SkipsSyncs = true };

    /// <summary>Runs all loops except log maintenance.</summary>
    public PumpHost Host { get; private set; } = new();

    /// <summary>Runs the log maintenance loops.</summary>
    public PumpHost MaintenanceHost { get; private set; } = new();

    public LogConfig Config { get; set; } = LogConfig.Default with { SegmentBytes = 1 << 20, FileDeleteDelayMs = 0 };

    public MetadataImage Image { get; private set; } = MetadataImage.Empty;

    public LocalReplicas Replicas { get; private set; } = null!;

    public ReplicaDirectory A { get; private set; } = null!;

    public ReplicaDirectory B { get; private set; } = null!;

    public long BytesPerSecond { get; set; } = long.MaxValue;

    /// <summary>Whether the controller withholds its responses to directory assignments.</summary>
    public bool WithholdsResponses { get; set; }

    /// <summary>The withheld assignment requests, with their callbacks.</summary>
    public List<(ReplicaAssignment Assignment, Action<ErrorCode> Respond)> PendingAssignments { get; } = [];

    /// <summary>The directory assignments that were reported outside of a move.</summary>
    public List<ReplicaAssignment> ReportedAssignments { get; } = [];

    /// <summary>Runs in place of the checkpoint's write.</summary>
    public Action WriteRecoveryPoints { get; set; } = () => { };

    public List<Loop> RequestLoops { get; } = [];

    public List<string> Reports { get; } = [];

    /// <summary>Whether the latest <see cref="Start"/> has finished.</summary>
    public bool HasStarted { get; private set; }

    /// <summary>Whether changes arrive as snapshots instead of records.</summary>
    public bool PublishesSnapshots { get; set; }

    public IReadOnlyList<ReplicaMove> InProgress => Replicas.Moves.InProgress;

    /// <summary>Returns the replica of a topic's partition 0.</summary>
    public Replica? Find(string topic = "t") => Replicas.Table.Find(topic, 0);

    public string At(string name) => _folder.At(name);

    /// <summary>Returns the names of all subdirectories, including future and deleted logs.</summary>
    public string[] ListDirectory(string directory) =>
        [.. Directory.GetDirectories(At(directory)).Select(d => Path.GetFileName(d)!).Order()];

    /// <summary>Runs until only timers remain. If <paramref name="all"/> is false, log maintenance does not run.</summary>
    public void Pump(bool all = true)
    {
        for (var turns = 0; Host.Step() || (all && MaintenanceHost.Step()); turns++)
        {
            Assert.True(turns < 100_000, "the loops never become idle");
        }
    }

    /// <summary>Advances time and runs the resulting work, including timers that become due immediately.</summary>
    public void Advance(long ms)
    {
        Pump();
        foreach (var step in (long[])[ms, 1, 1])
        {
            Host.Advance(step, pumps: false);
            Pump();
        }
    }

    /// <summary>Stops all moves, which is the first step of a shutdown.</summary>
    public void StopMoves()
    {
        _moves.Stop(() => { });
        Pump();
    }

    /// <summary>Runs one turn at a time until the condition holds.</summary>
    public void StepUntil(Func<bool> condition)
    {
        while (!condition())
        {
            Assert.True(Host.Step(), "the loops are idle, but the condition does not hold");
        }
    }

    /// <summary>Creates a topic with one partition in the least loaded directory, and returns its ID.</summary>
    public Uuid CreateTopic(string name, ulong id = 7, bool pumps = true)
    {
        var topic = new Uuid(7, id);
        Publish(
            Records.Topic(name, topic),
            new MetadataRecord(
                PartitionRecord.RecordType,
                1,
                new PartitionRecord
                {
                    TopicId = topic,
                    PartitionId = 0,
                    Replicas = [1],
                    Isr = [1],
                    Leader = 1,
                    Directories = [DirectoryIds.Unassigned],
                }
            )
        );
        if (pumps)
        {
            Pump();
        }

        return topic;
    }

    public void DeleteTopic(Uuid topic) =>
        Publish(new MetadataRecord(RemoveTopicRecord.RecordType, 0, new RemoveTopicRecord { TopicId = topic }));

    /// <summary>Publishes metadata records. The replicas apply them when their loop runs.</summary>
    public void Publish(params MetadataRecord[] records)
    {
        foreach (var record in records)
        {
            _builder.Apply(record);
        }

        var before = Image;
        Image = _builder.Build(before.EndOffset + records.Length, 1, 1);
        Replicas.OnMetadata(new MetadataDelta(before, Image) { IsFromSnapshot = PublishesSnapshots });
    }

    /// <summary>Appends records of 300 KB, three per segment.</summary>
    public void Fill(int records, string topic = "t")
    {
        for (var i = 0; i < records; i++)
        {
            Assert.Equal(ErrorCode.None, Append(topic));
        }
    }

    /// <summary>Appends a record of 300 KB and returns the result.</summary>
    public ErrorCode Append(string topic = "t") =>
        Append(Find(topic)!, LogFixture.Batch(1, new BatchOptions(), 300_000, Host.WallMs, fill: (byte)Find(topic)!.View.LogEndOffset));

    /// <summary>Appends a batch on the shard and returns the result.</summary>
    public ErrorCode Append(Replica replica, byte[] batch)
    {
        var error = ErrorCode.UnknownServerError;
        OnShard(replica, () =>
        {
            error = replica.CheckLeader(-1);
            if (error == ErrorCode.None)
            {
                var lease = LogFixture.Lease(batch);
                error = replica.Log.AppendAsLeader(lease.Piece(0, batch.Length), 0, Host.WallMs).ErrorCode;
                replica.Touch();
                replica.PublishStaged();
                lease.Release();
            }
        });
        return error;
    }

    public static void OnShard(Replica replica, Action action) => replica.Shard.Loop.PostOrRun(new ActionTask(action));

    /// <summary>Requests a move and returns the result of the request.</summary>
    public ErrorCode RequestMove(ReplicaDirectory to, string topic = "t", int partition = 0)
    {
        var response = ErrorCode.UnknownServerError;
        Replicas.Move(new TopicPartition(topic, partition), to.Files.Path, error => response = error);
        StepUntil(() => response != ErrorCode.UnknownServerError);
        return response;
    }

    /// <summary>Starts a move and runs it until it waits for the controller.</summary>
    public ReplicaMove MoveUntilAssigning(ReplicaDirectory to)
    {
        WithholdsResponses = true;
        Assert.Equal(ErrorCode.None, RequestMove(to));
        Pump();
        Assert.Single(PendingAssignments);
        return InProgress.Single();
    }

    /// <summary>Responds to all withheld assignment requests.</summary>
    public void Respond(ErrorCode error = ErrorCode.None)
    {
        WithholdsResponses = false;
        foreach (var (assignment, response) in PendingAssignments)
        {
            Decide(assignment, response, error);
        }

        PendingAssignments.Clear();
    }

    /// <summary>Starts a move that is throttled so that only its first chunk is copied.</summary>
    public ReplicaMove MoveSlowly(ReplicaDirectory to)
    {
        BytesPerSecond = 1;
        Assert.Equal(ErrorCode.None, RequestMove(to));
        Pump();
        Assert.True(InProgress.Single().View!.Value.LogEndOffset is > 0 and var end && end < InProgress.Single().Source.View.LogEndOffset);
        return InProgress.Single();
    }

    /// <summary>Opens the directories and their logs, as broker startup does.</summary>
    /// <param name="hasB">Whether the second directory is available.</param>
    /// <param name="unopened">A partition directory whose log cannot be opened.</param>
    public void Start(bool hasB = true, string? unopened = null)
    {
        A = Open("a", 0);
        B = Open("b", 1);
        BytesPerSecond = long.MaxValue;
        var directories = new ReplicaDirectories(hasB ? [A, B] : [A], hasB ? [] : [B.Files.Path], _ => false);
        _moves = new ReplicaMoves(
            new ReplicaMovesDependencies
            {
                Loop = new Loop("moves", Host, Host, maxTasksPerTurn: 1),
                RequestLoops = RequestLoops,
                BytesPerSecond = () => BytesPerSecond,
                Assign = (assignment, done) =>
                {
                    if (WithholdsResponses)
                    {
                        PendingAssignments.Add((assignment, done));
                    }
                    else
                    {
                        Decide(assignment, done, ErrorCode.None);
                    }
                },
                Randomness = new Randomness(1),
                Report = Reports.Add,
            }
        );
        Replicas = new LocalReplicas(
            new LocalReplicasDependencies
            {
                NodeId = 1,
                Loop = new Loop("replicas", Host, Host),
                Removals = new Loop("removals", Host, Host),
                SmallCreations = new Loop("small creations", Host, Host),
                LargeCreations = new Loop("large creations", Host, Host),
                Directories = directories,
                Moves = _moves,
                Assign = ReportedAssignments.AddRange,
                GetConfig = (_, _) => Config,
                Randomness = new Randomness(2),
                Report = Reports.Add,
            }
        );
        List<FoundLog> found = [];
        foreach (var directory in directories.All)
        {
            directory.Files.ClearCleanShutdown();
            foreach (var partition in directory.Files.Partitions)
            {
                if (partition.Path == unopened)
                {
                    Replicas.AddUnopened(directory, partition);
                    continue;
                }

                found.Add(new FoundLog(partition.TopicId, directory.Files.OpenLog(partition, Config, Host.WallMs).Log, directory));
            }
        }

        Image = _builder.Build(Image.EndOffset, 1, 1);
        HasStarted = false;
        Replicas.Start(found, [], Image, () => HasStarted = true);
    }

    /// <summary>Shuts down as the broker does, closing every log in an online directory.</summary>
    public void Stop()
    {
        StopMoves();
        Replicas.Stop(() => { });
        Pump();
        foreach (var directory in (ReplicaDirectory[])[A, B])
        {
            var replicas = Replicas.Table.Snapshot(directory.Health);
            foreach (var replica in replicas)
            {
                OnShard(replica, () => replica.Retire(new ReplicaFailure(ErrorCode.NotLeaderOrFollower, "the test stops")));
            }

            Pump();
            if (!directory.IsOnline)
            {
                replicas.ToList().ForEach(replica => replica.AbandonLog());
                directory.Files.Dispose();
                continue;
            }

            Replica.CloseLogs(replicas);
            var checkpoints = new Checkpoints(directory.Files, () => replicas);
            checkpoints.WriteRecoveryPoints();
            checkpoints.WriteLogStarts();
            checkpoints.WriteHighWatermarks();
            directory.Files.CloseClean(1);
        }
    }

    /// <summary>Creates an empty future log for partition 0, as a previous run could have left. Call while stopped.</summary>
    public void CreateFutureLog(string directory, Uuid topic, ulong unique)
    {
        using var files = LogDirectory.Open(Disk, At(directory), new Uuid(9, 9));
        files.CreateFuture(new TopicPartition("t", 0), topic, new Uuid(5, unique), Config, 0, Host.WallMs).Log.Close();
    }

    /// <summary>Truncates a directory's only log. Call while stopped.</summary>
    public void Truncate(string directory, long offset)
    {
        using var files = LogDirectory.Open(Disk, At(directory), new Uuid(9, 9));
        var log = files.OpenLog(files.Partitions.Single(), Config, Host.WallMs).Log;
        log.TruncateTo(offset);
        log.Close();
    }

    /// <summary>Simulates a crash.</summary>
    public void Crash()
    {
        foreach (var move in InProgress)
        {
            move.Copy?.Log.Abandon();
        }

        foreach (var replica in Replicas.Table.Snapshot())
        {
            replica.Log.Abandon();
        }

        A.Files.Dispose();
        B.Files.Dispose();

        // Discard all pending work.
        Host = new PumpHost { WallMs = Host.WallMs };
        MaintenanceHost = new PumpHost { WallMs = Host.WallMs };
    }

    /// <summary>Whether the log contains exactly the appended records.</summary>
    public static bool IsComplete(Replica replica, int records)
    {
        var offset = 0L;
        foreach (var batch in LogFixture.ReadAll(replica.View, 0))
        {
            if (batch.BaseOffset != offset++)
            {
                return false;
            }
        }

        return offset == records && replica.View.LogEndOffset == records;
    }

    public void Dispose()
    {
        Disk.Before = null;
        Crash();
        _folder.Dispose();
    }

    private void Decide(ReplicaAssignment assignment, Action<ErrorCode> response, ErrorCode error)
    {
        if (error == ErrorCode.None && Image.Topics.Find(assignment.TopicId) is { } topic)
        {
            var others = topic.Partitions[assignment.Partition].Directories.Skip(1);
            Publish(Records.Change(topic.Id, assignment.Partition, change => change.Directories = [assignment.DirectoryId, .. others]));
        }

        response(error);
    }

    private ReplicaDirectory Open(string name, int ordinal)
    {
        var files = LogDirectory.Open(Disk, At(name), new Uuid(9, 9));
        ReplicaDirectory directory = null!;
        var health = new DirectoryHealth(files.Path, (_, e) =>
            Replicas.FailAll(directory.Health, new ReplicaFailure(ErrorCode.KafkaStorageError, e.Message))
        );
        var shards = new ShardSet([Host], Host, health, ordinal);
        directory = new ReplicaDirectory(files, health, shards);
        var maintenance = new Loop($"maintenance {name}", MaintenanceHost, Host);
        var disk = new MaintenanceDisk(health, () => WriteRecoveryPoints(), () => { }, () => { }, () => { });
        shards.SetMaintenance(new LogMaintenance(maintenance, () => Replicas.Table.Snapshot(health), new MaintenanceIntervals(), disk));
        return directory;
    }
}
