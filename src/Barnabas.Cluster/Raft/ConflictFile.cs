using System.Text;
using Barnabas.Base.Seams;
using Barnabas.Log;

namespace Barnabas.Cluster.Raft;

/// <summary>
/// The <c>history-conflict</c> file in the metadata log's directory. It exists from the rejection of a leader with a different history
/// until the node has a leader whose log continues its own. Kafka ignores the file. Owned by the metadata loop; blocks.
/// </summary>
public sealed class ConflictFile
{
    private readonly IDisk _disk;
    private readonly string _directory;

    internal ConflictFile(IDisk disk, string directory)
    {
        _disk = disk;
        _directory = directory;
        FilePath = Path.Join(directory, "history-conflict");
        Exists = disk.FileExists(FilePath);
    }

    internal string FilePath { get; }

    internal bool Exists { get; private set; }

    /// <summary>Creates the file durably, unless it exists. The reason is stored only for the operator.</summary>
    public void Create(string reason)
    {
        if (!Exists)
        {
            SmallFile.Replace(_disk, FilePath, Encoding.UTF8.GetBytes($"{reason}\n"));
            Exists = true;
        }
    }

    /// <summary>Deletes the file durably, if it exists.</summary>
    public void Delete()
    {
        if (Exists)
        {
            _disk.Delete(FilePath);
            _disk.SyncDirectory(_directory);
            Exists = false;
        }
    }
}
