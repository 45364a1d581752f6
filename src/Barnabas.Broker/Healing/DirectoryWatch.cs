using System.Numerics;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.LogManagement;
using Barnabas.Cluster.Partitions.DiskHealth;

namespace Barnabas.Broker.Healing;

/// <summary>
/// Finds out whether a log directory hangs, is slow or is full. While its disk is suspect or acknowledgements wait for it, the watch writes
/// a small file of its own, which also shows a recovery after all replicas have left. Owned by the watchdog's loop.
/// </summary>
internal sealed class DirectoryWatch
{
    /// <summary>The file in the log directory that the probe writes. Kafka ignores it.</summary>
    public const string ProbeFile = "barnabas-probe";

    private const long SlowProbeUs = 250_000;

    // A directory is slow if this many of the last ticks found a slow probe. A stall of two seconds causes five.
    private const int SlowTicks = 14,
        WindowTicks = 20;

    private readonly IDisk _disk;
    private readonly Loop _probeLoop;
    private readonly Ping _probe,
        _shards;
    private uint _slowHistory;
    private int _ticksWithoutWrite;
    private long _lastSlowUs;
    private volatile bool _flushes,
        _wasProbeSlow;

    /// <summary>Creates the watch of a directory.</summary>
    /// <param name="directory">The directory.</param>
    /// <param name="disk">Its disk.</param>
    /// <param name="probeLoop">A loop on a thread of its own, which may hang.</param>
    public DirectoryWatch(ReplicaDirectory directory, IDisk disk, Loop probeLoop)
    {
        (Directory, _disk, _probeLoop) = (directory, disk, probeLoop);
        _probe = new Ping(done =>
        {
            var postedUs = probeLoop.MeasureUs();
            probeLoop.Post(new ActionTask(() => Probe(postedUs, done)));
        });
        _shards = new Ping(directory.Shards[0].Loop);
    }

    public ReplicaDirectory Directory { get; }

    /// <summary>For how many ticks a write has hung.</summary>
    public int StalledTicks => Directory.IsOnline ? Math.Max(_probe.PendingTicks, Math.Min(_shards.PendingTicks, _ticksWithoutWrite)) : 0;

    /// <summary>Whether the last tick has found a slow probe.</summary>
    public bool IsProbeSlow => (_slowHistory & 1) != 0;

    /// <summary>Counts a tick, and returns the directory's condition, apart from a stall.</summary>
    /// <param name="isImpaired">Whether the directory counts as slow or hung.</param>
    public Impairment Tick(bool isImpaired)
    {
        var health = Directory.Health;
        var (hasFlushed, isSlow) = (health.HasAwaitedFlush, health.SlowDisk.IsSlow);
        health.HasAwaitedFlush = false;
        var isSuspect = isImpaired || _slowHistory != 0;
        _flushes = hasFlushed || (_flushes && isSuspect);
        var isProbing = Directory.IsOnline && (isSlow || isSuspect || _flushes);
        var wasSlow = _wasProbeSlow;
        _probe.Tick(isProbing);

        // The shards of a slow directory share one thread. A long queue there is no stall while its writes complete.
        _shards.Tick(isSlow);
        _ticksWithoutWrite = health.SlowDisk.LastSlowUs == _lastSlowUs ? _ticksWithoutWrite + 1 : 0;
        _lastSlowUs = health.SlowDisk.LastSlowUs;

        var isTickSlow = isProbing && (wasSlow || _probe.PendingTicks > 0);
        _slowHistory = ((_slowHistory << 1) | (isTickSlow ? 1u : 0)) & ((1u << WindowTicks) - 1);
        return health.FreeSpace switch
        {
            _ when !Directory.IsOnline => Impairment.None,
            { IsFull: true } => Impairment.Full,
            _ when BitOperations.PopCount(_slowHistory) >= SlowTicks => Impairment.Slow,
            { IsAvailable: false } => Impairment.LowSpace,
            _ => Impairment.None,
        };
    }

    private void Probe(long postedUs, Action done)
    {
        var startUs = _probeLoop.MeasureUs();
        try
        {
            using var file = _disk.Open(Path.Join(Directory.Files.Path, ProbeFile), FileOpen.OpenOrCreate);
            file.Write("\n"u8, 0);
            var writtenUs = _probeLoop.MeasureUs();
            Directory.Health.SlowDisk.RecordWrite(writtenUs - startUs, writtenUs, _probeLoop);
            if (_flushes)
            {
                file.Sync();
            }
        }
        catch (IOException)
        {
            // The probe measures only time. The operations on the logs report their own errors.
        }

        _wasProbeSlow = _probeLoop.MeasureUs() - postedUs >= SlowProbeUs;
        done();
    }
}
