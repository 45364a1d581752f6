using Barnabas.Base;
using Barnabas.Broker.Shares.DeadLettering;
using Barnabas.Cluster.Groups.Share;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Reading;
using Barnabas.Cluster.Shares;
using Barnabas.Log;
using Barnabas.Tests.Cluster.LogManagement;

namespace Barnabas.Tests.Cluster.Reading;

/// <summary>Records that cannot be read must not be reported as absent.</summary>
public sealed class UnreadableLogTests : IDisposable
{
    private readonly CleanerFixture _logs = new();
    private readonly Replica _replica;

    public UnreadableLogTests()
    {
        _replica = _logs.Add("t");
        TieredViews.Fill(_logs, _replica);
    }

    [Fact]
    public void Timestamp_lookup_in_a_closed_log_fails()
    {
        CloseLog();
        Assert.Equal(ReadStatus.Failed, PartitionReader.FindByTimestamp(_replica, 0, out _, out _).Status);
    }

    [Fact]
    public void Dead_letter_from_a_closed_log_is_not_built_without_its_record()
    {
        CloseLog();
        var settings = new ShareGroupSettings { CopiesDeadLetterRecords = true };
        var letters = new DeadLetters("g", _replica, settings, [new DeadLetterRange(4, 4, 1, IsRejected: true)], () => false);
        Assert.Null(new DeadLetterBatches(letters).Build(LogConfig.Default, nowMs: 0, out _));
    }

    [Fact]
    public void Short_read_is_corruption_and_is_not_retried()
    {
        var path = _logs.Files("t").Single(file => file.EndsWith("4.log", StringComparison.Ordinal));
        using (var file = new FileStream(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite))
        {
            file.SetLength(65);
        }

        var read = PartitionReader.Copy(_replica, new ReadRange(4, 1000, ReadLimit.LogEnd), out _);
        Assert.Equal((ReadStatus.Failed, ErrorCode.CorruptMessage, false), (read.Status, read.Error, read.ShouldRetry));
    }

    public void Dispose() => _logs.Dispose();

    private void CloseLog()
    {
        _logs.Table.Remove(_replica);
        _replica.Log.Abandon();
    }
}
