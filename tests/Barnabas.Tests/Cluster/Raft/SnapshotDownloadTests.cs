using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Platform;

namespace Barnabas.Tests.Cluster.Raft;

/// <summary>Tests that a snapshot downloaded from the leader is installed completely or not at all.</summary>
public sealed class SnapshotDownloadTests : IDisposable
{
    private static readonly SnapshotId Id = new(120, 4);
    private static readonly Voter Self = new(new ReplicaKey(1, new Uuid(7, 7)), [new VoterEndpoint("CONTROLLER", "h", 9093)], 0, 1);
    private readonly TempFolder _folder = new();
    private readonly string _directory;
    private readonly byte[] _leaderBytes;
    private IDisk _disk = new FileDisk();

    public SnapshotDownloadTests()
    {
        _directory = Directory.CreateDirectory(_folder.At("ours")).FullName;
        var leader = Directory.CreateDirectory(_folder.At("leader")).FullName;
        MetadataRecord[] records =
        [
            ImageRecords.CreateFeatureLevel("metadata.version", 30),
            ImageRecords.CreateFeatureLevel("group.version", 1),
        ];
        SnapshotWriter.Write(_disk, leader, Id, new SnapshotHead(1, 1, new VoterSet([Self])), records);
        _leaderBytes = File.ReadAllBytes(Path.Join(leader, Id.FileName));
    }

    private string[] Files => [.. Directory.GetFiles(_directory).Select(file => Path.GetFileName(file))];

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData(1)]
    [InlineData(100)]
    [InlineData(1 << 20)]
    public void Chunks_of_any_size_produce_the_same_file(int maxBytes)
    {
        using (var download = new SnapshotDownload(_disk, _directory, Id))
        {
            while (!download.IsDone)
            {
                Assert.Equal([Id.FileName + ".part"], Files);
                download.WriteChunk(Chunk(_leaderBytes, download.Position, maxBytes));
            }
        }

        Assert.Equal([Id.FileName], Files);
        Assert.Equal(_leaderBytes, File.ReadAllBytes(Path.Join(_directory, Id.FileName)));
    }

    [Fact]
    public void Every_corrupt_byte_is_detected_or_harmless()
    {
        var rejected = 0;
        for (var i = 0; i < _leaderBytes.Length; i++)
        {
            var corrupt = _leaderBytes.ToArray();
            corrupt[i] ^= 0x10;
            if (IsRejected(corrupt))
            {
                rejected++;
                Assert.Empty(Files);
            }
            else
            {
                Assert.Equal(Read(_leaderBytes), Read(File.ReadAllBytes(Path.Join(_directory, Id.FileName))));
                File.Delete(Path.Join(_directory, Id.FileName));
            }
        }

        // The checksums do not cover the base offset and leader epoch of the three batches.
        Assert.InRange(rejected, _leaderBytes.Length - (3 * 12), _leaderBytes.Length);
    }

    [Fact]
    public void Truncated_snapshot_is_rejected()
    {
        for (var length = 1; length < _leaderBytes.Length; length++)
        {
            Assert.True(IsRejected(_leaderBytes[..length]), $"{length} of {_leaderBytes.Length} bytes");
            Assert.Empty(Files);
        }
    }

    [Fact]
    public void Response_that_does_not_continue_the_download_is_rejected()
    {
        AssertRejected(chunk => chunk.Position = 49);
        AssertRejected(chunk => chunk.Position = 51);
        AssertRejected(chunk => chunk.Size++);
        AssertRejected(chunk => chunk.SnapshotId.EndOffset++);
        AssertRejected(chunk => chunk.SnapshotId.Epoch++);
        AssertRejected(chunk => chunk.UnalignedRecords = []);
        AssertRejected(chunk => chunk.UnalignedRecords = null);
        AssertRejected(chunk => chunk.UnalignedRecords = new byte[_leaderBytes.Length]);
    }

    [Fact]
    public void Chunk_can_be_retried_after_a_full_disk()
    {
        var disk = new FaultyDisk(_disk);
        _disk = disk;
        using var download = new SnapshotDownload(_disk, _directory, Id);
        foreach (var call in new[] { "write", "rename", "sync-directory" })
        {
            disk.Before = (now, _) => _ = now == call ? throw new DiskFullException("full", 28) : now;
            Assert.Throws<DiskFullException>(() => download.WriteChunk(Chunk(_leaderBytes, 0, _leaderBytes.Length)));
            Assert.Equal((0, false), (download.Position, download.IsDone));
        }

        disk.Before = null;
        download.WriteChunk(Chunk(_leaderBytes, 0, _leaderBytes.Length));
        Assert.True(download.IsDone);
    }

    [Fact]
    public void Rejected_snapshot_is_never_renamed()
    {
        using (
            var download = new SnapshotDownload(_disk, _directory, Id)
            {
                Validate = image => $"group.version {image.Features.GetLevel("group.version")}",
            }
        )
        {
            download.WriteChunk(Chunk(_leaderBytes, 0, _leaderBytes.Length));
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
        download.WriteChunk(Chunk(_leaderBytes, 0, 50));
        Assert.Empty(files.List());
        Assert.Equal([Id.FileName + ".part"], Files);
        files.RemoveParts();
        Assert.Empty(Files);
        download.Dispose();
    }

    private static FetchSnapshotResponse.PartitionSnapshot Chunk(byte[] file, long position, int maxBytes) =>
        new()
        {
            SnapshotId = new() { EndOffset = Id.EndOffset, Epoch = Id.Epoch },
            Size = file.Length,
            Position = position,
            UnalignedRecords = file[(int)position..(int)Math.Min(file.Length, position + maxBytes)],
        };

    private static List<string> Read(byte[] snapshot)
    {
        var collector = new RecordCollector();
        MetadataBatches.Read(snapshot, 0, collector);
        return collector.Lines;
    }

    private bool IsRejected(byte[] file)
    {
        using var download = new SnapshotDownload(_disk, _directory, Id);
        try
        {
            download.WriteChunk(Chunk(file, 0, file.Length));
            return false;
        }
        catch (MalformedException)
        {
            return true;
        }
    }

    private void AssertRejected(Action<FetchSnapshotResponse.PartitionSnapshot> change)
    {
        using var download = new SnapshotDownload(_disk, _directory, Id);
        download.WriteChunk(Chunk(_leaderBytes, 0, 50));
        var chunk = Chunk(_leaderBytes, 50, 50);
        change(chunk);
        Assert.Throws<MalformedException>(() => download.WriteChunk(chunk));
    }

    private sealed class RecordCollector : IMetadataReader
    {
        public List<string> Lines { get; } = [];

        public void Batch(in RecordBatchHeader header) { }

        public void Record(MetadataRecord record, long offset) =>
            Lines.Add($"{record.Version} {Convert.ToHexString(MessageCodec.Encode(record.Message, record.Version))}");

        public void Voters(VoterSet voters, long offset) => Lines.Add($"voters {voters.Voters.Length}");

        public void KRaftVersion(short version, long offset) => Lines.Add($"version {version}");
    }
}
