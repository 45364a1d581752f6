using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Log.Retention;

namespace Barnabas.Broker.Raft;

/// <summary>
/// Writes snapshots of the published image when enough was committed or enough time has passed, and drops what they make needless. Its
/// state is owned by the metadata loop; files are written on a loop beside it. A node whose metadata does not change sets no timer.
/// </summary>
internal sealed class SnapshotKeeper
{
    private const long AgainMs = 60_000;
    private readonly QuorumContext _context;
    private readonly MetadataExecutor _executor;
    private readonly Loop _beside;
    private readonly ActionTimer _timer;
    private long _bytesAtSnapshot = -1;
    private bool _isBusy;
    private bool _isStopped;
    private bool _lacksRoom;

    public SnapshotKeeper(QuorumContext context, MetadataExecutor executor, Loop beside)
    {
        (_context, _executor) = (context, executor);
        _beside = beside;
        _timer = new ActionTimer(() => executor.RunGuarded(Begin));
    }

    private MetadataLogConfig Config => _context.Setup.Log;

    /// <summary>More is committed.</summary>
    public void Committed()
    {
        var bytes = _context.Node.Replica.Log.CommittedBytes;
        if (_bytesAtSnapshot < 0)
        {
            _bytesAtSnapshot = _context.Node.Replica.LastSnapshot.EndOffset > 0 ? bytes : 0;
        }

        if (bytes - _bytesAtSnapshot >= Config.SnapshotAfterBytes)
        {
            Begin();
        }
        else if (!_isStopped && Config.SnapshotAfterMs > 0 && !_timer.IsSet)
        {
            _context.Loop.Timers.Set(_timer, _context.Loop.DueIn(Config.SnapshotAfterMs));
        }
    }

    /// <summary>Writes nothing more; <paramref name="then"/> runs beside the loop, behind what is being written.</summary>
    public void Stop(Action then)
    {
        _isStopped = true;
        _context.Loop.Timers.Cancel(_timer);
        _beside.Post(new ActionTask(then));
    }

    private void Begin()
    {
        var image = _context.Publisher.Image;
        var id = new SnapshotId(image.EndOffset, image.Epoch);
        if (_isBusy || _isStopped || _context.HasFailed || image.EndOffset <= _context.Node.Replica.LastSnapshot.EndOffset)
        {
            return;
        }

        _isBusy = true;
        _context.Loop.Timers.Cancel(_timer);
        _bytesAtSnapshot = _context.Node.Replica.Log.CommittedBytes;
        var (voters, level) = _context.Node.Raft.Quorum.Before(id.EndOffset);
        var head = new SnapshotHead(image.TimestampMs, level, voters);
        var (disk, directory) = (_context.Setup.Disk, _context.Setup.MetadataDirectory);
        _beside.Post(new ActionTask(() => _executor.RunGuarded(() =>
        {
            try
            {
                SnapshotWriter.Write(disk, directory, id, head, ImageRecords.Of(image));
                var files = _context.Node.Replica.Snapshots.List();
                _executor.Post(() => Written(id, files));
            }
            catch (ShortageException e)
            {
                _executor.Post(() => Postponed(e));
            }
        })));
    }

    // The log has all that the snapshot would have: nothing is lost but time at the next start.
    private void Postponed(ShortageException cause)
    {
        if (!_lacksRoom)
        {
            _context.Setup.Report($"the snapshot of the metadata is written when there is room: {cause.Message}");
        }

        _lacksRoom = true;
        _isBusy = false;
        if (!_isStopped)
        {
            _context.Loop.Timers.Set(_timer, _context.Loop.DueIn(AgainMs));
        }
    }

    private void Written(SnapshotId id, IReadOnlyList<SnapshotFile> files)
    {
        _lacksRoom = false;
        if (id.EndOffset > _context.Node.Replica.LastSnapshot.EndOffset)
        {
            // The leader's may have come meanwhile.
            _context.Node.Replica.LastSnapshot = id;
        }

        if (!_isStopped && !Clean(files))
        {
            Cleaned();
        }
    }

    private void Cleaned()
    {
        _isBusy = false;
        if (!_isStopped)
        {
            Committed(); // what came meanwhile
        }
    }

    // A snapshot may go, and the log below the next one with it, when both are too large or it is too old. The newest always stays.
    // False when nothing goes; the next snapshot waits until all is gone, so that its list of files is true.
    private bool Clean(IReadOnlyList<SnapshotFile> files)
    {
        var bytes = _context.Node.Replica.Log.SizeBytes + files.Sum(file => file.SizeBytes);
        var gone = 0;
        while (gone < files.Count - 1 && (IsTooMuch(bytes) || IsTooOld(files[gone])))
        {
            bytes -= files[gone].SizeBytes;
            gone++;
        }

        if (gone == 0)
        {
            return false;
        }

        var deletion = _context.Node.Replica.Log.DeleteBefore(files[gone].Id.EndOffset, _context.Loop.NowWallMs);
        _executor.PostJob(() => deletion?.Rename());
        _executor.PostJob(() =>
        {
            Remove(deletion, files.Take(gone));
            _executor.Post(Cleaned);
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
        catch (ShortageException)
        {
            // The files do not count any more, and go at the next start or with the next snapshot.
        }
    }

    private bool IsTooMuch(long bytes) => Config.RetentionBytes >= 0 && bytes > Config.RetentionBytes;

    private bool IsTooOld(SnapshotFile file) => Config.RetentionMs >= 0 && _context.Loop.NowWallMs - file.WrittenMs > Config.RetentionMs;
}
