using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Log;
using Barnabas.Log.Journal;
using Barnabas.Log.Retention;
using Barnabas.Log.Tiering;
using Barnabas.Protocol.Records;
using Barnabas.Tests.Broker.Platform;
using Barnabas.Tests.Corruption;

namespace Barnabas.Tests.Log;

/// <summary>
/// Exhausts a resource at each disk call of a change, alone and together with each later call, which includes those of the rewind. Any call
/// can fail that way, because a cached file may have to be opened again.
/// </summary>
public sealed class InterruptedChangeTests
{
    public static TheoryData<string, bool, bool> Cases()
    {
        var cases = new TheoryData<string, bool, bool>();
        foreach (var change in "append append-with-roll replicate roll expire truncate restart-inside restart-above install".Split(' '))
        {
            cases.Add(change, false, false);
            cases.Add(change, true, false);
            if (!IsTruncation(change))
            {
                cases.Add(change, false, true);
                cases.Add(change, true, true);
            }
        }

        return cases;
    }

    [Theory, MemberData(nameof(Cases))]
    public void Recovered_log_equals_an_undisturbed_and_a_reopened_log(string change, bool preallocatesAndCompacts, bool isInJournal)
    {
        var config = LogConfig.Default with
        {
            SegmentBytes = 2_000,
            IndexIntervalBytes = 100,
            Preallocate = preallocatesAndCompacts,
            Cleanup = preallocatesAndCompacts ? CleanupPolicy.Compact : CleanupPolicy.Delete,
        };
        var differences = new List<string>();
        var first = 1;
        for (; Run(change, config, isInJournal, [first], differences); first++)
        {
            var second = first + 1;
            while (Run(change, config, isInJournal, [first, second], differences))
            {
                second++;
            }
        }

        Assert.True(first > 1);
        Assert.True(differences.Count == 0, string.Join('\n', differences.Take(5)));
    }

    // Returns whether all the calls were reached.
    private static bool Run(string change, LogConfig config, bool isInJournal, int[] failingCalls, List<string> differences)
    {
        var disk = new FaultyDisk(new MemoryDisk()) { PartialWriteBytes = 100 };
        using var actual = Create(disk, config);
        using var expected = Create(new MemoryDisk(), config);
        if (isInJournal)
        {
            AppendToJournal(actual);
            expected.Append(epoch: 2);
        }

        var (count, failures) = (0, new List<string>());
        disk.BeforeRead = path => disk.Before?.Invoke("read", path);
        disk.BeforeLength = path => disk.Before?.Invoke("length", path);
        disk.Before = (call, path) =>
        {
            if (failingCalls.Contains(++count))
            {
                failures.Add($"{call} {Path.GetFileName(path)}");
                throw new ResourceExhaustedException($"{call} {path}: too many open files", 24);
            }
        };
        if (Succeeds(() => Apply(change, actual)))
        {
            return false;
        }

        do
        {
            Assert.True(actual.Log.IsFailed);
        } while (!Succeeds(actual.Log.Rewind));

        if (IsTruncation(change))
        {
            // The rewind undoes a write, but completes a truncation.
            Apply(change, expected);
        }

        disk.Before = null;
        if (FindDifference(expected, actual) is { } difference)
        {
            differences.Add($"{string.Join(" and ", failures)} failed: {difference}");
        }

        return failures.Count == failingCalls.Length;
    }

    // The log ends at offset 10, in its third segment, and producer 3 has an open transaction.
    private static LogFixture Create(IDisk disk, LogConfig config)
    {
        var fixture = new LogFixture { Disk = disk, Config = config };
        disk.CreateDirectory(fixture.Directory);
        for (var epoch = 0; epoch < 3; epoch++)
        {
            fixture.Log.Roll(fixture.NowMs);
            fixture.Append(2, Transactional(epoch), epoch: epoch);
            fixture.Append(LogFixture.Marker(epoch, 0, isAbort: true), epoch);
        }

        fixture.Append(1, Transactional(3), epoch: 2);
        var flush = fixture.Log.BeginFlush(includeActive: false);
        flush.Run();
        fixture.Log.CompleteFlush(flush);
        return fixture;
    }

    private static bool IsTruncation(string change) => change is "truncate" or "restart-inside" or "restart-above" or "install";

    private static void AppendToJournal(LogFixture fixture)
    {
        using var journal = new JournalDirectory(fixture.Disk, Path.GetDirectoryName(fixture.Directory)!).CreateSyncedFile(1, salt: 1);
        var (buffer, batch) = (new JournalBuffer(1_000), LogFixture.Batch(1, new BatchOptions()));
        var lease = LogFixture.Lease(batch);
        fixture.Log.AppendAsLeader(lease.Piece(0, batch.Length), leaderEpoch: 2, fixture.NowMs);
        var frame = new SyncedFrame();
        buffer.TryAdd(fixture.Log, new Uuid(1, 1));
        frame.Add(buffer.TakeEntry());
        journal.Append(frame);
        lease.Release();
        fixture.Log.Publish(fixture.Log.LogEndOffset);
        Assert.True(fixture.Log.HasCachedBytes);
    }

    private static void Apply(string change, LogFixture fixture)
    {
        var end = fixture.Log.LogEndOffset;
        Action apply = change switch
        {
            "append" => () => fixture.Append(LogFixture.Marker(3, 0, isAbort: true), epoch: 3),
            "append-with-roll" => () => fixture.Append(LargeBatch(0), epoch: 3),
            "replicate" => () =>
                fixture.AppendVerbatim([.. LogFixture.Marker(3, 0, isAbort: true, end, 3), .. LargeBatch(end + 1), .. LargeBatch(end + 2)]),
            "roll" => () => fixture.Log.Roll(fixture.NowMs),
            "expire" => () => fixture.Log.Delete(RetentionPlan.Create(fixture.Log.View, LogConfig.Default, long.MaxValue)!, fixture.NowMs),
            "truncate" => () => fixture.Log.TruncateTo(5),
            "install" => () => fixture.Log.RestartAfter(RemotePrefix.CreateEmpty(20), fixture.NowMs),
            _ => () => fixture.Log.TruncateFully(change == "restart-inside" ? 5 : 20, fixture.NowMs),
        };
        apply();
    }

    private static string? FindDifference(LogFixture expected, LogFixture actual)
    {
        // These batches fit in the active segment, and pass the offsets at which the change has tried to roll.
        static void Continue(LogFixture fixture)
        {
            Assert.Equal(ErrorCode.None, fixture.Append(5, Transactional(4), epoch: 4).ErrorCode);
            Assert.Equal(ErrorCode.None, fixture.Append(LogFixture.Marker(3, 0, isAbort: false), epoch: 4).ErrorCode);
        }

        string? Compare(string step, Action<LogFixture> action)
        {
            action(expected);
            action(actual);
            var (wanted, found) = (Describe(expected.Log), Describe(actual.Log));
            return wanted == found ? null : $"after {step}, found {found} instead of {wanted}";
        }

        return Compare("the recovery", _ => { })
            ?? Compare("more appends", Continue)
            ?? Compare("a restart", _ => actual.ReopenClean())
            ?? Compare("a crash", _ => actual.ReopenAfterCrash());
    }

    private static string Describe(PartitionLog log)
    {
        var view = log.Publish(log.LogEndOffset);
        var files = view.Segments.SelectMany(segment =>
        {
            var bytes = new byte[segment.Data.Length];
            return bytes[..segment.Data.Read(bytes, 0)];
        });
        return string.Join(
            "; ",
            (view.LogStartOffset, view.LastStableOffset, view.LogEndOffset, view.SizeBytes),
            string.Concat(view.Epochs.Entries),
            string.Concat(log.DescribeProducers()),
            string.Concat(view.GetAbortedTransactions(view.LogStartOffset, view.LogEndOffset)),
            Convert.ToBase64String([.. files])
        );
    }

    private static bool Succeeds(Action action)
    {
        try
        {
            action();
            return true;
        }
        catch (ResourceExhaustedException)
        {
            return false;
        }
    }

    private static BatchOptions Transactional(long producerId) =>
        new()
        {
            ProducerId = producerId,
            ProducerEpoch = 0,
            BaseSequence = 0,
            IsTransactional = true,
        };

    private static byte[] LargeBatch(long offset) =>
        LogFixture.Batch(1, Transactional(offset + 4) with { BaseOffset = offset, PartitionLeaderEpoch = 3 }, valueBytes: 1_800);
}
