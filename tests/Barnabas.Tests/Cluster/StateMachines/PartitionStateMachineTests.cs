using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Cluster.Partitions.Maintenance;
using Barnabas.Cluster.StateMachines;
using Barnabas.Log;
using Barnabas.Log.Recovery;
using Barnabas.Protocol.Records;
using Barnabas.Shared;

namespace Barnabas.Tests.Cluster.StateMachines;

/// <summary>Runs a state machine on a real log, and checks that it reloads its records after restarts and leader changes.</summary>
public sealed class PartitionStateMachineTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly ManualLoopHost _host = new();
    private readonly List<string> _reports = [];
    private readonly List<string> _progress = [];
    private readonly List<BufferLease> _appended = [];
    private readonly Loop _background;
    private readonly PartitionShard _shard;
    private PartitionLog? _log;
    private Replica? _replica;
    private PartitionStateMachine<Words, Word>? _stateMachine;

    public PartitionStateMachineTests()
    {
        _background = new Loop("background", _host, _host);
        var health = new DirectoryHealth("test", (_, e) => throw e);
        _shard = new PartitionShard(0, new Loop("shard", _host, _host), health);
        var disk = new MaintenanceDisk(health, () => { }, () => { }, () => { }, () => { });
        _shard.Maintenance = new LogMaintenance(_background, () => [], new MaintenanceIntervals(), disk);
    }

    public void Dispose()
    {
        _log?.Abandon();
        _appended.ForEach(lease => lease.Release());
        _folder.Dispose();
    }

    [Fact]
    public void Records_are_replayed_after_a_restart()
    {
        Open();
        var replies = new[] { AppendWords("a"), AppendWords("b", "c"), AppendWords("d") };
        Assert.All(replies, reply => Assert.Equal(ErrorCode.None, reply.Result));
        Assert.Equal(["0 a", "1 b", "2 c", "3 d"], GetReplayed());
        Reopen();
        Assert.Equal(["0 a", "1 b", "2 c", "3 d"], GetReplayed());
        Assert.Equal(ErrorCode.None, AppendWords("e").Result);
        Assert.Equal("4 e", GetReplayed()[^1]);
    }

    [Fact]
    public void Unencodable_record_is_rejected_and_the_next_append_succeeds()
    {
        Open();
        Assert.Equal(ErrorCode.UnknownServerError, AppendWords("a", WordCodec.Unencodable).Result);
        Assert.Equal(ErrorCode.None, AppendWords("b").Result);
        Assert.Equal(["0 b"], GetReplayed());
    }

    [Fact]
    public void Operations_are_rejected_while_loading()
    {
        Open();
        AppendWords("a");
        Reopen(drain: false);
        _host.Run(_shard.Loop);
        Assert.Equal(ErrorCode.CoordinatorLoadInProgress, AppendWords("b", drain: false).Result);
        _host.Drain();
        Assert.Equal(ErrorCode.None, AppendWords("c").Result);
        Assert.Equal(["0 a", "1 c"], GetReplayed());
    }

    [Fact]
    public void Long_log_is_loaded_in_chunks()
    {
        Open();
        var text = new string('x', 1000);
        for (var i = 0; i < 2_000; i++)
        {
            AppendWords(text);
        }

        Reopen();
        Assert.Equal(2_000, GetReplayed().Count);
        Assert.True(_stateMachine!.Host.StateMachine.Loads == 1);
    }

    [Fact]
    public void Only_a_slow_load_reports_progress()
    {
        Open();
        for (var i = 0; i < 2_000; i++)
        {
            AppendWords(new string('x', 1000));
        }

        Reopen();
        Assert.Empty(_progress);
        Reopen(drain: false);
        _host.Run(_shard.Loop);
        for (var i = 0; i < 3; i++)
        {
            _host.MonotonicUs += 2_000_000;
            _host.Run(_background);
            _host.Run(_shard.Loop);
        }

        _host.Drain();
        Assert.Equal(2, _progress.Count);
        Assert.Matches("^loading p-0: at offset [0-9]+ of 2000$", _progress[0]);
        Assert.Equal("loaded p-0 in 6000 ms", _progress[1]);
    }

    [Fact]
    public void Load_handles_compressed_batches_unknown_records_and_transaction_markers()
    {
        Open();
        Append(CompressionType.Gzip, 7, "a", "", "b");
        Append(CompressionType.None, -1, "c");
        AppendMarker(7, commit: true);
        AppendMarker(8, commit: false);
        Reopen();
        Assert.Equal(["0 a of 7", "2 b of 7", "3 c", "4 commit 7", "5 abort 8"], GetReplayed());
    }

    [Fact]
    public void Lost_leadership_fails_parked_operations_and_regained_leadership_reloads()
    {
        Open();
        AppendWords("a");
        var parked = new AppendWordsOperation(_stateMachine!.Host, ["b"]);
        _host.OnLoop(_shard.Loop, () =>
        {
            _stateMachine.Host.Submit(parked, 0);
            _replica!.UpdateState(State(epoch: 1, leads: false));
        });
        Assert.Equal(ErrorCode.NotLeaderOrFollower, parked.Result);
        Assert.Equal(ErrorCode.NotCoordinator, AppendWords("c").Result);
        _host.OnLoop(_shard.Loop, () => _replica!.UpdateState(State(epoch: 2, leads: true)));
        Assert.Equal(["0 a", "1 b"], GetReplayed());
        Assert.Equal(2, _stateMachine.Host.StateMachine.Loads);
        _host.OnLoop(_shard.Loop, () => _replica!.UpdateState(State(epoch: 2, leads: true)));
        Assert.Equal(2, _stateMachine.Host.StateMachine.Loads);
    }

    [Fact]
    public void Superseded_load_has_no_effect()
    {
        Open();
        AppendWords("a");
        _host.OnLoop(_shard.Loop, () => _replica!.UpdateState(State(epoch: 1, leads: true)), drain: false);
        _host.OnLoop(_shard.Loop, () => _replica!.UpdateState(State(epoch: 2, leads: true)), drain: false);
        _host.Drain();
        Assert.Equal(["0 a"], GetReplayed());
        Assert.Equal(2, _stateMachine!.Host.StateMachine.Loads);
    }

    [Fact]
    public void Log_that_cannot_be_replayed_is_reported_and_operations_are_rejected()
    {
        Open();
        AppendWords("broken");
        Reopen();
        Assert.Contains("broken", Assert.Single(_reports), StringComparison.Ordinal);
        Assert.Equal(ErrorCode.NotCoordinator, AppendWords("a").Result);
    }

    [Fact]
    public void Load_interrupted_by_shutdown_reports_no_error()
    {
        Open();
        AppendWords("a");
        Reopen(drain: false);
        _host.Run(_shard.Loop);
        _host.OnLoop(_shard.Loop, () => _stateMachine!.Stop(ErrorCode.NotCoordinator), drain: false);
        _host.Run(_shard.Loop);
        _log!.Abandon();
        _host.Drain();
        Assert.Empty(_reports);
    }

    [Fact]
    public void Records_appended_during_a_load_are_replayed()
    {
        Open();
        AppendWords("a");
        Reopen(drain: false);
        _host.Run(_shard.Loop);
        _host.Run(_background);
        _host.Run(_shard.Loop);

        // Queue the marker before the reader reports the end of the log, so that the reported end is stale.
        AppendMarker(7, commit: true, _shard.Loop.Post);
        _host.Run(_background);
        _host.Drain();
        Assert.Equal(["0 a", "1 commit 7"], GetReplayed());
    }

    [Fact]
    public void Log_that_starts_inside_a_batch_is_loaded_from_its_start_offset()
    {
        Open();
        AppendWords("a", "b", "c");
        _host.OnLoop(_shard.Loop, () => _log!.AdvanceLogStart(1));
        _host.OnLoop(_shard.Loop, () => _replica!.UpdateState(State(epoch: 1, leads: true)));
        Assert.Equal(["1 b", "2 c"], GetReplayed());
    }

    [Fact]
    public void Failed_log_fails_parked_operations_and_is_not_loaded_again()
    {
        Open();
        var parked = new AppendWordsOperation(_stateMachine!.Host, ["a"]);
        _host.OnLoop(_shard.Loop, () =>
        {
            _stateMachine.Host.Submit(parked, 0);
            _replica!.Fail(new ReplicaFailure(ErrorCode.KafkaStorageError, "the test"));
        });
        Assert.Equal(ErrorCode.KafkaStorageError, parked.Result);
        _host.OnLoop(_shard.Loop, () => _replica!.UpdateState(State(epoch: 1, leads: true)), drain: false);
        Assert.Equal(StateMachineStatus.Unloaded, _stateMachine.Host.State);
    }

    [Theory]
    [InlineData("a damaged batch", "cannot read")]
    [InlineData("a batch that ends behind the log", "has an invalid batch")]
    [InlineData("a file that ends early", "ends unexpectedly")]
    [InlineData("a body that does not open", "gzip")]
    public void Corrupt_log_is_reported_and_operations_are_rejected(string corruption, string report)
    {
        Open();
        Append(CompressionType.Gzip, -1, "a", "b");
        AppendWords("c");
        AppendWords("d");
        var path = Path.Combine(_folder.At("p-0"), $"{0:D20}.log");
        var bytes = File.ReadAllBytes(path);
        var second = 12 + System.Buffers.Binary.BinaryPrimitives.ReadInt32BigEndian(bytes.AsSpan(8));
        switch (corruption)
        {
            case "a damaged batch":
                bytes[second + 61]++;
                break;
            case "a batch that ends behind the log":
                bytes[9]++;
                break;
            case "a file that ends early":
                bytes = bytes[..^3];
                break;
            default:
                bytes.AsSpan(61, second - 61).Fill(0xEE);
                System.Buffers.Binary.BinaryPrimitives.WriteUInt32BigEndian(
                    bytes.AsSpan(17),
                    BatchStamp.ComputeCrc(bytes.AsSpan(0, second))
                );
                break;
        }

        File.WriteAllBytes(path, bytes);
        if (corruption == "a damaged batch")
        {
            Reopen();
        }
        else
        {
            _host.OnLoop(_shard.Loop, () => _replica!.UpdateState(State(epoch: 1, leads: true)));
        }

        Assert.Contains(report, Assert.Single(_reports), StringComparison.Ordinal);
        Assert.Equal(ErrorCode.NotCoordinator, AppendWords("e").Result);
    }

    [Fact]
    public void Staged_batches_stay_intact_until_the_turn_writes_them()
    {
        Open();
        var words = Enumerable.Range(0, 40).Select(i => $"{i}:{new string((char)('a' + (i % 26)), 1_500)}").ToList();
        _host.OnLoop(_shard.Loop, () =>
        {
            foreach (var word in words)
            {
                _stateMachine!.Host.Submit(new AppendWordsOperation(_stateMachine.Host, [word]), 5);
                _stateMachine.OnHighWatermarkAdvanced();
            }
        });
        Reopen();
        Assert.Equal(words.Select((word, i) => $"{i} {word}"), GetReplayed());
    }

    [Fact]
    public void Oversized_batch_is_rejected_and_changes_nothing()
    {
        Open();
        Assert.Equal(ErrorCode.MessageTooLarge, AppendWords(new string('x', 1_100_000)).Result);
        Assert.Equal(ErrorCode.None, AppendWords("a").Result);
        Assert.Equal(["0 a"], GetReplayed());
    }

    [Fact]
    public void Operation_that_throws_fails_alone_and_the_state_is_loaded_again()
    {
        Open();
        AppendWords("a");
        GetReplayed().Add("changed by the operation");
        Assert.Equal(ErrorCode.UnknownServerError, AppendWords((string[])null!, drain: true).Result);
        Assert.Equal(FailureKind.Coordinator, Assert.Single(_shard.Health.Failures.List()).Kind);
        _host.MonotonicUs += 1_000_000;
        _shard.Loop.Tick();
        _host.Drain();
        Assert.Equal(ErrorCode.None, AppendWords("b").Result);
        Assert.Equal(["0 a", "1 b"], GetReplayed());
    }

    /// <summary>The checksum does not cover the base offset, which ends at byte 7. The key of the first record is at byte 66.</summary>
    [Theory, InlineData(7), InlineData(66)]
    public void Corrupt_batch_fails_only_the_load(int position)
    {
        Open();
        AppendWords("a");
        AppendWords("b");
        AppendWords("c");
        _host.OnLoop(_shard.Loop, () => _replica!.UpdateState(State(epoch: 1, leads: false)));
        using (var file = File.OpenWrite(_folder.At($"p-0/{0:D20}.log")))
        {
            file.Position = position;
            file.WriteByte(2);
        }

        _host.OnLoop(_shard.Loop, () => _replica!.UpdateState(State(epoch: 2, leads: true)));
        Assert.Equal(ErrorCode.NotCoordinator, AppendWords("d").Result);
        Assert.Contains("invalid batch", Assert.Single(_shard.Health.Failures.List()).Message);
    }

    private static ReplicaState State(int epoch, bool leads) => new(leads ? 1 : 2, epoch, epoch, [1], 1, leads, LogConfig.Default);

    private void Reopen(bool drain = true)
    {
        _log!.Abandon();
        Open(drain);
    }

    private void Open(bool drain = true)
    {
        _log = PartitionLog
            .Open(
                new LogOpenRequest
                {
                    Disk = new FileDisk(),
                    DirectoryPath = _folder.At("p-0"),
                    Partition = new TopicPartition("p", 0),
                    NowMs = 1,
                }
            )
            .Log;
        _replica = new Replica(_shard, new Uuid(1, 1), _log, 0, 1, State(epoch: 0, leads: true));
        var errors = new StateMachineErrors(
            ErrorCode.NotCoordinator,
            ErrorCode.CoordinatorLoadInProgress,
            ErrorCode.CoordinatorNotAvailable
        );
        _stateMachine = new PartitionStateMachine<Words, Word>(_replica, new Words(), new WordCodec(), errors, _background, _reports.Add)
        {
            Progress = _progress.Add,
        };
        _host.OnLoop(_shard.Loop, () => _replica.Attach(_stateMachine), drain);
    }

    private AppendWordsOperation AppendWords(params string[] words) => AppendWords(words, drain: true);

    private AppendWordsOperation AppendWords(string word, bool drain) => AppendWords([word], drain);

    private AppendWordsOperation AppendWords(string[] words, bool drain)
    {
        var operation = new AppendWordsOperation(_stateMachine!.Host, words);
        _host.OnLoop(_shard.Loop, () => _stateMachine.Host.Submit(operation, 5), drain);
        return operation;
    }

    private List<string> GetReplayed() => _stateMachine!.Host.StateMachine.Replayed;

    private void Append(CompressionType codec, long producerId, params string[] words) =>
        AppendBatch(batch =>
        {
            batch.Begin(
                new BatchOptions
                {
                    Compression = codec,
                    IsTransactional = producerId >= 0,
                    ProducerId = producerId,
                    ProducerEpoch = 0,
                    BaseSequence = producerId < 0 ? -1 : 0,
                }
            );
            foreach (var word in words)
            {
                batch.Append(1, System.Text.Encoding.UTF8.GetBytes(word), "v"u8);
            }
        });

    private void AppendMarker(long producerId, bool commit, Action<LoopTask>? post = null) =>
        AppendBatch(
            batch =>
            {
                batch.Begin(
                    new BatchOptions
                    {
                        IsTransactional = true,
                        IsControl = true,
                        ProducerId = producerId,
                        ProducerEpoch = 0,
                    }
                );
                ControlRecords.AppendMarker(batch, 1, commit, coordinatorEpoch: 0);
            },
            post
        );

    private void AppendBatch(Action<RecordBatchBuilder> fill, Action<LoopTask>? post = null)
    {
        using var writer = new ByteWriter();
        using var batch = new RecordBatchBuilder(writer);
        fill(batch);
        batch.End();
        var lease = BufferPool.RentUnpooled(writer.Length);
        writer.Written.CopyTo(lease.Span);
        var piece = lease.Piece(0, writer.Length);
        var append = new ActionTask(() =>
        {
            var part = new PartitionAppend { Batch = piece, Origin = AppendOrigin.Coordinator };
            _replica!.Append(part);
            Assert.Equal(ErrorCode.None, part.Error);
        });
        _appended.Add(lease);
        if (post is not null)
        {
            post(append);
            return;
        }

        _shard.Loop.PostOrRun(append);
        _host.Drain();
    }
}
