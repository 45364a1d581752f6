using Barnabas.Base;
using Barnabas.Protocol.Records;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Tiering;

/// <summary>Tests a sealed segment with the offsets 0 to 4, whose only copy has a corrupt batch at offset 1.</summary>
public sealed class TrimmedCorruptionTests : TieredNodes
{
    private const int Payload = RecordBatchHeader.HeaderBytes + 20,
        BaseOffset = 7,
        Length = 10,
        LeaderEpoch = 15,
        ValueBytes = 120;
    private const string Upload = "remote.log.copy.disable=false";

    private readonly long _startMs = TieredPartition.NowMs - 1000;

    [
        Theory,
        InlineData(Payload),
        InlineData(BaseOffset),
        InlineData(Length),
        InlineData(LeaderEpoch),
        InlineData(RecordBatchHeader.MagicAt)
    ]
    public async Task Trim_resumes_the_uploads_and_the_store_serves_the_remaining_records(int at)
    {
        await StartDamagedAsync(at);
        await SetAsync(Upload);
        AwaitFailure("00000000000000000000.log has");
        Assert.Equal(ErrorCode.None, Partition.DeleteBefore(2));
        await SetAsync("local.retention.bytes=0");
        Polling.Until(() => ListLocal(Node) is [5]);
        await RestartAsync();
        Assert.Equal((2, "cdef"), (Partition.Start, Partition.Read()));
        Assert.Equal((2, 3), (Partition.GetOffset(_startMs), Partition.GetOffset(_startMs + 3)));
    }

    [Theory, InlineData(Payload), InlineData(Length)]
    public async Task Corrupt_batch_at_the_log_start_offset_still_blocks_the_upload(int at)
    {
        await StartDamagedAsync(at);
        Assert.Equal(ErrorCode.None, Partition.DeleteBefore(1));
        await SetAsync(Upload);
        AwaitFailure("00000000000000000000.log has");
        Assert.Empty(ListObjects());
    }

    [Theory, InlineData(Payload), InlineData(Length)]
    public async Task Trimmed_batch_blocks_neither_a_move_nor_a_new_follower(int at)
    {
        Node.SetDirectories(["data", "other"]);
        await StartDamagedAsync(at, OneMetadataReplica);
        Assert.Equal(ErrorCode.None, Partition.DeleteBefore(2));
        await RestartAsync();
        await JoinAsync(OneMetadataReplica);
        await ReassignAsync(1, 2);
        var target = Directory.Exists(Node.At("data/t-0")) ? "other" : "data";
        await Admin.Replicas.MoveToLogDirAsync(1, Node.At(target), [new("t", 0)]);
        Polling.Until(() => Directory.Exists(Node.At($"{target}/t-0")));
        Assert.Equal("cdef", Partition.Read());
    }

    private async Task StartDamagedAsync(int at, string broker = "")
    {
        await StartAsync("remote.log.copy.disable=true", broker);
        Write("abcdef");
        await Node.Stop();
        Damage(at);
        await Node.Start();
    }

    private void Write(string keys)
    {
        for (var i = 0; i < keys.Length; i++)
        {
            Partition.Write($"{keys[i]}", _startMs + i, ValueBytes);
        }
    }

    private void Damage(int at)
    {
        var path = Node.At($"{(Directory.Exists(Node.At("data/t-0")) ? "data" : "other")}/t-0/{0:D20}.log");
        using var file = File.Open(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        file.Position = (file.Length / 5) + at;
        var flipped = (byte)(file.ReadByte() ^ 2);
        file.Position--;
        file.WriteByte(flipped);
    }
}
