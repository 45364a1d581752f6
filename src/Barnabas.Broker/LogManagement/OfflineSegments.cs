using Barnabas.Base.Seams;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Log.Directories;
using Barnabas.Log.Journal;

namespace Barnabas.Broker.LogManagement;

/// <summary>
/// Opens segments for tools that read them without a broker. A segment includes the records that only its log directory's shared journal
/// has. Nothing is changed or locked, so the broker may be running. Used by one caller; blocks.
/// </summary>
/// <param name="warn">Receives a message if records may be missing.</param>
public sealed class OfflineSegments(Action<string> warn) : IDisposable
{
    // A running broker can delete a journal file between the listing and the read.
    private const int Attempts = 3;

    private readonly FileDisk _disk = new();
    private string? _logDirectory;
    private DryRunDisk? _replayed;

    /// <summary>Opens a file for reading. It stays valid until a file of another log directory is opened.</summary>
    /// <exception cref="IOException">The file cannot be opened.</exception>
    public IDiskFile Open(string path)
    {
        var realPath = _disk.RealPath(Path.GetFullPath(path));
        var fullPath = HasJournal(GetLogDirectory(realPath)) ? realPath : Path.GetFullPath(path);
        if (GetLogDirectory(fullPath) != _logDirectory)
        {
            _logDirectory = GetLogDirectory(fullPath);
            Replay(_logDirectory);
        }

        return _replayed?.HasOpened(fullPath) == true ? _replayed.Open(fullPath, FileOpen.Read) : _disk.Open(path, FileOpen.Read);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _replayed?.Dispose();
        _replayed = null;
    }

    private static string GetLogDirectory(string segment) => Path.GetDirectoryName(Path.GetDirectoryName(segment)) ?? "";

    private bool HasJournal(string logDirectory) => _disk.DirectoryExists(Path.Join(logDirectory, JournalFormat.DirectoryName));

    private void Replay(string logDirectory)
    {
        Dispose();
        for (var attempt = 1; HasJournal(logDirectory); attempt++)
        {
            try
            {
                _replayed = new DryRunDisk(_disk);
                foreach (var warning in LogDirectory.ReplayJournal(_replayed, logDirectory).Warnings)
                {
                    warn(warning);
                }

                return;
            }
            catch (IOException e)
            {
                Dispose();
                if (attempt == Attempts)
                {
                    warn($"the records in the shared journal of {logDirectory} are omitted, because it cannot be read: {e.Message}");
                    return;
                }
            }
        }
    }
}
