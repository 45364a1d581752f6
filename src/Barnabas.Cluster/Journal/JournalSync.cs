using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions;

namespace Barnabas.Cluster.Journal;

/// <summary>
/// The replicas of one shard's turn that wait for the journal's next sync. Owned by the shard until it is posted, then by the journal's
/// loop until that sync has ended, and then by the shard again.
/// </summary>
internal sealed class JournalSync(SharedJournal journal, Loop shard) : LoopTask
{
    private bool _isSynced;

    /// <summary>Each replica, with the offset below which its log is durable after the sync.</summary>
    public List<(Replica Replica, long EndOffset, bool ChecksDirectory)> Waiters { get; } = [];

    /// <summary>Returns the task to its shard. Call on the journal's loop.</summary>
    public void Complete()
    {
        foreach (var (replica, _, checksDirectory) in Waiters)
        {
            if (checksDirectory)
            {
                CheckDirectory(replica);
            }
        }

        _isSynced = true;
        shard.Post(this);
    }

    /// <inheritdoc/>
    public override void Run()
    {
        if (!_isSynced)
        {
            journal.AddToNextSync(this);
            return;
        }

        foreach (var (replica, endOffset, _) in Waiters)
        {
            replica.Flushes.OnJournalSynced(endOffset);
        }
    }

    // A failure reaches the shard before this task, so the replica does not acknowledge the sync.
    private void CheckDirectory(Replica replica)
    {
        try
        {
            replica.Log.ThrowIfDirectoryIsMissing();
        }
        catch (ResourceExhaustedException)
        {
            // This says nothing about the directory, and a later sync checks again.
        }
        catch (IOException e)
        {
            shard.Post(new ActionTask(() => replica.Shard.OnFailure(replica, e)));
        }
    }
}
