using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Cluster.Journal;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Cluster.Partitions.Maintenance;
using Barnabas.Log;
using Barnabas.Log.Directories;
using Barnabas.Log.Journal;
using Barnabas.Log.Recovery;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Platform;
using Barnabas.Tests.Cluster.Controller;
using Barnabas.Tests.Cluster.Partitions;
using Barnabas.Tests.Log;

namespace Barnabas.Tests.Cluster.Journal;

/// <summary>
/// A log directory with its shared journal and one shard that leads some partitions. Each log starts with one record in its segment. Owned
/// by its test.
/// </summary>
internal sealed class JournalFixture : IDisposable
{
    public const int CheckpointMs = 10_000;
    public static readonly Uuid TopicId = new(1, 1);
    private readonly TempFolder _folder = new();
    private readonly LogConfig _config;
    private readonly List<OpenedLog> _opened = [];
    private LogDirectory _directory;

    public JournalFixture(JournalMode mode, int partitions, LogConfig? config = null, int shardCacheBytes = 1 << 20)
    {
        (Mode, _config) = (mode, config ?? LogConfig.Default);
        LogDirectory.Format(Disk, Path, new MetaProperties("cluster", 1, new Uuid(2, 2)));
        _directory = LogDirectory.Open(Disk, Path, default);
        Health = new DirectoryHealth(Path, (_, _) => { });
        Shard = new PartitionShard(0, CreateLoop(), Health)
        {
            Maintenance = new LogMaintenance(
                CreateLoop(),
                () => [],
                new MaintenanceIntervals(),
                new MaintenanceDisk(Health, () => { }, () => { }, () => { }, () => { })
            ),
        };
        var settings = new JournalSettings { GetMode = () => Mode, CacheBytes = shardCacheBytes * ShardSet.Count };
        Journal = new SharedJournal(
            new JournalDependencies(settings, _directory, Health, CreateLoop(), CreateLoop(), new Randomness(1)),
            [Shard]
        );
        Replicas =
        [
            .. Enumerable
                .Range(0, partitions)
                .Select(partition => new Replica(
                    Shard,
                    TopicId,
                    _directory.CreateLog(new TopicPartition("t", partition), TopicId, _config, Host.WallMs).Log,
                    0,
                    1,
                    new ReplicaState(1, 5, 1, [1], 1, true, _config)
                )),
        ];
        Append();
        Disk.Calls.Clear();
    }

    public PumpHost Host { get; } = new();

    public FaultyDisk Disk { get; } = new(new FileDisk());

    public JournalMode Mode { get; set; }

    public DirectoryHealth Health { get; }

    public PartitionShard Shard { get; }

    public SharedJournal Journal { get; }

    public Replica[] Replicas { get; }

    public string Path => _folder.At("data");

    public string JournalPath => System.IO.Path.Join(Path, JournalFormat.DirectoryName);

    public string GetSegmentPath(int partition) => System.IO.Path.Join(Path, $"t-{partition}", $"{0:D20}.log");

    /// <summary>Counts the calls of one kind on files with a suffix since the constructor or the last count.</summary>
    public (int Segments, int Journal) Count(string call)
    {
        var paths = Disk.Calls.Where(made => made.Call == call).Select(made => System.IO.Path.GetExtension(made.Path)).ToList();
        Disk.Calls.Clear();
        return (paths.Count(suffix => suffix == ".log"), paths.Count(suffix => suffix == ".journal"));
    }

    /// <summary>Appends one record to each of these partitions, or to all, in one turn, and runs all resulting work.</summary>
    public ReplicaFixture.Produced[] Append(params int[] partitions)
    {
        var appends = Post(partitions);
        Host.Pump();
        return appends;
    }

    public ReplicaFixture.Produced[] Post(params int[] partitions)
    {
        var appends = Array.ConvertAll(
            partitions.Length == 0 ? Replicas : Array.ConvertAll(partitions, partition => Replicas[partition]),
            replica => new ReplicaFixture.Produced(replica, committed: true, timeoutMs: int.MaxValue)
        );
        Array.ForEach(appends, append => Shard.Loop.Post(append.Task));
        return appends;
    }

    public void Turn(Action action)
    {
        Shard.Loop.Post(new ActionTask(action));
        Host.Pump();
    }

    /// <summary>Stops the journal, and returns whether that has ended.</summary>
    public bool Stop()
    {
        var hasStopped = false;
        Journal.Stop(() => hasStopped = true);
        Host.Pump();
        return hasStopped;
    }

    /// <summary>Makes the disk full for the files with this suffix.</summary>
    public void FailWrites(string suffix) =>
        Disk.Before = (call, path) =>
        {
            if (call == "write" && path.EndsWith(suffix, StringComparison.Ordinal))
            {
                throw new DiskFullException("no space", 28);
            }
        };

    /// <summary>Returns the offsets that a consumer reads.</summary>
    public static long[] Read(LogView view) => [.. LogFixture.ReadAll(view, view.LogStartOffset).Select(batch => batch.BaseOffset)];

    /// <summary>Drops everything in memory, as a killed process would.</summary>
    public void Crash()
    {
        Shard.Journal!.Abandon();
        Array.ForEach(Replicas, replica => replica.Log.Abandon());
        _directory.Dispose();
    }

    /// <summary>Opens the directory after <see cref="Crash"/>, and replays its journal.</summary>
    public JournalReplayResult? Replay(bool discardsMissing = false)
    {
        _directory.Dispose();
        _directory = LogDirectory.Open(Disk, Path, default);
        return _directory.ReplayJournal(discardsMissing);
    }

    /// <summary>Writes the high watermarks and the durable end offsets, from one partition on.</summary>
    public void WriteCheckpoints(int first = 0) => new Checkpoints(_directory, () => Replicas[first..]).WriteHighWatermarks();

    /// <summary>Recovers a log after <see cref="Replay"/>, and reads it.</summary>
    public (long[] Offsets, RecoveryReport Report) Recover(int partition)
    {
        var opened = Open(partition);
        return (Read(opened.Log.View), opened.Report);
    }

    /// <summary>Recovers a log after <see cref="Replay"/>. It stays open until the fixture is disposed.</summary>
    public OpenedLog Open(int partition)
    {
        var found = _directory.Partitions.Single(each => each.Partition.Partition == partition);
        _opened.Add(_directory.OpenLog(found, _config, Host.WallMs));
        return _opened[^1];
    }

    public void Dispose()
    {
        Crash();
        _opened.ForEach(opened => opened.Log.Abandon());
        _folder.Dispose();
    }

    private Loop CreateLoop() => new("loop", Host, Host);
}
