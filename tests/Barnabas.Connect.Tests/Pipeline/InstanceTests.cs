using Barnabas.Base;
using Barnabas.Broker.Faults;
using Barnabas.Client;
using Barnabas.Connect.Capture.Pipeline;
using Barnabas.Connect.Capture.Pipeline.State;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;
using Barnabas.Connect.Runtime;
using Barnabas.Messages;
using Barnabas.Shared;
using static Barnabas.Connect.Tests.Pipeline.ScriptedDatabase;

namespace Barnabas.Connect.Tests.Pipeline;

public sealed class InstanceTests
{
    private readonly ScriptedDatabase _database = new("a");

    [Fact]
    public async Task Second_instance_stands_by_and_takes_over()
    {
        await using var rig = await PipelineRig.StartAsync();
        var first = await rig.RunCaughtUp(_database);
        var second = rig.Run(_database);
        await second.Until(status => status.Phase == CapturePhase.Standby);
        _database.Commit(Insert("a", 1));
        await first.UntilCaughtUp(_database);
        Assert.Equal((1, 2), (_database.Connects, (await rig.Control.DescribeAsync(default))!.Instances));

        await first.StopAsync();
        _database.Commit(Insert("a", 2));
        await second.UntilCaughtUp(_database);
        Assert.Equal("c1 c2", await rig.ReadTextAsync());
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Fenced_instance_cannot_commit_its_open_transaction()
    {
        await using var rig = await PipelineRig.StartAsync();
        var first = await rig.RunCaughtUp(_database);
        var second = rig.Run(_database);
        await second.Until(status => status.Phase == CapturePhase.Standby);
        _database.BeforeStep = async (step, cancellationToken) =>
        {
            if (step.Id == 3)
            {
                // The first instance continues after the fencing, as it would after a long pause.
                _database.BeforeStep = null;
                await rig.Admin.Transactions.FenceAsync("capture.shop", cancellationToken);
            }
        };
        _database.Commit(Inserts("a", 1, 4));
        await first.Until(_ => first.Status.Position == "1" || second.Status is { Position: "1", Phase: CapturePhase.Streaming });
        await first.Until(status => status.Retries > 0);
        Assert.Equal("c1 c2 c3 c4", await rig.ReadTextAsync());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Fenced_writer_does_not_abort_the_transaction_of_its_successor(bool aborts)
    {
        await using var rig = await PipelineRig.StartAsync();
        var clients = new KafkaClients(ConnectorKind.Capture, rig.Settings.Name, rig.Settings.Kafka);
        await StateTopic.EnsureAsync(rig.Admin, clients, default);
        async Task<TransactionWriter> BeginAsync()
        {
            TopicPartition state = new(clients.StateTopic, 0);
            var writer = await TransactionWriter.StartAsync(clients, default);
            writer.SetState("key", [1]);
            var isOpen = false;
            await Polling.Until(
                () => isOpen,
                async () => isOpen = (await rig.Admin.Transactions.DescribeAsync(clients.GroupId)).Partitions.Contains(state)
            );
            return writer;
        }

        await using var paused = await BeginAsync();
        await using var successor = await BeginAsync();

        // The fault stays pending unless the paused writer requests a new epoch.
        rig.Broker.Faults.Add(ApiKey.InitProducerId, new RequestFault { Delay = TimeSpan.FromMilliseconds(1) });
        if (aborts)
        {
            Assert.True(KafkaErrors.IsFenced(await Assert.ThrowsAsync<BarnabasException>(paused.AbortAsync)));
        }

        await paused.DisposeAsync();
        await successor.CommitAsync();
        Assert.Equal(1, rig.Broker.Faults.Pending);
    }

    [Fact]
    public async Task Start_waits_for_the_outcome_of_a_transaction_on_the_state_topic()
    {
        await using var rig = await PipelineRig.StartAsync();
        await rig.StopAsync(await rig.RunCaughtUp(_database));
        _database.Commit(Insert("a", 1));
        _database.Commit(Insert("a", 2));

        // To a reader, this transaction looks like a predecessor's commit whose marker is not written yet.
        await using var producer = new Producer<string?, byte[]?>(
            new ProducerOptions { BootstrapServers = rig.Bootstrap, TransactionalId = "predecessor" }
        );
        await using var transaction = await producer.BeginTransactionAsync();
        await producer.SendAsync(
            "_capture.shop",
            StateRecords.CheckpointKey,
            StateRecords.Write(new StoredCheckpoint(_database.LastCheckpoint!.Identity, "1", 0))
        );
        var capture = rig.Run(_database);

        // The pause is an input of the test: it lets an instance that does not wait read the older checkpoint.
        await Task.Delay(700);
        await transaction.CommitAsync();
        await capture.UntilCaughtUp(_database);
        Assert.Equal("c2", await rig.ReadTextAsync());
    }

    [Fact]
    public async Task Instance_that_loses_its_membership_joins_again()
    {
        await using var rig = await PipelineRig.StartAsync();
        var capture = await rig.RunCaughtUp(_database);
        await rig.Admin.Groups.RemoveMembersAsync("capture.shop", (await rig.Admin.Groups.DescribeAsync("capture.shop")).Members);
        await capture.Until(_ => _database.Connects >= 2);
        _database.Commit(Insert("a", 1));
        await capture.UntilCaughtUp(_database);
        Assert.Equal("c1", await rig.ReadTextAsync());
    }

    // https://github.com/alibaba/canal/issues/236
    [Theory]
    [InlineData("snapshot", "r1 t r1 r2 r3 c4")]
    [InlineData("now", "r1 c4")]
    [InlineData("1", "r1 c3 c4")]
    [Trait("Category", "Slow")]
    public async Task Reset_continues_the_sequence_from_a_new_position(string to, string expected)
    {
        await using var rig = await PipelineRig.StartAsync();
        _database.Load("a", 1);
        var capture = await rig.RunCaughtUp(_database);
        var running = await Assert.ThrowsAsync<ConnectException>(() => rig.Control.ResetAsync(_database, to, default));
        Assert.Contains("is running (1 instance)", running.Message);
        await rig.StopAsync(capture);

        _database.Commit(Insert("a", 2));
        _database.Commit(Insert("a", 3));
        Assert.Equal(to == "1" ? "1" : "2", await rig.Control.ResetAsync(_database, to, default));
        await using var reader = new StateReader(new KafkaClients(ConnectorKind.Capture, rig.Settings.Name, rig.Settings.Kafka));
        Assert.Single(new StoredState(await reader.ReadAllAsync(rig.Admin, default)).ReadDataTopics());
        capture = await rig.RunCaughtUp(_database);
        _database.Commit(Insert("a", 4));
        await capture.UntilCaughtUp(_database);
        Assert.Equal(expected, await rig.ReadTextAsync());
    }

    [Fact]
    public async Task Reset_before_the_first_start_replaces_the_snapshot()
    {
        await using var rig = await PipelineRig.StartAsync();
        _database.Load("a", 5);
        await rig.Control.ResetAsync(_database, "now", default);
        _database.Commit(Insert("a", 6));
        await rig.RunCaughtUp(_database);
        Assert.Equal("c6", await rig.ReadTextAsync());
    }

    [Theory]
    [InlineData("reset")]
    [InlineData("delete")]
    [Trait("Category", "Slow")]
    public async Task Instance_that_starts_during_a_change_of_the_state_stands_by(string command)
    {
        await using var rig = await PipelineRig.StartAsync();
        await (await rig.RunCaughtUp(_database)).StopAsync();
        _database.BeforeObjectsChange = async () =>
        {
            var late = rig.Run(_database);
            await late.Until(status => status.Phase is CapturePhase.Standby or CapturePhase.Streaming);
            Assert.Equal(CapturePhase.Standby, late.Status.Phase);
        };
        if (command == "reset")
        {
            await rig.Control.ResetAsync(_database, "now", default);
        }
        else
        {
            var failure = await Assert.ThrowsAsync<ConnectException>(() => rig.Control.DeleteAsync(_database, execute: true, default));
            Assert.Contains("an instance has started meanwhile", failure.Message);
        }
    }

    [Fact]
    public async Task Delete_removes_the_state_and_keeps_the_data_topics()
    {
        await using var rig = await PipelineRig.StartAsync();
        _database.Load("a", 1);
        var capture = await rig.RunCaughtUp(_database);
        await Assert.ThrowsAsync<ConnectException>(() => rig.Control.DeleteAsync(_database, execute: true, default));
        await rig.StopAsync(capture);
        string[] objects = ["slot", "state topic _capture.shop", "group capture.shop"];
        Assert.Equal(objects, await rig.Control.DeleteAsync(_database, execute: false, default));
        Assert.False(_database.IsDeleted);
        Assert.Equal(objects, await rig.Control.DeleteAsync(_database, execute: true, default));
        Assert.True(_database.IsDeleted);
        await rig.UntilReport(report => report is null);
        Assert.Equal("r1", await rig.ReadTextAsync());
    }

    [Theory]
    [InlineData(2, "compact")]
    [InlineData(1, "compact,delete")]
    public async Task State_topic_that_could_lose_the_state_is_rejected(int partitions, string policy)
    {
        await using var rig = await PipelineRig.StartAsync();
        await rig.CreateTopic("_capture.shop", partitions, "cleanup.policy", policy);
        Assert.Contains("needs 1 partition and cleanup.policy=compact", await rig.Run(_database).UntilFailed());
    }

    [Theory]
    [InlineData("{", "The entry 'checkpoint' of the state topic is invalid")]
    [InlineData("{}", "The entry 'checkpoint' of the state topic is invalid")]
    [InlineData("""{"identity":"","position":"0","sequence":0,"version":2}""", "The state topic has format 2")]
    [InlineData(null, "The state topic lists tables but has no position")]
    [Trait("Category", "Slow")]
    public async Task Unusable_checkpoint_stops_the_capture(string? value, string expected)
    {
        await using var rig = await PipelineRig.StartAsync();
        await (await rig.RunCaughtUp(_database)).StopAsync();
        await using var producer = new Producer<string?, string?>(new ProducerOptions { BootstrapServers = rig.Bootstrap });
        await producer.SendAsync("_capture.shop", "checkpoint", value);
        Assert.StartsWith(expected, await rig.Run(_database).UntilFailed());
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Random_changes_and_faults_replay_to_the_tables()
    {
        await using var rig = await PipelineRig.StartAsync();
        rig.Limits = rig.Limits with { SplitAfterBytes = 5000, ViewLifetimeMs = 30 };
        await rig.CreateTopic("shop.db.a", 3);
        _database.Load("a", 300);
        _database.Load("log", 20);
        var calls = 0;
        _database.BeforeRow = (_, _) => Disturb();
        _database.BeforeStep = (_, _) => Disturb();
        Task Disturb() => Interlocked.Increment(ref calls) % 211 == 0 ? throw new SourceUnavailableException("broken") : Task.CompletedTask;

        var random = new Random(1);
        var capture = rig.Run(_database);
        await capture.Until(status => status.Commits > 0);
        for (var round = 1; round <= 60; round++)
        {
            var kind = random.Next(3) == 0 ? ChangeKind.Delete : ChangeKind.Update;
            var steps = Enumerable.Range(0, random.Next(30)).Select(_ => new Step(kind, "a", random.Next(1, 400), $"{round}"));
            _database.Commit([.. steps, Insert("log", 20 + round)]);
            if (round % 6 == 0)
            {
                RequestFault[] faults =
                [
                    new() { LosesResponse = true },
                    new() { DropsConnection = true },
                    new() { Error = ErrorCode.UnknownServerError },
                ];
                rig.Broker.Faults.Add(random.Next(2) == 0 ? ApiKey.Produce : ApiKey.EndTxn, faults[random.Next(faults.Length)]);
                await capture.Until(status => status.Position == $"{_database.End}");
            }

            if (round % 25 == 0)
            {
                await capture.StopAsync();
                capture = rig.Run(_database);
            }
        }

        await capture.UntilCaughtUp(_database);
        await rig.AssertReplayEquals(_database, "a");
        await rig.AssertReplayEquals(_database, "log");
    }
}
