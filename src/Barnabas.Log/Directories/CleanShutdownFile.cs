using System.Globalization;
using System.Text;
using Barnabas.Base.Seams;

namespace Barnabas.Log.Directories;

/// <summary>
/// The <c>.kafka_cleanshutdown</c> file, which exists only while every log in the directory is closed cleanly. Stateless; blocks.
/// </summary>
internal static class CleanShutdownFile
{
    private const string FileName = ".kafka_cleanshutdown",
        EpochKey = "\"brokerEpoch\":";

    /// <summary>Returns the broker epoch in the file, -1 if it has none, or null if the file does not exist.</summary>
    internal static long? Read(IDisk disk, string directory)
    {
        var path = Path.Join(directory, FileName);
        return disk.FileExists(path) ? ParseEpoch(Encoding.UTF8.GetString(SmallFile.Read(disk, path))) : null;
    }

    /// <summary>Deletes the file durably, so that a later crash is detected.</summary>
    internal static void Remove(IDisk disk, string directory)
    {
        FaultPoint.Here("start.before-flag-goes");
        disk.Delete(Path.Join(directory, FileName));
        FaultPoint.Here("start.before-directory-sync");
        disk.SyncDirectory(directory);
    }

    /// <summary>Writes the file, as the last step of a clean shutdown.</summary>
    internal static void Write(IDisk disk, string directory, long brokerEpoch) =>
        SmallFile.Replace(
            disk,
            Path.Join(directory, FileName),
            Encoding.UTF8.GetBytes($"{{\"version\":0,{EpochKey}{brokerEpoch.ToString(CultureInfo.InvariantCulture)}}}")
        );

    /// <summary>Parses the broker epoch. Returns -1 if the text has no epoch, as in files written by old Kafka versions.</summary>
    private static long ParseEpoch(string text)
    {
        var at = text.IndexOf(EpochKey, StringComparison.Ordinal);
        if (at < 0)
        {
            return -1;
        }

        var rest = text[(at + EpochKey.Length)..].TrimStart();
        var end = rest.AsSpan().IndexOfAny(',', '}');
        return long.TryParse(end < 0 ? rest : rest[..end], NumberStyles.Integer, CultureInfo.InvariantCulture, out var epoch) ? epoch : -1;
    }
}
