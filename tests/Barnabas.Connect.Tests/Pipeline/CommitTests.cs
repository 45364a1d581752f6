using Barnabas.Base;
using Barnabas.Broker.Faults;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Pipeline;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;
using Barnabas.Messages;
using static Barnabas.Connect.Tests.Pipeline.ScriptedDatabase;

namespace Barnabas.Connect.Tests.Pipeline;

public sealed class CommitTests
{
    private readonly ScriptedDatabase _database = new("a", "b");

    [Fact]
    public async Task Changes_are_committed_although_the_source_then_stays_silent()
    {
        await using var rig = await PipelineRig.StartAsync();
        rig.Limits = rig.Limits with { CommitIntervalMs = 100, IdleIntervalMs = 600_000, DiscoveryIntervalMs = 600_000 };
        var capture = await rig.RunCaughtUp(_database);
        _database.Commit(Insert("a", 1), Insert("b", 2));
        _database.Commit(new Step(ChangeKind.Update, "a", 1, "w"));
        _database.Commit(new Step(ChangeKind.Delete, "b", 2), new Step(ChangeKind.Truncate, "a"));
        await capture.UntilCaughtUp(_database);
        Assert.Equal("c1 c2 u1 d2 - t", await rig.ReadTextAsync());
        Assert.Equal((6, 5, 3), (capture.Status.Sequence, capture.Status.Totals.Changes, _database.Confirmed));
    }

    [Fact]
    public async Task Restart_continues_after_the_stored_position_and_sequence()
    {
        await using var rig = await PipelineRig.StartAsync();
        var first = await rig.RunCaughtUp(_database);
        _database.Commit(Insert("a", 1));
        await first.UntilCaughtUp(_database);
        await first.StopAsync();
        await rig.UntilReport(report => report is { Instances: 0, Status: { Position: "1", Phase: CapturePhase.Stopped } });

        _database.Commit(Insert("a", 2));
        await rig.RunCaughtUp(_database);
        Assert.Equal("c1 c2", await rig.ReadTextAsync());
    }

    // https://github.com/risingwavelabs/risingwave/issues/16697
    [Fact]
    public async Task Position_without_records_is_stored_and_confirmed()
    {
        await using var rig = await PipelineRig.StartAsync();
        var capture = await rig.RunCaughtUp(_database);
        _database.Commit();
        _database.Commit();
        await capture.UntilCaughtUp(_database);
        Assert.Equal(2, _database.Confirmed);
    }

    [Fact]
    public async Task Connection_lost_within_a_transaction_publishes_it_once()
    {
        await using var rig = await PipelineRig.StartAsync();
        var capture = await rig.RunCaughtUp(_database);
        FailOnceBefore(3);
        _database.Commit(Inserts("a", 1, 4));
        await capture.UntilCaughtUp(_database);
        Assert.Equal("c1 c2 c3 c4", await rig.ReadTextAsync());
        Assert.Equal(("the connection broke", 4), (capture.Status.LastError, capture.Status.Totals.Changes));
    }

    // https://github.com/zendesk/maxwell/issues/1711
    [Fact]
    public async Task Huge_transaction_is_split_and_a_restart_skips_the_published_part()
    {
        await using var rig = await PipelineRig.StartAsync();
        rig.Limits = rig.Limits with { SplitAfterBytes = 4000 };
        var capture = await rig.RunCaughtUp(_database);
        _database.BeforeStep = (step, cancellationToken) =>
            step.Id == 70 ? Task.Delay(Timeout.Infinite, cancellationToken) : Task.CompletedTask;
        _database.Commit([.. Enumerable.Range(1, 100).Select(id => Insert(id % 3 == 0 ? "a" : "b", id))]);
        await capture.Until(status => status.Sequence > 40);
        await capture.StopAsync();
        Assert.Equal(("0", 0), (capture.Status.Position, _database.Confirmed));

        // The second run fails while it skips, and the third completes the transaction.
        FailOnceBefore(20);
        _database.Commit(Insert("a", 101));
        await rig.RunCaughtUp(_database);
        Assert.Equal(Enumerable.Range(1, 101), (await rig.ReadAsync()).Select(record => record.Id));
    }

    [Fact]
    public async Task Transaction_that_stalls_is_split_after_the_time_limit()
    {
        await using var rig = await PipelineRig.StartAsync();
        rig.Limits = rig.Limits with { SplitAfterMs = 50 };
        var capture = await rig.RunCaughtUp(_database);
        _database.BeforeStep = (step, cancellationToken) =>
            step.Id == 3 ? Task.Delay(Timeout.Infinite, cancellationToken) : Task.CompletedTask;
        _database.Commit(Inserts("a", 1, 3));
        await capture.Until(status => status.Sequence == 2);
        Assert.Equal("c1 c2", await rig.ReadTextAsync());
    }

    [Fact]
    public async Task Source_state_is_committed_only_with_the_end_of_its_transaction()
    {
        await using var rig = await PipelineRig.StartAsync();
        rig.Limits = rig.Limits with { SplitAfterBytes = 1 };
        var capture = await rig.RunCaughtUp(_database);
        static Step Set(string key, byte[]? value) => new(ChangeKind.Ddl, "", Call: sink => sink.SetState(key, value));
        FailOnceBefore(2);
        _database.Commit(Set("xa", [1, 2]));
        _database.Commit(Set("xa", null), Set("types", [3]), Insert("a", 1), Insert("a", 2));
        await capture.UntilCaughtUp(_database);
        Assert.Equal(new Dictionary<string, byte[]> { ["xa"] = [1, 2] }, _database.LastCheckpoint!.State);

        await capture.StopAsync();
        await rig.RunCaughtUp(_database);
        Assert.Equal(new Dictionary<string, byte[]> { ["types"] = [3] }, _database.LastCheckpoint.State);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Commit_in_doubt_is_resolved_from_the_state_topic(bool wasExecuted)
    {
        await using var rig = await PipelineRig.StartAsync();
        var capture = await rig.RunCaughtUp(_database);
        rig.Broker.Faults.Add(ApiKey.EndTxn, new RequestFault { LosesResponse = wasExecuted, DropsConnection = !wasExecuted });
        rig.Broker.Faults.Add(ApiKey.EndTxn, RequestFault.WithError(ErrorCode.UnknownServerError));
        _database.Commit(Inserts("a", 1, 3));
        await capture.UntilCaughtUp(_database);
        Assert.Contains("in doubt", capture.Status.LastError);
        Assert.Equal(wasExecuted ? "1" : "0", _database.LastCheckpoint!.Position.ToString());
        Assert.Equal("c1 c2 c3", await rig.ReadTextAsync());
    }

    [Fact]
    public async Task Position_is_not_confirmed_while_Kafka_rejects_the_commit()
    {
        await using var rig = await PipelineRig.StartAsync();
        rig.Limits = rig.Limits with { StallMs = 50 };
        var capture = await rig.RunCaughtUp(_database);
        rig.Broker.Faults.Add(ApiKey.EndTxn, RequestFault.WithError(ErrorCode.CoordinatorLoadInProgress), 1_000_000);
        _database.Commit(Insert("a", 1));
        await capture.Until(status => rig.Broker.Faults.Pending < 999_998 && status.Phase == CapturePhase.Retrying);
        Assert.Equal(0, _database.Confirmed);
        rig.Broker.Faults.Clear();
        await capture.UntilCaughtUp(_database);
        Assert.Equal(1, _database.Confirmed);
    }

    [Fact]
    public async Task Unreachable_database_is_retried_and_shown_in_the_stored_status()
    {
        await using var rig = await PipelineRig.StartAsync();
        _database.ConnectFailure = new SourceUnavailableException("connection refused");
        var capture = rig.Run(_database);
        await capture.Until(status => status.Retries >= 4);
        var status = (await rig.Control.DescribeAsync(default))!.Status;
        Assert.Equal((CapturePhase.Retrying, "connection refused"), (status.Phase, status.LastError));

        _database.Commit(Insert("a", 1));
        _database.ConnectFailure = null;
        await capture.UntilCaughtUp(_database);
        Assert.Equal("c1 r1", await rig.ReadTextAsync());
    }

    // https://github.com/alibaba/canal/issues/3533
    [Fact]
    public async Task Oversized_row_stops_the_capture_after_the_earlier_transactions()
    {
        await using var rig = await PipelineRig.StartAsync();
        await rig.CreateTopic("shop.db.a", 1, "max.message.bytes", "5000");
        await (await rig.RunCaughtUp(_database)).StopAsync();
        _database.Commit(Insert("a", 1));
        _database.Commit(Insert("a", 2));
        _database.Commit(Insert("a", 3), Insert("a", 4, new string('x', 6000)));
        var limits = rig.Limits;
        rig.Limits = limits with { CommitIntervalMs = 600_000 };
        var message = await rig.Run(_database).UntilFailed();
        Assert.Matches("""row {"id":4} of db.a needs 6\d\d\d bytes, but max.message.bytes of the topic shop.db.a is 5000""", message);
        Assert.EndsWith("or set oversize=key-only. The capture stopped in transaction t3, after position 2.", message);
        Assert.Equal("c1 c2", await rig.ReadTextAsync());

        (rig.Settings, rig.Limits) = (rig.Settings with { OversizeKeyOnly = true }, limits);
        var capture = await rig.RunCaughtUp(_database);
        Assert.Equal(
            [(1, "v", false), (2, "v", false), (3, "v", false), (4, null, true)],
            (await rig.ReadAsync()).Select(record => (record.Id, record.Text, record.IsOversized))
        );
        Assert.Equal(1, capture.Status.Totals.Oversized);
    }

    [Fact]
    public async Task Topic_with_too_few_partitions_stops_the_capture()
    {
        await using var rig = await PipelineRig.StartAsync();
        rig.Settings = rig.Settings with
        {
            Canal = new CanalRouting
            {
                Topic = "all",
                PartitionsNum = 3,
                PartitionHash = @".*\..*:id",
            },
        };
        await rig.CreateTopic("all", 2);
        _database.Load("a", 1);
        Assert.StartsWith("The topic all has 2 partitions, but the routing needs 3.", await rig.Run(_database).UntilFailed());
    }

    [Fact]
    public async Task Record_without_a_key_for_a_compacted_topic_stops_the_capture()
    {
        await using var rig = await PipelineRig.StartAsync();
        await rig.CreateTopic("shop.db.log", 1, "cleanup.policy", "compact");
        _database.Load("log", 1);
        Assert.StartsWith("A record of db.log has no key, but the topic shop.db.log is compacted.", await rig.Run(_database).UntilFailed());
    }

    [Fact]
    public async Task Failed_check_and_denied_write_stop_the_capture_with_a_remedy()
    {
        await using var rig = await PipelineRig.StartAsync();
        _database.Findings.Add(new Finding(true, "binlog_format is MIXED", "SET PERSIST binlog_format=ROW"));
        Assert.Equal("binlog_format is MIXED; run: SET PERSIST binlog_format=ROW", await rig.Run(_database).UntilFailed());
        Assert.Equal(0, _database.Connects);

        _database.Findings.Clear();
        rig.Broker.Faults.Add(ApiKey.Produce, RequestFault.WithError(ErrorCode.TopicAuthorizationFailed));
        Assert.Contains("Allow Create, Write and DescribeConfigs", await rig.Run(_database).UntilFailed());
    }

    private void FailOnceBefore(int id) =>
        _database.BeforeStep = (step, _) =>
        {
            if (step.Id != id)
            {
                return Task.CompletedTask;
            }

            _database.BeforeStep = null;
            throw new SourceUnavailableException("the connection broke");
        };
}
