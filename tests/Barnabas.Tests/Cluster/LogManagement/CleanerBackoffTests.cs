using Barnabas.Broker.Config;
using Barnabas.Cluster.Partitions;

namespace Barnabas.Tests.Cluster.LogManagement;

/// <summary>The cleaner backs off for much longer than it works, so that it rarely delays requests, unless it falls behind.</summary>
public sealed class CleanerBackoffTests : IDisposable
{
    private const int StepMs = 2;

    private readonly CleanerFixture _fixture = new("log.cleaner.backoff.ms=1000000");
    private int _steps;

    public CleanerBackoffTests() =>
        _fixture.Disk.Before = (kind, path) =>
        {
            // Time advances only when the compacted segment is written, which happens once per step for large batches.
            if (kind == "write" && path.EndsWith(".log.cleaned", StringComparison.Ordinal))
            {
                _steps++;
                _fixture.Host.WallMs += StepMs;
            }
        };

    public void Dispose() => _fixture.Dispose();

    [Fact]
    public void Cleaner_backs_off_for_fifteen_times_its_work_time()
    {
        var replica = CreateLog(batches: 12, batchBytes: 1_000_000);
        Start();
        Assert.InRange(RunUntilClean(replica), 15 * StepMs * (_steps - 2), 15 * StepMs * _steps);
        Assert.InRange(_steps, 8, int.MaxValue);
    }

    [Fact]
    public void Time_spent_waiting_does_not_extend_the_backoff()
    {
        var replica = CreateLog(batches: 200, batchBytes: 20_000);
        Start();
        Assert.InRange(RunUntilClean(replica), 1, 15 * StepMs * _steps / 4);
        Assert.InRange(_steps, 8, int.MaxValue);
    }

    [Fact]
    public void Configured_io_limit_replaces_the_default_backoff()
    {
        _fixture.Config = BrokerConfig.FromSettings([KeyValuePair.Create("log.cleaner.io.max.bytes.per.second", "1000000000")]);
        var replica = CreateLog(batches: 12, batchBytes: 1_000_000);
        Start();
        Assert.InRange(RunUntilClean(replica), 0, 3 * StepMs * _steps);
    }

    [Fact]
    public void Cleaner_skips_the_backoff_for_a_log_that_is_immediately_dirty_again()
    {
        var replica = CreateLog(batches: 12, batchBytes: 1_000_000);
        Start();
        Write(replica, 24, 1_000_000);
        var first = replica.View.FirstDirtyOffset;
        var backoffMs = RunUntilClean(replica, watch: () => Assert.Equal(first, replica.View.FirstDirtyOffset));
        Assert.InRange(backoffMs, 1, 15 * StepMs * _steps / 2);
    }

    private void Start()
    {
        _fixture.Cleaner.Start();
        _fixture.Host.Pump();
    }

    /// <summary>Returns the total backoff in milliseconds.</summary>
    private int RunUntilClean(Replica replica, Action? watch = null)
    {
        var backoffMs = 0;
        for (; !CleanerFixture.IsClean(replica); backoffMs++)
        {
            watch?.Invoke();
            Assert.InRange(backoffMs, 0, 100_000);
            _fixture.Host.Advance(1);
        }

        return backoffMs;
    }

    private Replica CreateLog(int batches, int batchBytes)
    {
        var replica = _fixture.Add("t", "internal.segment.bytes=50000000");
        Write(replica, batches, batchBytes);
        return replica;
    }

    /// <summary>Writes records with distinct keys, and one record that supersedes the first.</summary>
    private void Write(Replica replica, int batches, int batchBytes)
    {
        var value = new string('v', batchBytes);
        for (var i = 0; i < batches; i++)
        {
            _fixture.Append(replica, $"k{i}={value}");
        }

        _fixture.Append(replica, "k0=last");
        _fixture.Roll(replica);
    }
}
