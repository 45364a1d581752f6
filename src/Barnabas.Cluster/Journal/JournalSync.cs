using System.Buffers;
using System.Runtime.InteropServices;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions;

namespace Barnabas.Cluster.Journal;

/// <summary>
/// The entries of one shard's turn that wait for the journal's next sync. Owned by the shard until it is posted, then by the
/// <see cref="JournalWriter"/> until that sync has ended, and then by the shard again, which reuses it.
/// </summary>
internal sealed class JournalSync(JournalWriter writer, ShardJournal shard) : LoopTask
{
    private readonly List<(Replica Replica, long EndOffset, bool ChecksDirectory)> _waiters = [];
    private byte[] _bytes = [];
    private (long Generation, bool IsSynced)? _result;

    /// <summary>The size of the entries, in bytes.</summary>
    public int SizeBytes { get; private set; }

    /// <summary>The entries, one for each call of <see cref="Add"/>.</summary>
    public ReadOnlySpan<byte> Entries => _bytes.AsSpan(0, SizeBytes);

    /// <summary>Copies an entry that has the last batches of a replica's log.</summary>
    public void Add(Replica replica, ReadOnlySpan<byte> entry, bool checksDirectory)
    {
        if (SizeBytes + entry.Length > _bytes.Length)
        {
            var larger = ArrayPool<byte>.Shared.Rent(SizeBytes + entry.Length);
            Entries.CopyTo(larger);
            ArrayPool<byte>.Shared.Return(_bytes);
            _bytes = larger;
        }

        entry.CopyTo(_bytes.AsSpan(SizeBytes));
        SizeBytes += entry.Length;
        _waiters.Add((replica, replica.Log.LogEndOffset, checksDirectory));
    }

    /// <summary>Returns the task to its shard. Call on the writer's loop.</summary>
    /// <param name="generation">The generation of the file that has, or may have, the entries.</param>
    /// <param name="isSynced">False if the entries could not be written.</param>
    public void Complete(long generation, bool isSynced)
    {
        foreach (var (replica, _, checksDirectory) in CollectionsMarshal.AsSpan(_waiters))
        {
            if (checksDirectory)
            {
                CheckDirectory(replica);
            }
        }

        _result = (generation, isSynced);
        shard.Loop.Post(this);
    }

    /// <inheritdoc/>
    public override void Run()
    {
        if (_result is not var (generation, isSynced))
        {
            writer.Add(this);
            return;
        }

        foreach (var (replica, endOffset, _) in CollectionsMarshal.AsSpan(_waiters))
        {
            shard.Buffer.OnEntryWritten(generation);
            replica.Syncs.OnJournalSyncEnded(endOffset, isSynced);
        }

        shard.OnSyncEnded(this);
        ArrayPool<byte>.Shared.Return(_bytes);
        (_bytes, SizeBytes, _result) = ([], 0, null);
        _waiters.Clear();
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
            PostFailure(replica, e);
        }
    }

    private void PostFailure(Replica replica, IOException error) =>
        shard.Loop.Post(new ActionTask(() => replica.Shard.OnFailure(replica, error)));
}
