using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Log;

namespace Barnabas.Tests.Broker.Node;

/// <summary>Tests cold reads of a segment whose end is only in the shared journal's cache.</summary>
public sealed class ColdJournalTests
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Cold_fetch_that_ends_before_the_cached_bytes_succeeds()
    {
        var disk = new ColdDisk();
        await using var node = TestNode.With(["data"], "barnabas.log.journal=on", $"barnabas.log.journal.checkpoint.ms={int.MaxValue}");
        node.Disk = disk;
        await node.Start();
        node.CreateTopic("t");
        node.CreateTopic("newest");
        using var client = node.Connect();
        var (count, segment) = (0, new FileInfo(node.At($"data/t-0/{0:D20}.log")));
        var batch = LogFixture.Batch(1, new BatchOptions(), 10_000, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
        Polling.Until(() =>
        {
            Assert.Equal(ErrorCode.None, client.Produce("t", 0, batch).ErrorCode);
            segment.Refresh();
            return ++count >= 150 && segment.Length < (long)count * batch.Length;
        });

        disk.IsCold = true;
        var partition = client.Call<FetchResponse>(PartitionServer.Fetch(0, (0, 10)), 12).Responses[0].Partitions[0];
        Assert.Equal(ErrorCode.None, partition.ErrorCode);
        Assert.InRange(PartitionServer.Values(partition.Records!).Count, 100, 105);
        Assert.NotEmpty(disk.ReadUncached);
    }
}
