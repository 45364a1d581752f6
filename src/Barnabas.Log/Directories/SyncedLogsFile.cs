using System.Buffers.Binary;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Seams;

namespace Barnabas.Log.Directories;

/// <summary>
/// The file that lists the logs of a directory that have synced everything that their replicas have confirmed. It names the incarnation
/// of the broker that wrote it, so the next registration of that broker invalidates it, unless that process has first added its own.
/// Immutable; blocks, and throws <see cref="IOException"/>.
/// </summary>
public sealed class SyncedLogsFile(IDisk disk, string directory)
{
    /// <summary>The name of the file, which Kafka and earlier releases ignore.</summary>
    public const string FileName = "barnabas-synced";

    // The header is a CRC-32C of the rest, a version and two incarnation IDs. An entry is a topic ID and a partition.
    private const int Version = 1,
        HeaderBytes = 40,
        EntryBytes = 20;

    private string FilePath => Path.Join(directory, FileName);

    private string PreparedPath => FilePath + ".tmp";

    /// <summary>Returns the listed logs, or none if the file is missing, is invalid or belongs to another incarnation.</summary>
    public HashSet<(Uuid TopicId, int Partition)> Read(Uuid incarnationId)
    {
        ReadOnlySpan<byte> bytes = disk.FileExists(FilePath) ? SmallFile.Read(disk, FilePath) : [];
        HashSet<(Uuid, int)> logs = [];
        if (
            bytes.Length >= HeaderBytes
            && BinaryPrimitives.ReadUInt32BigEndian(bytes) == Crc32C.Compute(bytes[4..])
            && BinaryPrimitives.ReadInt32BigEndian(bytes[4..]) == Version
            && (Uuid.Read(bytes[8..]) == incarnationId || Uuid.Read(bytes[24..]) == incarnationId)
        )
        {
            for (bytes = bytes[HeaderBytes..]; bytes.Length >= EntryBytes; bytes = bytes[EntryBytes..])
            {
                logs.Add((Uuid.Read(bytes), BinaryPrimitives.ReadInt32BigEndian(bytes[16..])));
            }
        }

        return logs;
    }

    /// <summary>
    /// Writes and syncs a new list, which takes effect with <see cref="Install"/>. An incarnation that has not registered yet also names
    /// the previous one.
    /// </summary>
    public void Prepare(Uuid incarnationId, IReadOnlyList<(Uuid TopicId, int Partition)> logs, Uuid? previousId = null)
    {
        var bytes = new byte[HeaderBytes + (logs.Count * EntryBytes)];
        BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(4), Version);
        incarnationId.Write(bytes.AsSpan(8));
        (previousId ?? incarnationId).Write(bytes.AsSpan(24));
        for (var i = 0; i < logs.Count; i++)
        {
            var entry = bytes.AsSpan(HeaderBytes + (i * EntryBytes));
            logs[i].TopicId.Write(entry);
            BinaryPrimitives.WriteInt32BigEndian(entry[16..], logs[i].Partition);
        }

        BinaryPrimitives.WriteUInt32BigEndian(bytes, Crc32C.Compute(bytes.AsSpan(4)));
        using var file = disk.Open(PreparedPath, FileOpen.CreateOrTruncate);
        file.Write(bytes, 0);
        file.Sync();
    }

    /// <summary>Replaces the list with the prepared one, which <see cref="LogDirectory.SyncRenames"/> makes durable.</summary>
    public void Install() => disk.Rename(PreparedPath, FilePath);

    /// <summary>Deletes the list durably.</summary>
    public void Delete()
    {
        if (disk.FileExists(FilePath))
        {
            disk.Delete(FilePath);
        }

        disk.SyncDirectory(directory);
    }
}
