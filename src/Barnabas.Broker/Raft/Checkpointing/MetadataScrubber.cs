using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Raft;
using Barnabas.Log;
using Barnabas.Log.Repair;

namespace Barnabas.Broker.Raft.Checkpointing;

/// <summary>
/// Verifies the metadata log and its latest snapshot, daily and when another node may be unable to read them. The image in memory is
/// intact, so a new snapshot replaces whatever is damaged. Owned by the metadata loop; the files are read on a background loop.
/// </summary>
internal sealed class MetadataScrubber
{
    private const long IntervalMs = 86_400_000,
        MinIntervalUs = 5_000_000;
    private const int ReadBytes = 64 << 10;

    private readonly QuorumContext _context;
    private readonly MetadataExecutor _executor;
    private readonly SnapshotScheduler _snapshots;
    private readonly Loop _background;
    private readonly LoopTimer _timer;
    private long _notBeforeUs;
    private string? _reported;
    private bool _isStopped;

    public MetadataScrubber(QuorumContext context, MetadataExecutor executor, SnapshotScheduler snapshots, Loop background)
    {
        (_context, _executor, _snapshots, _background) = (context, executor, snapshots, background);
        _timer = new LoopTimer(context.Loop, Begin);
    }

    /// <summary>Called on the metadata loop when a check finds damage.</summary>
    public Action? OnDamaged { get; set; }

    /// <summary>Schedules the first check. The startup has just read the files.</summary>
    public void Start() => _timer.Set(IntervalMs);

    public void Stop()
    {
        _isStopped = true;
        _timer.Cancel();
    }

    /// <summary>Checks the files now, unless a check is running or has just ended. Any thread may call it.</summary>
    public void Request() => _executor.Post(Begin);

    private static string? FindDamage(SnapshotFiles files, SnapshotId snapshot, LogView log)
    {
        try
        {
            if (snapshot.EndOffset > 0 && !files.IsComplete(snapshot))
            {
                return $"the snapshot {snapshot.FileName} is corrupt";
            }

            var buffer = new byte[ReadBytes];
            for (var offset = log.LogStartOffset; offset < log.LogEndOffset; )
            {
                var check = new SegmentCheck(log, offset);
                while (!check.IsDone)
                {
                    check.Step(buffer);
                }

                offset = check.EndOffset;
            }

            return DamagedRange.List(log) is [var first, ..] ? $"{first}" : null;
        }
        catch (IOException e)
        {
            return e is ResourceExhaustedException ? null : e.Message;
        }
    }

    private void Begin()
    {
        if (_isStopped || _context.Loop.NowUs < _notBeforeUs)
        {
            return;
        }

        var replica = _context.Node.Replica;
        var (snapshot, log) = (replica.LastSnapshot, replica.Log.View);
        _notBeforeUs = long.MaxValue;
        _background.Post(
            new ActionTask(() =>
            {
                var damage = FindDamage(replica.Snapshots, snapshot, log);

                // Files that the node itself has deleted or truncated meanwhile are not damaged.
                _executor.Post(() => End(snapshot == replica.LastSnapshot && !log.Generation.HasEnded ? damage : null));
            })
        );
    }

    private void End(string? damage)
    {
        if (_isStopped)
        {
            return;
        }

        _notBeforeUs = _context.Loop.NowUs + MinIntervalUs;
        _timer.Set(IntervalMs);
        var isEnabled = _context.Node.Controller.StateMachine.Settings.IsHealingEnabled();
        if (damage is not null && damage != _reported)
        {
            var action = isEnabled ? "A new snapshot replaces it" : "Set barnabas.healing.enable=true to repair it";
            _context.Dependencies.Report($"the metadata in {_context.Dependencies.MetadataDirectory} is damaged: {damage}. {action}");
        }

        _reported = damage;
        if (damage is not null)
        {
            OnDamaged?.Invoke();
        }

        if (damage is not null && isEnabled)
        {
            _snapshots.ReplaceFiles();
        }
    }
}
