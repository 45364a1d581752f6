using System.Text;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Log;
using Barnabas.Log.Compaction;
using Barnabas.Log.Recovery;
using Barnabas.Log.Segments;
using Barnabas.Protocol.Records;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Crashes;

/// <summary>
/// Injects a crash or a power loss before each disk operation of compaction, and again during recovery. Every key must keep its latest
/// value, deleted keys must stay deleted, and compaction must be able to continue.
/// </summary>
public sealed class CompactionCrashTests
{
    private static readonly Lazy<IReadOnlyCollection<string>> ScriptPoints = new(() =>
        CrashPoints.Count(new Script(CrashingDisk.Create(0)).Run).Keys
    );

    /// <summary>The fault points that the script passes. It crashes at each, because it crashes before every operation.</summary>
    internal static IReadOnlyCollection<string> Points => ScriptPoints.Value;

    [Theory, InlineData(false, 1), InlineData(true, 1), InlineData(true, 2), InlineData(true, 3)]
    [Trait("Category", "Slow")]
    public void Crash_before_any_operation_changes_no_key(bool isPowerLoss, ulong seed)
    {
        Check.OnFailure = _ => { };
        var crashes = 0;
        for (var operation = 1L; ; operation++)
        {
            var disk = CrashingDisk.Create((seed << 32) + (ulong)operation);
            var script = new Script(disk);
            if (!CrashingDisk.RunUntilCrash(disk, operation, isPowerLoss, script.Run))
            {
                break;
            }

            if (!script.IsFilled)
            {
                continue;
            }

            crashes++;
            CrashingDisk.RunUntilCrash(disk, 1 + (operation % 9), isPowerLoss, script.Recover);
            try
            {
                script.Verify();
            }
            catch (Exception e)
            {
                Assert.Fail($"{(isPowerLoss ? "power loss" : "crash")} before operation {operation}, seed {seed}: {e}");
            }
        }

        Assert.True(crashes > 150, $"only {crashes} operations");
    }

    /// <summary>
    /// The simulated disk keeps directory changes in order. A real disk may not, so the swap must sync between its steps.
    /// </summary>
    [Fact]
    public void New_files_are_durably_renamed_before_old_files_are_removed()
    {
        var disk = CrashingDisk.Create(0);
        var (unsynced, swaps, isNameUnsynced) = (new HashSet<string>(), 0, false);
        disk.Fault = (operation, path) =>
        {
            if (operation is "write" or "fsync" && path.EndsWith(SegmentNames.Cleaned, StringComparison.Ordinal))
            {
                _ = operation == "write" ? unsynced.Add(path) : unsynced.Remove(path);
            }
            else if (operation == "fsync" && path.EndsWith("t-0", StringComparison.Ordinal))
            {
                isNameUnsynced = false;
            }
            else if (operation == "rename" && path.EndsWith(SegmentNames.Cleaned, StringComparison.Ordinal))
            {
                Assert.Empty(unsynced);
                isNameUnsynced = true;
            }
            else if (operation == "rename" && path.EndsWith(SegmentNames.Data, StringComparison.Ordinal))
            {
                Assert.False(isNameUnsynced);
                swaps++;
            }

            return null;
        };
        new Script(disk).Run();
        Assert.True(swaps > 5, $"only {swaps} old files");
    }

    [Fact]
    public void Completed_swap_survives_a_power_loss()
    {
        var disk = CrashingDisk.Create(0);
        var script = new Script(disk);
        script.Run();
        disk.Restart(isPowerLoss: true);
        script.VerifyCleaned();
    }

    /// <summary>Fills a compacted log, cleans it, and cleans it again after its tombstones have expired.</summary>
    private sealed class Script(SimDisk disk)
    {
        private const string Root = "/data";

        private static readonly LogConfig Config = LogConfig.Default with
        {
            Cleanup = CleanupPolicy.Compact,
            SegmentBytes = 500,
            IndexIntervalBytes = 100,
            DeleteRetentionMs = 1000,
            RetentionMs = -1,
        };

        private readonly SortedDictionary<string, string> _expected = [];
        private PartitionLog _log = null!;
        private long _nowMs = 1_000_000;

        public bool IsFilled { get; private set; }

        public void Run()
        {
            disk.CreateDirectory(Root);
            disk.SyncAll();
            Open();
            disk.SyncAll(); // The creation of the directory is not under test.
            Fill();
            Clean();
            _nowMs += 5000;
            Open(); // Reopening marks the whole log as dirty.
            Clean();
        }

        public void Recover() => Open();

        public void Verify()
        {
            Open();
            Assert.Equal(_expected, Latest());
            Clean();
            _nowMs += 5000;
            Open();
            Clean();
            Assert.Equal(_expected, Latest());
            Assert.Equal(_expected.Count, Records().Count);
        }

        public void VerifyCleaned()
        {
            Open();
            Assert.Equal(_expected.Count, Records().Count);
        }

        private void Open()
        {
            var opened = PartitionLog.Open(
                new LogOpenRequest
                {
                    Disk = disk,
                    DirectoryPath = $"{Root}/t-0",
                    Partition = new TopicPartition("t", 0),
                    Config = Config,
                    NowMs = _nowMs,
                    RecoveryPoint = IsFilled ? 1000 : 0,
                    IsReplicated = true,
                }
            );
            Assert.Empty(opened.Report.CorruptRanges);
            Assert.Empty(opened.Report.Missing);
            _log = opened.Log;
            _log.MarkSegments();
            _log.Publish(_log.LogEndOffset);
        }

        private void Fill()
        {
            for (var i = 0; i < 6; i++)
            {
                Append("a", $"{i}{new string('.', 150)}");
                Append("b", $"{i}");
                Append($"gone{i}", "here");
                Append($"gone{i}", null);
                Append("c", $"{i}{new string('.', 200)}");
            }

            _log.Roll(_nowMs);
            Append("end", "1");
            var job = _log.BeginFlush(includeActive: true);
            job.Run();
            _log.CompleteFlush(job);
            IsFilled = true;
        }

        private void Append(string key, string? value)
        {
            using var output = new ByteWriter();
            using var builder = new RecordBatchBuilder(output);
            builder.Begin(new BatchOptions());
            builder.Append(_nowMs, Encoding.UTF8.GetBytes(key), value is null ? OptionalBytes.Null : Encoding.UTF8.GetBytes(value));
            builder.End();
            var lease = BufferPool.RentUnpooled(output.Length);
            output.Written.CopyTo(lease.Span);
            Assert.Equal(ErrorCode.None, _log.AppendAsLeader(lease.Piece(0, output.Length), 0, _nowMs).ErrorCode);
            _log.WriteStaged();
            _log.Publish(_log.LogEndOffset);
            lease.Release();
            _expected[key] = value ?? "";
            if (value is null)
            {
                _expected.Remove(key);
            }
        }

        private void Clean()
        {
            while (_log.HasFlushWork)
            {
                var flush = _log.BeginFlush(includeActive: false);
                flush.Run();
                _log.CompleteFlush(flush);
            }

            var plan = CompactionPlan.Create(_log.View, Config, _nowMs)!;
            var order = new CompactionOptions(Config, _nowMs, new CleaningMemory(10_000, 0.9, 1000), new KeyHash(1, 2));
            using var job = _log.Compaction.Begin(plan, order)!;
            for (var step = job.Step(500); step != CompactionStep.Done; step = job.Step(500))
            {
                if (step == CompactionStep.Cleaned)
                {
                    var swap = _log.Compaction.Swap(job)!;
                    swap.Run();
                    swap.Remove();
                }
            }

            _log.Compaction.Complete(job);
        }

        private SortedDictionary<string, string> Latest()
        {
            var latest = new SortedDictionary<string, string>();
            foreach (var (key, value) in Records())
            {
                latest[key] = value ?? "";
                if (value is null)
                {
                    latest.Remove(key);
                }
            }

            return latest;
        }

        private List<(string Key, string? Value)> Records()
        {
            var found = new List<(string, string?)>();
            for (var offset = _log.View.LogStartOffset; ; )
            {
                var slice = _log.View.Slice(offset, 1 << 20, ReadLimit.LogEnd, minOneBatch: true);
                Assert.Equal(ErrorCode.None, slice.ErrorCode);
                if (slice.Bytes.IsEmpty)
                {
                    return found;
                }

                var bytes = new byte[slice.Bytes.Length];
                slice.Bytes.Data.Read(bytes, slice.Bytes.Position);
                slice.Bytes.Release();
                for (ReadOnlySpan<byte> remaining = bytes; remaining.Length > 0; )
                {
                    Assert.True(RecordBatchHeader.TryRead(remaining, out var header));
                    Assert.Equal(header.Crc, BatchStamp.ComputeCrc(remaining[..(int)header.SizeBytes]));
                    var records = new RecordReader(remaining, header);
                    while (records.TryRead(out var record))
                    {
                        var value = record.Value.HasValue ? Encoding.UTF8.GetString(record.Value.Span) : null;
                        found.Add((Encoding.UTF8.GetString(record.Key.Span), value));
                    }

                    offset = header.NextOffset;
                    remaining = remaining[(int)header.SizeBytes..];
                }
            }
        }
    }
}
