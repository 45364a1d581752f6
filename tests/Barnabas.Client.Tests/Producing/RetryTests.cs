using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Broker.Faults;
using Barnabas.Client.Tests.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Producing;

/// <summary>Tests which failures the producer retries, and which it reports.</summary>
public sealed class RetryTests : IAsyncLifetime
{
    private const string Topic = "orders";

    private EmbeddedBroker _broker = null!;

    [Theory]
    [InlineData("retries", "1")]
    [InlineData("message.send.max.retries", "all")]
    public async Task Zero_retries_never_send_a_record_twice(string key, string acks)
    {
        await using var producer = Create((key, "0"), ("acks", acks));
        _broker.Faults.Add(ApiKey.Produce, new RequestFault { LosesResponse = true });

        var error = await Assert.ThrowsAsync<BarnabasException>(async () => await producer.SendAsync(Topic, null, "once"));
        await producer.SendAsync(Topic, null, "next");

        Assert.Contains("retries is 0; the record may have been written", error.Message, StringComparison.Ordinal);
        Assert.Equal(["once", "next"], ReadAll());
    }

    [Fact]
    public async Task Record_fails_after_its_last_retry_and_the_next_is_written()
    {
        await using var producer = Create(("retries", "2"));
        _broker.Faults.Add(ApiKey.Produce, new RequestFault { Error = ErrorCode.NotEnoughReplicas }, times: 2);
        await producer.SendAsync(Topic, null, "third attempt");
        _broker.Faults.Add(ApiKey.Produce, new RequestFault { Error = ErrorCode.NotEnoughReplicas }, times: 3);

        var error = await Assert.ThrowsAsync<BarnabasException>(async () => await producer.SendAsync(Topic, null, "fails"));
        await producer.SendAsync(Topic, null, "next");

        Assert.Equal(ErrorCode.NotEnoughReplicas, error.Error);
        Assert.DoesNotContain("may have been written", error.Message, StringComparison.Ordinal);
        Assert.Equal(["third attempt", "next"], ReadAll());
    }

    [Theory]
    [InlineData(ErrorCode.OutOfOrderSequenceNumber)]
    [InlineData(ErrorCode.UnknownProducerId)]
    public async Task Batch_that_may_have_been_written_never_gets_a_new_sequence_number(ErrorCode error)
    {
        await using var producer = Create();
        await producer.SendAsync(Topic, null, "a");
        _broker.Faults.Add(ApiKey.Produce, new RequestFault { LosesResponse = true });
        _broker.Faults.Add(ApiKey.Produce, new RequestFault { Error = error });

        var failure = await Assert.ThrowsAsync<BarnabasException>(async () => await producer.SendAsync(Topic, null, "b"));
        await producer.SendAsync(Topic, null, "c");

        Assert.Contains("may have been written", failure.Message, StringComparison.Ordinal);
        Assert.Equal(["a", "b", "c"], ReadAll());
    }

    [Fact]
    public async Task Disposal_ends_while_the_producer_still_waits_for_its_ID()
    {
        _broker.Faults.Add(ApiKey.InitProducerId, new RequestFault { Error = ErrorCode.CoordinatorLoadInProgress }, times: int.MaxValue);
        var producer = Create(("delivery.timeout.ms", "100"));
        await Assert.ThrowsAsync<BarnabasException>(async () => await producer.SendAsync(Topic, null, "never"));

        await Task.Run(producer.CloseAsync).WaitAsync(Polling.Limit);
    }

    [Fact]
    public async Task Record_above_max_request_size_is_not_sent()
    {
        await using var producer = Create(("max.request.size", "1000"));

        var error = await Assert.ThrowsAsync<BarnabasException>(async () => await producer.SendAsync(Topic, null, new string('x', 1001)));
        await producer.SendAsync(Topic, null, "small");

        Assert.Equal(ErrorCode.MessageTooLarge, error.Error);
        Assert.Equal(["small"], ReadAll());
    }

    [Theory]
    [InlineData(ErrorCode.InvalidTxnState)]
    [InlineData(ErrorCode.ProducerFenced)]
    [InlineData(ErrorCode.InvalidProducerEpoch)]
    [InlineData(ErrorCode.InvalidProducerIdMapping)]
    [InlineData(ErrorCode.TransactionalIdAuthorizationFailed)]
    public async Task Rejected_commit_is_final_and_can_be_aborted(ErrorCode rejection)
    {
        await using var producer = Create(("transactional.id", "writer"));
        var transaction = await producer.BeginTransactionAsync();
        await producer.SendAsync(Topic, null, "aborted");
        _broker.Faults.Add(ApiKey.EndTxn, new RequestFault { Error = ErrorCode.CoordinatorLoadInProgress });
        _broker.Faults.Add(ApiKey.EndTxn, new RequestFault { Error = rejection });

        var error = await Assert.ThrowsAsync<BarnabasException>(() => transaction.CommitAsync());

        Assert.Equal((rejection, false), (error.Error, transaction.IsInDoubt));
        await transaction.AbortAsync();
        await CommitAsync(producer, "next");
        Assert.Equal(["next"], ReadCommitted());
    }

    [Theory]
    [InlineData(ErrorCode.InvalidProducerIdMapping)]
    [InlineData(ErrorCode.UnknownServerError)]
    public async Task Failed_abort_ends_the_transaction_without_waiting_for_the_next_one(ErrorCode error)
    {
        await using var producer = Create(("transactional.id", "writer"), ("transaction.timeout.ms", "600000"));
        await using (await producer.BeginTransactionAsync())
        {
            await producer.SendAsync(Topic, null, "aborted");
            _broker.Faults.Add(ApiKey.EndTxn, new RequestFault { Error = error });
        }

        Assert.Empty(ReadCommitted()); // waits for the abort marker
    }

    [Fact]
    public async Task Rejection_after_a_lost_response_leaves_the_commit_in_doubt()
    {
        await using var producer = Create(("transactional.id", "writer"));
        var transaction = await producer.BeginTransactionAsync();
        await producer.SendAsync(Topic, null, "committed");
        _broker.Faults.Add(ApiKey.EndTxn, new RequestFault { LosesResponse = true });
        _broker.Faults.Add(ApiKey.EndTxn, new RequestFault { Error = ErrorCode.ProducerFenced });

        var error = await Assert.ThrowsAsync<BarnabasException>(() => transaction.CommitAsync());

        Assert.Equal((true, false), (transaction.IsInDoubt, error.IsRetriable));
        Assert.Equal(["committed"], ReadCommitted());
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Commit_of_a_timed_out_transaction_fails_and_the_producer_continues()
    {
        await using var producer = Create(("transactional.id", "writer"), ("transaction.timeout.ms", "2000"));
        var transaction = await producer.BeginTransactionAsync();
        await producer.SendAsync(Topic, null, "late");
        Assert.Empty(ReadCommitted()); // waits for the coordinator's abort

        var error = await Assert.ThrowsAsync<BarnabasException>(() => transaction.CommitAsync());

        Assert.False(transaction.IsInDoubt);
        Assert.Contains("transaction.timeout.ms", error.Message, StringComparison.Ordinal);
        await transaction.AbortAsync();
        await using var next = await producer.BeginTransactionAsync();
        await next.CommitAsync();
    }

    [Fact]
    public async Task Cancelled_begin_leaves_no_transaction_open()
    {
        await using var producer = Create(("transactional.id", "writer"));
        await CommitAsync(producer, "first");

        var beginning = producer.BeginTransactionAsync(new CancellationToken(canceled: true));
        await beginning
            .ContinueWith(
                begun => begun.IsCompletedSuccessfully ? begun.Result.DisposeAsync().AsTask() : Task.CompletedTask,
                TaskScheduler.Default
            )
            .Unwrap();

        var hasBegun = false;
        await Polling.Until(
            () => hasBegun,
            async () => hasBegun = await Record.ExceptionAsync(() => CommitAsync(producer, "second")) is null
        );
        Assert.Equal(["first", "second"], ReadCommitted());
    }

    public async ValueTask InitializeAsync()
    {
        _broker = await EmbeddedBroker.StartAsync(
            new EmbeddedBrokerOptions
            {
                Config = new Dictionary<string, string> { ["transaction.abort.timed.out.transaction.cleanup.interval.ms"] = "100" },
            }
        );
        BrokersFixture.CreateTopic(_broker.Port, Topic);
    }

    public async ValueTask DisposeAsync() => await _broker.DisposeAsync();

    private static async Task CommitAsync(Producer<string?, string?> producer, string value)
    {
        await using var transaction = await producer.BeginTransactionAsync();
        await producer.SendAsync(Topic, null, value);
        await transaction.CommitAsync();
    }

    private Producer<string?, string?> Create(params (string Key, string Value)[] settings)
    {
        var options = ProducerOptions.FromProperties(settings.Select(setting => KeyValuePair.Create(setting.Key, setting.Value)));
        (options.BootstrapServers, options.RetryBackoffMs, options.ReconnectBackoffMs) = (_broker.BootstrapServers, 1, 1);
        return new Producer<string?, string?>(options);
    }

    private IEnumerable<string?> ReadAll() => TopicReader.ReadAll(_broker.Port, Topic).Select(record => record.Value);

    private IEnumerable<string?> ReadCommitted() => TopicReader.ReadCommitted(_broker.Port, Topic).Select(record => record.Value);
}
