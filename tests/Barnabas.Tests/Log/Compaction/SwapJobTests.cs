using Barnabas.Base.Seams;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Log.Compaction;
using Barnabas.Shared;

namespace Barnabas.Tests.Log.Compaction;

/// <summary>
/// Tests swaps whose files are renamed by a thread other than the log's owner, and swaps whose log is abandoned meanwhile.
/// </summary>
public sealed class SwapJobTests
{
    [Theory, InlineData(false), InlineData(true)]
    public void Truncation_waits_for_a_running_swap_and_completes_one_that_hit_a_full_disk(bool isFull)
    {
        var disk = new FailingDisk(new FileDisk()) { SkipsSyncs = true };
        using var log = new CompactedLog(disk);
        CompactionFaultTests.Fill(log);
        using var job = log.Begin();
        Assert.Equal(CompactionStep.Cleaned, CompactionFaultTests.Step(job));
        var swap = log.Log.Compaction.Swap(job)!;
        Exception? exception = null;
        var owner = new Thread(() => exception = Record.Exception(() => log.Log.TruncateTo(6)));
        var (ownersChanges, tooEarly) = (0, 0);
        disk.Before = (what, _) =>
        {
            if (Thread.CurrentThread == owner)
            {
                Interlocked.Increment(ref ownersChanges);
            }
            else if (what == "rename" && owner.ThreadState.HasFlag(ThreadState.Unstarted))
            {
                // The owner must now block. If it does not, it modifies the disk, which the test counts.
                owner.Start();
                SpinWait.SpinUntil(
                    () => owner.ThreadState.HasFlag(ThreadState.WaitSleepJoin) || !owner.IsAlive || Volatile.Read(ref ownersChanges) > 0,
                    Polling.Limit
                );
                if (isFull)
                {
                    throw new DiskFullException("injected: the disk is full", 28);
                }
            }
            else if (!isFull)
            {
                tooEarly += Volatile.Read(ref ownersChanges);
            }
        };
        Assert.Equal(isFull, Record.Exception(swap.Run) is DiskFullException);
        Assert.True(owner.Join(Polling.Limit));
        disk.Before = null;
        swap.Remove();
        Assert.Null(exception);
        Assert.Equal(0, tooEarly);
        Assert.Equal((6L, 5L), (log.View.LogEndOffset, log.Read().Single().Offset));
        Assert.Empty(CompactionFaultTests.Leftovers(log));
        log.Fixture.ReopenAfterCrash();
        Assert.Equal((6L, 5L), (log.View.LogEndOffset, log.Read().Single().Offset));
    }

    [Fact]
    public void Swap_that_is_retried_after_a_shortage_at_any_call_keeps_its_records()
    {
        for (var failingCall = 1; ; failingCall++)
        {
            var disk = new FailingDisk(new FileDisk()) { SkipsSyncs = true };
            using var log = new CompactedLog(disk);
            CompactionFaultTests.Fill(log);
            using var job = log.Begin();
            Assert.Equal(CompactionStep.Cleaned, CompactionFaultTests.Step(job));
            var swap = log.Log.Compaction.Swap(job)!;
            var expected = log.Read().Select(record => record.Offset).ToList();
            var calls = 0;
            disk.Before = (call, path) =>
            {
                if (++calls == failingCall)
                {
                    throw new ResourceExhaustedException($"{call} {path}: too many open files", 24);
                }
            };
            var hasFailed = Record.Exception(swap.Run) is ResourceExhaustedException;
            disk.Before = null;
            swap.Run();
            swap.Remove();
            log.Fixture.ReopenAfterCrash();
            Assert.Equal(expected, log.Read().Select(record => record.Offset));
            if (!hasFailed)
            {
                Assert.InRange(failingCall, 10, 100);
                return;
            }
        }
    }

    [Fact]
    public void Second_job_does_not_begin_while_the_first_has_files()
    {
        using var log = new CompactedLog();
        CompactionFaultTests.Fill(log);
        using (var job = log.Begin())
        {
            Assert.Equal(CompactionStep.Cleaned, CompactionFaultTests.Step(job));
            Assert.Null(log.TryBegin());
        }

        Assert.True(log.Clean());
    }

    [Fact]
    public void Abandoned_log_stays_closed_when_its_compaction_finishes()
    {
        using var log = new CompactedLog();
        CompactionFaultTests.Fill(log);
        log.Flush();
        var plan = log.Plan()!;
        using var job = log.Begin();
        Assert.Equal(CompactionStep.Cleaned, CompactionFaultTests.Step(job));
        log.Log.Abandon();
        Assert.Null(log.Log.Compaction.Swap(job));
        Assert.True(log.View.IsClosed);
        log.Log.Compaction.Complete(job);
        Assert.True(log.View.IsClosed);
        Assert.Null(log.Log.Compaction.Begin(plan, log.Order()));
    }
}
