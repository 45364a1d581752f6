using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Tests.Broker.Platform;

namespace Barnabas.Tests.Cluster.Raft;

/// <summary>Tests that a snapshot downloaded from the leader is installed completely or not at all.</summary>
public sealed class SnapshotDownloadTests : IDisposable
{
    private static readonly SnapshotId Id = new(120, 4);
    private static readonly Voter Self = new(new ReplicaKey(1, new Uuid(7, 7)), [new VoterEndpoint("CONTROLLER", "h", 9093)], 0, 1);
    private readonly TempFolder _folder = new();
    private readonly string _directory;
    private readonly byte[] _leaders;
    private IDisk _disk = new FileDisk();

    public SnapshotDownloadTests()
    {
        _directory = Directory.CreateDirectory(_folder.At("ours")).FullName;
        var leader = Directory.CreateDirectory(_folder.At("leader")).FullName;
        MetadataRecord[] records = [ImageRecords.Level("metadata.version", 30), ImageRecords.Level("group.version", 1)];
        SnapshotWriter.Write(_disk, leader, Id, new SnapshotHead(1, 1, new VoterSet([Self])), records);
        _leaders = File.ReadAllBytes(Path.Join(leader, Id.FileName));
    }

    private string[] Files => [.. Directory.GetFiles(_directory).Select(file => Path.GetFileName(file))];

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData(1)]
    [InlineData(100)]
    [InlineData(1 << 20)]
    public void Chunks_of_any_size_produce_the_same_file(int bytesMax)
    {
        using (var download = new SnapshotDownload(_disk, _directory, Id))
        {
            while (!download.IsDone)
            {
                Assert.Equal([Id.FileName + ".part"], Files);
                download.Take(Piece(_leaders, download.Position, bytesMax));
            }
        }

        Assert.Equal([Id.FileName], Files);
        Assert.Equal(_leaders, File.ReadAllBytes(Path.Join(_directory, Id.FileName)));
    }

    [Fact]
    public void Every_corrupt_byte_is_detected_or_harmless()
    {
        var refused = 0;
        for (var i = 0; i < _leaders.Length; i++)
        {
            var damaged = _leaders.ToArray();
            damaged[i] ^= 0x10;
            if (IsRefused(damaged))
            {
                refused++;
                Assert.Empty(Files);
            }
            else
            {
                Assert.Equal(Read(_leaders), Read(File.ReadAllBytes(Path.Join(_directory, Id.FileName))));
                File.Delete(Path.Join(_directory, Id.FileName));
            }
        }

        // The checksums do not cover the base offset and leader epoch of the three batches.
        Assert.InRange(refused, _leaders.Length - (3 * 12), _leaders.Length);
    }

    [Fact]
    public void Truncated_snapshot_is_rejected()
    {
        for (var length = 1; length < _leaders.Length; length++)
        {
            Assert.True(IsRefused(_leaders[..length]), $"{length} of {_leaders.Length} bytes");
            Assert.Empty(Files);
        }
    }

    [Fact]
    public void Response_that_does_not_continue_the_download_is_rejected()
    {
        Refused(piece => piece.Position = 49);
        Refused(piece => piece.Position = 51);
        Refused(piece => piece.Size++);
        Refused(piece => piece.SnapshotId.EndOffset++);
        Refused(piece => piece.SnapshotId.Epoch++);
        Refused(piece => piece.UnalignedRecords = []);
        Refused(piece => piece.UnalignedRecords = null);
        Refused(piece => piece.UnalignedRecords = new byte[_leaders.Length]);
    }

    [Fact]
    public void Chunk_can_be_retried_after_a_full_disk()
    {
        var disk = new FaultyDisk(_disk);
        _disk = disk;
        using var download = new SnapshotDownload(_disk, _directory, Id);
        foreach (var call in new[] { "write", "rename" })
        {
            disk.Before = (now, _) => _ = now == call ? throw new DiskFullException("full", 28) : now;
            Assert.Throws<DiskFullException>(() => download.Take(Piece(_leaders, 0, _leaders.Length)));
            Assert.Equal((0, false), (download.Position, download.IsDone));
        }

        disk.Before = null;
        download.Take(Piece(_leaders, 0, _leaders.Length));
        Assert.True(download.IsDone);
    }

    [Fact]
    public void Rejected_snapshot_is_never_renamed()
    {
        using (var download = new SnapshotDownload(_disk, _directory, Id) { Validate = image => $"group.version {image.Features.LevelOf("group.version")}" })
        {
            download.Take(Piece(_leaders, 0, _leaders.Length));
            Assert.Equal((false, "group.version 1"), (download.IsDone, download.Conflict));
            Assert.Equal([Id.FileName + ".part"], Files);
        }

        Assert.Empty(Files);
    }

    [Fact]
    public void Partial_download_is_removed_only_at_the_next_start()
    {
        var files = new SnapshotFiles(_disk, _directory);
        var download = new SnapshotDownload(_disk, _directory, Id);
        download.Take(Piece(_leaders, 0, 50));
        Assert.Empty(files.List());
        Assert.Equal([Id.FileName + ".part"], Files);
        files.RemoveParts();
        Assert.Empty(Files);
        download.Dispose();
    }

    private static FetchSnapshotResponse.PartitionSnapshot Piece(byte[] file, long position, int bytesMax) => new()
    {
        SnapshotId = new() { EndOffset = Id.EndOffset, Epoch = Id.Epoch },
        Size = file.Length,
        Position = position,
        UnalignedRecords = file[(int)position..(int)Math.Min(file.Length, position + bytesMax)],
    };

    private static List<string> Read(byte[] snapshot)
    {
        var said = new Saying();
        MetadataBatches.Read(snapshot, 0, said);
        return said.Said;
    }

    private bool IsRefused(byte[] file)
    {
        using var download = new SnapshotDownload(_disk, _directory, Id);
        try
        {
            download.Take(Piece(file, 0, file.Length));
            return false;
        }
        catch (MalformedException)
        {
            return true;
        }
    }

    private void Refused(Action<FetchSnapshotResponse.PartitionSnapshot> change)
    {
        using var download = new SnapshotDownload(_disk, _directory, Id);
        download.Take(Piece(_leaders, 0, 50));
        var piece = Piece(_leaders, 50, 50);
        change(piece);
        Assert.Throws<MalformedException>(() => download.Take(piece));
    }

    private sealed class Saying : IMetadataReader
    {
        public List<string> Said { get; } = [];

        public void Batch(in RecordBatchHeader header)
        {
        }

        public void Record(MetadataRecord record, long offset) =>
            Said.Add($"{record.Version} {Convert.ToHexString(MessageCodec.Encode(record.Message, record.Version))}");

        public void Voters(VoterSet voters, long offset) => Said.Add($"voters {voters.Voters.Length}");

        public void KRaftVersion(short version, long offset) => Said.Add($"version {version}");
    }
}
