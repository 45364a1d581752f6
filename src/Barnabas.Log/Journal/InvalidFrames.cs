using Barnabas.Base.Seams;

namespace Barnabas.Log.Journal;

/// <summary>Keeps the invalid bytes of a synced journal file, which the replay is about to delete. Stateless; blocks.</summary>
internal static class InvalidFrames
{
    /// <summary>Copies a torn frame to a file in the log directory, and returns a sentence for the operator.</summary>
    /// <remarks>Any power failure can tear a frame, so each copy replaces the previous one.</remarks>
    internal static string KeepTorn(IDisk disk, IDiskFile journal, (long Start, long End) range) => Keep(disk, journal, [range], "torn");

    /// <summary>Copies corrupt frames to a new file in the log directory, and returns a sentence for the operator.</summary>
    internal static string KeepCorrupt(IDisk disk, IDiskFile journal, List<(long Start, long End)> ranges)
    {
        var number = 1;
        while (disk.FileExists(GetPath(journal, $"damaged.{number}")))
        {
            number++;
        }

        return Keep(disk, journal, ranges, $"damaged.{number}");
    }

    private static string GetPath(IDiskFile journal, string suffix) => $"{Path.GetDirectoryName(journal.Path)}.{suffix}";

    private static string Keep(IDisk disk, IDiskFile journal, List<(long Start, long End)> ranges, string suffix)
    {
        var path = GetPath(journal, suffix);
        try
        {
            using var copy = disk.Open(path, FileOpen.CreateOrTruncate);
            var buffer = new byte[64 << 10];
            foreach (var (start, end) in ranges)
            {
                for (var position = start; position < end; position += buffer.Length)
                {
                    var bytes = buffer.AsSpan(0, (int)Math.Min(buffer.Length, end - position));
                    copy.Write(bytes[..journal.Read(bytes, position)], copy.Length);
                }
            }

            copy.Sync();
            disk.SyncDirectory(Path.GetDirectoryName(path)!);
            return $"The invalid bytes are kept in {path}, which you may delete";
        }
        catch (DiskFullException)
        {
            // The valid records need the remaining space.
            disk.Delete(path);
            return "The disk has no space to keep the invalid bytes";
        }
    }
}
