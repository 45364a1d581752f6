using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Log.Retention;

namespace Barnabas.Broker.Raft.Checkpointing;

/// <summary>
/// Writes a snapshot of the published image after enough committed bytes or time, and deletes the snapshots and log segments that exceed
/// the retention limits. It sets no timer while the metadata does not change. Owned by the metadata loop; files are written on a background
/// loop.
/// </summary>
internal sealed class SnapshotScheduler
{
    private const long RetryMs = 60_000;
    private readonly QuorumContext _context;
    private readonly MetadataExecutor _executor;
    private readonly Loop _background;
    private readonly ActionTimer _timer;
    private long _bytesAtSnapshot = -1;
    private bool _isBusy;
    private bool _isStopped;
    private bool _isPostponed;
    private bool _replacesFiles;

    public SnapshotScheduler(QuorumContext context, MetadataExecutor executor, Loop background)
    {
        _context = context;
        _executor = executor;
        _background = background;
        _timer = new ActionTimer(() => executor.RunGuarded(Begin));
    }

    private MetadataLogConfig Config => _context.Dependencies.Log;

    /// <summary>Starts or schedules a snapshot after a commit.</summary>
    public void OnCommitted()
    {
        var bytes = _context.Node.Replica.Log.CommittedBytes;
        if (_bytesAtSnapshot < 0)
        {
            _bytesAtSnapshot = _context.Node.Replica.LastSnapshot.EndOffset > 0 ? bytes : 0;
        }

        if ((_replacesFiles && !_isPostponed) || bytes - _bytesAtSnapshot >= Config.SnapshotAfterBytes)
        {
            Begin();
        }
        else if (!_isStopped && Config.SnapshotAfterMs > 0 && !_timer.IsSet)
        {
            _context.Loop.Timers.Set(_timer, _context.Loop.DueIn(Config.SnapshotAfterMs));
        }
    }

    /// <summary>Writes a snapshot even if the metadata is unchanged, and then gives up the older snapshots and the log before it.</summary>
    public void ReplaceFiles()
    {
        _replacesFiles = true;
        Begin();
    }

    /// <summary>Starts no more snapshots. <paramref name="stopped"/> runs on the background loop after the write in progress.</summary>
    public void Stop(Action stopped)
    {
        _isStopped = true;
        _context.Loop.Timers.Cancel(_timer);
        _background.Post(new ActionTask(stopped));
    }

    private void Begin()
    {
        var image = _context.Publisher.Image;
        var id = new SnapshotId(image.EndOffset, image.Epoch);
        var minEndOffset = Math.Max(1, _context.Node.Replica.LastSnapshot.EndOffset + (_replacesFiles ? 0 : 1));
        if (_isBusy || _isStopped || _context.HasFailed || image.EndOffset < minEndOffset)
        {
            return;
        }

        var replacesFiles = _replacesFiles;
        _isBusy = true;
        _context.Loop.Timers.Cancel(_timer);
        _bytesAtSnapshot = _context.Node.Replica.Log.CommittedBytes;
        var (voters, level) = _context.Node.Raft.Quorum.GetBefore(id.EndOffset);
        var head = new SnapshotHead(image.TimestampMs, level, voters);
        var disk = _context.Dependencies.Disk;
        var directory = _context.Dependencies.MetadataDirectory;
        _background.Post(
            new ActionTask(() =>
                _executor.RunGuarded(() =>
                {
                    try
                    {
                        SnapshotWriter.Write(disk, directory, id, head, ImageRecords.FromImage(image));
                        var files = _context.Node.Replica.Snapshots.List();
                        _executor.Post(() => OnWritten(id, files, replacesFiles));
                    }
                    catch (ResourceExhaustedException e)
                    {
                        _executor.Post(() => OnPostponed(e));
                    }
                })
            )
        );
    }

    // The log still contains everything that the snapshot would have held, so the only cost is a slower next startup.
    private void OnPostponed(ResourceExhaustedException cause)
    {
        if (!_isPostponed)
        {
            _context.Dependencies.Report($"cannot write a metadata snapshot; retrying every minute: {cause.Message}");
        }

        _isPostponed = true;
        _isBusy = false;
        if (!_isStopped)
        {
            _context.Loop.Timers.Set(_timer, _context.Loop.DueIn(RetryMs));
        }
    }

    private void OnWritten(SnapshotId id, IReadOnlyList<SnapshotFile> files, bool replacesFiles)
    {
        _isPostponed = false;
        _replacesFiles &= !replacesFiles;
        if (id.EndOffset > _context.Node.Replica.LastSnapshot.EndOffset)
        {
            // A newer snapshot may have been downloaded from the leader in the meantime.
            _context.Node.Replica.LastSnapshot = id;
        }

        if (!_isStopped && !Clean(files, replacesFiles))
        {
            OnCleaned();
        }
    }

    private void OnCleaned()
    {
        _isBusy = false;
        if (!_isStopped)
        {
            OnCommitted(); // Account for the commits during the write.
        }
    }

    // Deletes the oldest snapshots while the total size or their age exceeds the retention limit, and deletes the log before the oldest
    // remaining snapshot. The newest snapshot is always kept. Returns false if nothing is deleted. The next snapshot waits for the
    // deletion, so that its file list is accurate.
    private bool Clean(IReadOnlyList<SnapshotFile> files, bool keepsOnlyNewest)
    {
        var bytes = _context.Node.Replica.Log.SizeBytes + files.Sum(file => file.SizeBytes);
        var deleteCount = 0;
        while (
            deleteCount < files.Count - 1 && (keepsOnlyNewest || ExceedsRetentionBytes(bytes) || ExceedsRetentionTime(files[deleteCount]))
        )
        {
            bytes -= files[deleteCount].SizeBytes;
            deleteCount++;
        }

        if ((deleteCount == 0 && !keepsOnlyNewest) || _context.Node.Replica.Log.NeedsRewind)
        {
            return false;
        }

        var deletion = _context.Node.Replica.Log.DeleteBefore(files[deleteCount].Id.EndOffset, _context.Loop.NowWallMs);
        _executor.PostJob(() => deletion?.Rename());
        _executor.PostJob(() =>
        {
            Remove(deletion, files.Take(deleteCount));
            _executor.Post(OnCleaned);
        });
        return true;
    }

    private void Remove(DeleteJob? deletion, IEnumerable<SnapshotFile> snapshots)
    {
        try
        {
            deletion?.Remove();
            foreach (var snapshot in snapshots)
            {
                _context.Node.Replica.Snapshots.Delete(snapshot.Id);
            }
        }
        catch (ResourceExhaustedException)
        {
            // The files are no longer in use, and are deleted at the next startup or with the next snapshot.
        }
    }

    private bool ExceedsRetentionBytes(long bytes) => Config.RetentionBytes >= 0 && bytes > Config.RetentionBytes;

    private bool ExceedsRetentionTime(SnapshotFile file) =>
        Config.RetentionMs >= 0 && _context.Loop.NowWallMs - file.WrittenMs > Config.RetentionMs;
}
