using Barnabas.Base.Seams;
using Barnabas.Broker.Platform.Disk;

namespace Barnabas.App.Commands.Mirroring;

/// <summary>
/// The file of the records that a failback removes. It appears only when it is complete and durable, and is never overwritten, because it
/// may hold the only copy of an earlier run's records. Immutable.
/// </summary>
internal sealed class TailFile(string path)
{
    private readonly FileDisk _disk = new();

    public string Path => path;

    private string Folder => System.IO.Path.GetDirectoryName(System.IO.Path.GetFullPath(path))!;

    // The name is unique, so that two concurrent commands cannot rename each other's incomplete file.
    private string PartialPath { get; } = $"{path}.{Guid.NewGuid():N}.partial";

    /// <summary>Returns why the file cannot be written, or null.</summary>
    /// <param name="mayExist">Whether an interrupted run may have written the file.</param>
    public string? FindProblem(bool mayExist)
    {
        if (path.Length == 0 || Directory.Exists(path) || (!mayExist && File.Exists(path)))
        {
            return $"--save '{path}' {(path.Length == 0 ? "is empty" : "already exists")}; name a new file";
        }

        try
        {
            PrivateFile.Write(PartialPath, "");
            File.Delete(PartialPath);
            return null;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return $"--save {path} cannot be written: {error.Message}";
        }
    }

    /// <summary>Stores the lines durably. An existing file is kept if it has all of them.</summary>
    /// <param name="writeAsync">Passes the lines to its argument, in pieces.</param>
    /// <exception cref="IOException">The disk fails, or the file exists and lacks a line.</exception>
    public async Task SaveAsync(Func<Action<ReadOnlySpan<byte>>, Task> writeAsync)
    {
        try
        {
            PrivateFile.Write(PartialPath, "");
            using (var file = _disk.Open(PartialPath, FileOpen.ReadWrite))
            {
                var position = 0L;
                await writeAsync(bytes =>
                    {
                        file.Write(bytes, position);
                        position += bytes.Length;
                    })
                    .ConfigureAwait(false);
                file.Sync();
            }

            if (File.Exists(path))
            {
                KeepExisting();
            }
            else
            {
                File.Move(PartialPath, path, overwrite: false);
            }

            _disk.SyncDirectory(Folder);
        }
        finally
        {
            File.Delete(PartialPath);
        }
    }

    // The earlier run wrote the same lines in the same order, and also those of the topics that it has truncated.
    private void KeepExisting()
    {
        using (var existing = new StreamReader(path))
        {
            foreach (var line in File.ReadLines(PartialPath))
            {
                while (
                    (
                        existing.ReadLine()
                        ?? throw new IOException(
                            $"{path} exists, and lacks records that the failback would remove; keep it, and name a new file with --save"
                        )
                    ) != line
                ) { }
            }
        }

        using var file = _disk.Open(path, FileOpen.ReadWrite);
        file.Sync();
    }
}
