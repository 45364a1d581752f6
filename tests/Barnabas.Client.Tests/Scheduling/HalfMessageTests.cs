using System.Collections.Concurrent;
using Barnabas.Base;
using Barnabas.Broker.Faults;
using Barnabas.Client.Tests.Hosting;
using Barnabas.Client.Tests.Support;
using Barnabas.Messages;
using Barnabas.Shared;
using static Barnabas.Client.LocalTransactionOutcome;
using static Barnabas.Client.Tests.Support.ScheduleBroker;
using Scheduled = Barnabas.Client.ProduceRecord<string?, string?>;

namespace Barnabas.Client.Tests.Scheduling;

/// <summary>Tests sends with a local transaction, and the checker loop.</summary>
public sealed class HalfMessageTests
{
    private readonly ConcurrentQueue<string> _warnings = new();

    [Fact]
    public async Task Only_a_commit_delivers_and_every_failure_leaves_the_record_held()
    {
        await using var broker = await StartAsync();
        await using var producer = broker.CreateProducer();
        var committed = await producer.SendWithLocalTransactionAsync(new Scheduled(Schedule, "k", "commit"), async (id, _) =>
        {
            Assert.Equal($"barnabas.action=hold;barnabas.id={id};", Assert.Single(broker.ReadSent()).Headers);
            Assert.Empty(await broker.ReadDeliveredAsync());
            return Commit;
        });
        Assert.Equal(new LocalTransactionResult(committed.Id, new RecordPlace(Schedule, 0, 0), Commit), committed);
        await SendAsync(producer, "rollback", () => Rollback);
        await SendAsync(producer, "unknown", () => Unknown);
        await Assert.ThrowsAsync<InvalidDataException>(() => SendAsync(producer, "exception", () => throw new InvalidDataException()));
        await Assert.ThrowsAsync<OperationCanceledException>(() =>
            SendAsync(producer, "canceled", () => throw new OperationCanceledException())
        );
        Assert.Equal(["commit"], await broker.ReadDeliveredAsync());
        Assert.Equal(["unknown", "exception", "canceled"], await broker.ListUnresolvedAsync());
    }

    [Fact]
    public async Task Committed_record_still_waits_for_its_delay()
    {
        await using var broker = await StartAsync();
        await using var producer = broker.CreateProducer();
        var record = new Scheduled(Schedule, null, "v") { Delay = TimeSpan.FromHours(1) };
        Assert.Null((await producer.SendWithLocalTransactionAsync(record, (_, _) => Task.FromResult(Commit))).OutcomeSendError);
        Assert.Empty(await broker.ReadDeliveredAsync());
        broker.Time.Advance(TimeSpan.FromHours(1));
        Assert.Equal(["v"], await broker.ReadDeliveredAsync());
    }

    [Fact]
    public async Task Outcome_reaches_the_held_record_after_the_topic_has_grown()
    {
        await using var broker = await StartAsync();
        await using var producer = broker.CreateProducer();
        await producer.SendWithLocalTransactionAsync(new Scheduled(Schedule, "42", "held"), async (_, cancellationToken) =>
        {
            await broker.Admin.Topics.SetPartitionCountAsync(Target, 7, cancellationToken);

            // Sending to a new partition refreshes the producer's metadata.
            await producer.SendAsync(new(Schedule, "x", null) { Action = RecordAction.Cancel, Partition = 6 }, cancellationToken);
            Assert.NotEqual(0, (await producer.CancelAsync(Schedule, "42", "other", cancellationToken: cancellationToken)).Partition);
            return Commit;
        });
        Assert.Equal(["held"], await broker.ReadDeliveredAsync());
    }

    [Fact]
    public async Task Failure_or_cancellation_after_the_local_commit_is_not_an_exception()
    {
        await using var broker = await StartAsync();
        await using var producer = broker.CreateProducer();
        var rejected = await SendAsync(producer, "rejected", () =>
        {
            broker.Broker.Faults.Add(ApiKey.Produce, RequestFault.WithError(ErrorCode.TopicAuthorizationFailed));
            return Commit;
        });
        Assert.Equal(Commit, rejected.Outcome);
        Assert.Equal(ErrorCode.TopicAuthorizationFailed, Assert.IsType<BarnabasException>(rejected.OutcomeSendError).Error);

        using var request = new CancellationTokenSource();
        var canceled = await producer.SendWithLocalTransactionAsync(
            new Scheduled(Schedule, "k", "canceled"),
            async (_, _) =>
            {
                await request.CancelAsync();
                return Commit;
            },
            request.Token
        );
        Assert.Equal(Commit, canceled.Outcome);
        await producer.FlushAsync();
        Assert.Equal(["canceled"], await broker.ReadDeliveredAsync());
        Assert.Equal(["rejected"], await broker.ListUnresolvedAsync());
    }

    [Theory, InlineData(Acks.Leader, null, "acks=all"), InlineData(Acks.None, null, "acks=all")]
    [InlineData(Acks.All, "t", "TransactionalId")]
    public async Task Producer_that_could_lose_a_held_record_is_rejected(Acks acks, string? transactionalId, string reason)
    {
        await using var broker = await StartAsync();
        await using var producer = broker.CreateProducer(options => (options.Acks, options.TransactionalId) = (acks, transactionalId));
        await using var consumer = CreateChecker(broker);
        await using var transaction = transactionalId is null ? null : await producer.BeginTransactionAsync();
        var error = await Assert.ThrowsAsync<InvalidOperationException>(() => SendAsync(producer, "a", () => Commit));
        Assert.Contains(reason, error.Message);
        await Assert.ThrowsAsync<InvalidOperationException>(() =>
            consumer.ResolveChecksAsync(producer, (_, _) => Task.FromResult(Commit)).WaitAsync(Polling.Limit)
        );
        Assert.Empty(broker.ReadSent());
    }

    [Fact]
    public async Task One_Kafka_transaction_commits_several_held_records()
    {
        await using var broker = await StartAsync(partitions: 3);
        await using var producer = broker.CreateProducer(options => options.TransactionalId = "orders-1");
        foreach (var action in new[] { RecordAction.Hold, RecordAction.Commit })
        {
            Assert.Empty(await broker.ReadDeliveredAsync());
            await using var transaction = await producer.BeginTransactionAsync();
            for (var partition = 0; partition < 3; partition++)
            {
                _ = producer.SendAsync(
                    new Scheduled(Schedule, null, $"{partition}")
                    {
                        Id = "a",
                        Partition = partition,
                        Action = action,
                    }
                );
            }

            await transaction.CommitAsync();
        }

        Polling.Until(() =>
            Enumerable
                .Range(0, 3)
                .All(partition => TopicReader.ReadAll(broker.Port, Target, partition).Exists(record => record.Value == $"{partition}"))
        );
        Assert.Equal(["0", "1", "2"], await broker.ReadDeliveredAsync());
    }

    [Fact]
    public async Task Checker_resolves_records_of_any_partition_and_survives_exceptions_and_other_records()
    {
        await using var broker = await StartAsync(partitions: 3);
        await using var producer = broker.CreateProducer();
        await producer.SendAsync(Checks, "k", "not a check");
        string[] values = ["commit", "rollback", "throws once"];
        for (var i = 0; i < values.Length; i++)
        {
            await producer.SendAsync(
                new Scheduled(Schedule, "k", values[i])
                {
                    Id = values[i],
                    Partition = i,
                    Action = RecordAction.Hold,
                }
            );
        }

        await producer.SendAsync(new Scheduled(Schedule, "only a key", "only a key") { Action = RecordAction.Hold });
        var consumer = CreateChecker(broker);
        var checking = consumer.ResolveChecksAsync(producer, (check, _) => Task.FromResult(
                check switch
                {
                    { Id: "throws once", Attempt: 1 } => throw new InvalidDataException("the database is down"),
                    { Id: "rollback" } => Rollback,
                    _ => check.Id == check.Record.Value ? Commit : Unknown,
                }
            ));
        broker.Time.Advance(CheckAfter);
        Polling.Until(() => _warnings.Any(warning => warning.Contains("the database is down")));
        await Polling.Until(
            () => broker.Admin.Schedules.ListRecordsAsync(Schedule).ToListAsync().AsTask().Result is [] or [{ Checks: 1 }],
            () => Task.Delay(20)
        );
        Assert.Equal(["throws once"], await broker.ListUnresolvedAsync());
        broker.Time.Advance(CheckInterval);
        await broker.WaitUntilResolvedAsync();
        Assert.Equal(["commit", "only a key", "throws once"], (await broker.ReadDeliveredAsync()).Order());
        Assert.Contains(_warnings, warning => warning.Contains("is not a check"));
        await consumer.DisposeAsync();
        await checking.WaitAsync(Polling.Limit);
    }

    [Fact]
    public async Task Check_is_committed_only_after_its_outcome_is_acknowledged()
    {
        await using var broker = await StartAsync();
        await using var producer = broker.CreateProducer(options => options.MaxRetries = 0);
        await SendAsync(producer, "held", () => Unknown);
        broker.Time.Advance(CheckAfter);
        broker.Broker.Faults.Add(ApiKey.Produce, RequestFault.WithError(ErrorCode.NotEnoughReplicas));
        broker.Broker.Faults.Add(ApiKey.Produce, RequestFault.WithError(ErrorCode.TopicAuthorizationFailed));
        await using (var failing = CreateChecker(broker))
        {
            var error = await Assert.ThrowsAsync<BarnabasException>(() =>
                failing.ResolveChecksAsync(producer, (_, _) => Task.FromResult(Commit)).WaitAsync(Polling.Limit)
            );
            Assert.Equal(ErrorCode.TopicAuthorizationFailed, error.Error);
        }

        Assert.Equal(0, await Hosts.GetCommittedOffsetAsync(broker.Port, "checkers", Checks) ?? 0);
        await using (var next = CreateChecker(broker))
        {
            _ = next.ResolveChecksAsync(producer, (_, _) => Task.FromResult(Commit));
            Polling.Until(() => next.GetPosition(new TopicPartition(Checks, 0)) == 1);
        }

        Assert.Equal(["held"], await broker.ReadDeliveredAsync());
        Assert.Equal(1, await Hosts.GetCommittedOffsetAsync(broker.Port, "checkers", Checks));
    }

    private static Task<LocalTransactionResult> SendAsync(
        IProducer<string?, string?> producer,
        string id,
        Func<LocalTransactionOutcome> run
    ) => producer.SendWithLocalTransactionAsync(new Scheduled(Schedule, "k", id) { Id = id }, (_, _) => Task.FromResult(run()));

    private Consumer<string?, string?> CreateChecker(ScheduleBroker broker)
    {
        var consumer = new Consumer<string?, string?>(
            new ConsumerOptions
            {
                BootstrapServers = broker.Broker.BootstrapServers,
                GroupId = "checkers",
                OffsetReset = OffsetReset.Earliest,
                OnWarning = _warnings.Enqueue,
            }
        );
        consumer.Subscribe(Checks);
        return consumer;
    }
}
