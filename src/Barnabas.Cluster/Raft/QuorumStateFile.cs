using System.Text;
using Barnabas.Base;
using Barnabas.Base.Seams;

namespace Barnabas.Cluster.Raft;

/// <summary>
/// The <c>quorum-state</c> file in the metadata log's directory. Blocks, so it is used at startup and on the metadata I/O thread, never
/// concurrently.
/// </summary>
public sealed class QuorumStateFile(IDisk disk, string directory)
{
    private const int MaxBytes = 1 << 20;
    private readonly string _path = Path.Join(directory, "quorum-state");

    /// <summary>Reads the state, or returns <see cref="QuorumState.Initial"/> if there is no file.</summary>
    /// <exception cref="MalformedException">The file is not a valid quorum state.</exception>
    public QuorumState Load() => disk.FileExists(_path) ? Read(QuorumState.Parse) : QuorumState.Initial;

    /// <summary>Reads the voter IDs for kraft.version 0. Returns an empty list for version 1.</summary>
    /// <exception cref="MalformedException">The file is not a valid quorum state.</exception>
    public IReadOnlyList<int> LoadStaticVoters() => disk.FileExists(_path) ? Read(QuorumState.ParseStaticVoters) : [];

    /// <summary>Replaces the file atomically.</summary>
    public void Store(QuorumState state, IReadOnlyList<int>? staticVoters)
    {
        var temporary = _path + ".tmp";
        FaultPoint.Here("quorum-state.before-write");
        using (var file = disk.Open(temporary, FileOpen.CreateOrTruncate))
        {
            file.Write(Encoding.UTF8.GetBytes(state.ToText(staticVoters)), 0);
            FaultPoint.Here("quorum-state.before-sync");
            file.Sync();
        }

        FaultPoint.Here("quorum-state.before-rename");
        disk.Rename(temporary, _path);
        FaultPoint.Here("quorum-state.before-directory-sync");
        disk.SyncDirectory(directory);
        FaultPoint.Here("quorum-state.stored");
    }

    private T Read<T>(Parser<T> parse)
    {
        using var file = disk.Open(_path, FileOpen.Read);
        var bytes = new byte[Math.Min(file.Length, MaxBytes)];
        try
        {
            return parse(bytes.AsSpan(0, file.Read(bytes, 0)));
        }
        catch (MalformedException e)
        {
            throw new MalformedException(
                $"{_path} is corrupt ({e.Message}); restore it from a backup: without it, this node could vote twice in one epoch"
            );
        }
    }

    private delegate T Parser<out T>(ReadOnlySpan<byte> text);
}
