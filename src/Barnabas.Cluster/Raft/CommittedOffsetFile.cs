using System.Globalization;
using System.Text;
using Barnabas.Base.Seams;
using Barnabas.Log;

namespace Barnabas.Cluster.Raft;

/// <summary>
/// The file <c>committed-offset</c> beside the metadata log. Raft forgets its high watermark at a restart; this file lets a node still
/// reject a leader that lacks committed records. Kafka ignores the file. Stateless; blocks.
/// </summary>
/// <param name="disk">Holds the file.</param>
/// <param name="directory">The directory of the metadata log.</param>
public sealed class CommittedOffsetFile(IDisk disk, string directory)
{
    private readonly string _path = Path.Join(directory, "committed-offset");

    /// <summary>
    /// Returns the offset below which <paramref name="log"/> is committed. Returns 0 if the file is absent or unreadable, or describes
    /// another log: Kafka may have changed the log without updating the file.
    /// </summary>
    public long Load(MetadataLog log) =>
        disk.FileExists(_path) && Encoding.UTF8.GetString(SmallFile.Read(disk, _path)).Split('\n') is ["0", var first, var second, ""]
        && long.TryParse(first, NumberStyles.None, CultureInfo.InvariantCulture, out var offset)
        && int.TryParse(second, NumberStyles.None, CultureInfo.InvariantCulture, out var epoch)
        && offset <= log.EndOffset && log.View.Epochs.EpochOf(offset - 1) == epoch ? offset : 0;

    /// <summary>Records that all below <paramref name="offset"/> is committed and ends with a record of <paramref name="epoch"/>.</summary>
    public void Store(long offset, int epoch) =>
        SmallFile.Replace(disk, _path, Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"0\n{offset}\n{epoch}\n")));
}
