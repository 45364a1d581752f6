using System.Globalization;
using System.Text;
using Barnabas.Base.Seams;
using Barnabas.Log;

namespace Barnabas.Cluster.Raft;

/// <summary>
/// The <c>committed-offset</c> file in the metadata log's directory. Raft does not persist its high watermark, so this file lets a
/// restarted node reject a leader that lacks committed records, and distinguish corruption from an incomplete write. Kafka ignores the
/// file. Stateless; blocks.
/// </summary>
public sealed class CommittedOffsetFile(IDisk disk, string directory)
{
    private readonly string _path = Path.Join(directory, "committed-offset");

    /// <summary>
    /// Returns the offset below which <paramref name="log"/> is committed. Returns 0 if the file is absent or unreadable, or describes
    /// another log: Kafka may have changed the log without updating the file.
    /// </summary>
    public long Load(MetadataLog log) =>
        disk.FileExists(_path)
        && Encoding.UTF8.GetString(SmallFile.Read(disk, _path)).Split('\n') is ["0", var first, var second, ""]
        && long.TryParse(first, NumberStyles.None, CultureInfo.InvariantCulture, out var offset)
        && int.TryParse(second, NumberStyles.None, CultureInfo.InvariantCulture, out var epoch)
        && offset <= log.EndOffset
        && log.View.Epochs.GetEpochAt(offset - 1) == epoch
            ? offset
            : 0;

    /// <summary>
    /// Records that the log is committed below <paramref name="offset"/>, and that the last committed record has <paramref name="epoch"/>.
    /// </summary>
    public void Store(long offset, int epoch) =>
        SmallFile.Replace(disk, _path, Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"0\n{offset}\n{epoch}\n")));
}
