using System.Globalization;
using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Platform;
using Barnabas.Tests.Log.Compaction;

namespace Barnabas.Tests.Broker.Handlers.Partitions;

/// <summary>Tests the log cleaner on a node with two log directories and a compacted partition in each.</summary>
public sealed class DirectoryCleaningTests : IAsyncLifetime
{
    private readonly TestNode _node = TestNode.With(["a", "b"], "log.cleaner.backoff.ms=20");
    private readonly FaultyDisk _disk = new(new FileDisk());

    public async ValueTask InitializeAsync()
    {
        _node.Disk = _disk;
        await _node.Start();
        _node.CreateTopic(
            "t",
            2,
            "cleanup.policy=compact",
            "internal.segment.bytes=500",
            "min.cleanable.dirty.ratio=0.01",
            "file.delete.delay.ms=0"
        );
    }

    public async ValueTask DisposeAsync()
    {
        _disk.Before = null;
        await _node.DisposeAsync();
    }

    [Fact]
    public void Cleaner_checkpoint_is_stored_in_the_logs_directory_and_moves_with_it()
    {
        var (inA, inB) = (FindPartition("a"), FindPartition("b"));
        Fill(inA);
        Fill(inB);
        Polling.Until(() => GetCleanerOffset("a", inA) > 0 && GetCleanerOffset("b", inB) > 0);
        Assert.Equal((-1L, -1L), (GetCleanerOffset("a", inB), GetCleanerOffset("b", inA)));

        // No log is dirty enough from here on, so the checkpoint in the new directory must have moved with the log.
        _node.Set(2, "t", "min.cleanable.dirty.ratio", "1");
        var before = GetCleanerOffset("a", inA);
        using (var client = _node.Connect())
        {
            client.Call<AlterReplicaLogDirsResponse>(
                new AlterReplicaLogDirsRequest
                {
                    Dirs = [new() { Path = _node.At("b"), Topics = [new() { Name = "t", Partitions = [inA] }] }],
                },
                2
            );
        }

        Polling.Until(() => GetCleanerOffset("b", inA) >= before && GetCleanerOffset("a", inA) == -1 && GetCleanerOffset("b", inB) > 0);
        Assert.Equal(ErrorCode.None, Produce(inA, "k=v"));
    }

    [Fact]
    public void Cleaning_failure_takes_only_its_directory_offline()
    {
        var (inA, inB) = (FindPartition("a"), FindPartition("b"));
        FailCleaning("b", path => throw new IOException($"write {path}: EIO, the test fails it", 5));
        for (var i = 0; i < 10; i++)
        {
            Produce(inB, $"k={new string('v', 300)}");
        }

        Polling.Until(() =>
            _node.Log.Contains($"{_node.At("b")} is offline; the other directories remain online", StringComparison.Ordinal)
        );
        Polling.Until(() => Produce(inB, "k=v") == ErrorCode.KafkaStorageError);
        _disk.Before = null;
        _disk.Calls.Clear();
        Fill(inA);
        Polling.Until(() => GetCleanerOffset("a", inA) > 0);

        // A flush that was in progress when the disk failed may still complete.
        Assert.DoesNotContain(_disk.Calls, c =>
            c.Path.StartsWith(_node.At("b"), StringComparison.Ordinal)
            && (c.Path.EndsWith(".cleaned", StringComparison.Ordinal) || c.Path.EndsWith(".swap", StringComparison.Ordinal))
        );
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Cleaning_on_a_full_disk_is_aborted_and_retried()
    {
        var inB = FindPartition("b");
        var rejected = 0;
        FailCleaning("b", path =>
        {
            rejected++;
            throw new DiskFullException($"write {path}: ENOSPC", 28);
        });
        Fill(inB);
        Polling.Until(() => rejected > 2);

        // A cleaning that retains no records writes nothing and swaps the files immediately.
        Polling.Until(() => Directory.GetFiles(_node.At($"b/t-{inB}"), "*.swap").Length == 0);
        _disk.Before = null;
        Polling.Until(() => GetCleanerOffset("b", inB) > 0);
        Fill(inB);
        Assert.DoesNotContain("is offline", _node.Log);
    }

    private void FailCleaning(string directory, Action<string> fail) =>
        _disk.Before = (call, path) =>
        {
            if (
                call == "write"
                && path.EndsWith(".cleaned", StringComparison.Ordinal)
                && path.StartsWith(_node.At(directory), StringComparison.Ordinal)
            )
            {
                fail(path);
            }
        };

    private int FindPartition(string directory) =>
        int.Parse(Directory.GetDirectories(_node.At(directory), "t-*").Single().Split('-')[^1], CultureInfo.InvariantCulture);

    // Returns the partition's offset in the directory's cleaner checkpoint, or -1.
    private long GetCleanerOffset(string directory, int partition)
    {
        var path = _node.At($"{directory}/cleaner-offset-checkpoint");
        var line = File.Exists(path) ? File.ReadAllLines(path).Skip(2).FirstOrDefault(l => l.StartsWith($"t {partition} ")) : null;
        return line is null ? -1 : long.Parse(line.Split(' ')[2], CultureInfo.InvariantCulture);
    }

    private void Fill(int partition)
    {
        for (var i = 0; i < 10; i++)
        {
            Polling.Until(() => Produce(partition, $"k={new string('v', 300)}{i}") == ErrorCode.None);
        }
    }

    private ErrorCode Produce(int partition, string record)
    {
        using var client = _node.Connect();
        var nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        return client.Produce("t", partition, CompactedLog.Batch(new BatchOptions(), nowMs, record)).ErrorCode;
    }
}
