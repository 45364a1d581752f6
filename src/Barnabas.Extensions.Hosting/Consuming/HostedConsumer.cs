using Barnabas.Client;
using Microsoft.Extensions.Logging;

namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>The application's handler. Immutable.</summary>
/// <param name="Record">The handler of single records. A batch handler has this form too, for retry topics.</param>
/// <param name="Batch">The handler of batches, or null.</param>
internal sealed record Handlers(HandlerSource<RawRecord> Record, HandlerSource<RawRecord[]>? Batch = null);

/// <summary>A consumer that runs with the host: one loop for its topics, and one for each retry topic. Owned by the host.</summary>
internal sealed class HostedConsumer(
    string topics,
    HandlingOptions options,
    Handlers handlers,
    FailedRecordForwarder forwarder,
    RetryTopicClaims claims,
    BarnabasHealthCheck health,
    ILogger logger
) : HostedReader
{
    private const string HangReason = "its handler ignores the cancellation token and does not return";

    private readonly List<HandlingLoop> _loops = [];

    // Each loop has its own workers, so several loops share these slots to stay within the limit.
    private SemaphoreSlim? _slots;

    /// <summary>The loops, which exist once the consumer has started.</summary>
    public IReadOnlyList<HandlingLoop> Loops => _loops;

    private int Concurrency => handlers.Batch is null ? options.Concurrency : 1;

    /// <summary>Splits a comma-separated list of topics.</summary>
    /// <exception cref="ArgumentException">The list is empty.</exception>
    public static string[] SplitTopics(string topics, string? groupId) =>
        topics.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries) is { Length: > 0 } names
            ? names
            : throw new ArgumentException($"The consumer of group {groupId} has no topic. Pass at least one topic name.");

    /// <inheritdoc/>
    public override Task StartAsync(CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(options.AttemptTimeoutMs, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.Concurrency, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.MaxBatchSize, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.MaxBatchWait, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.DrainTimeout!.Value, TimeSpan.Zero);
        var names = SplitTopics(topics, options.Consumer.GroupId);
        var retryTopics = options.GetRetryTopics();
        options.Backoff?.Validate(options, names);
        ValidateForwarding(names, [.. retryTopics.Select(retry => retry.Topic)]);
        _slots = retryTopics.Count > 0 ? new SemaphoreSlim(Concurrency) : null;

        // Only handled records are committed, which also satisfies enable.auto.offset.store=false.
        options.Consumer.EnableAutoCommit = true;
        options.Consumer.ExpectsManualOffsetStore = false;
        NonSeekingListener.AddTo(options.Consumer);
        LoggingListener.AddTo(options.Consumer, logger);
        var instance = options.Consumer.GroupInstanceId;
        var reset = options.Consumer.OffsetReset;
        Add(names, TimeSpan.Zero, 0);

        // A retry topic has only this group's unfinished records, including those that arrived before its first committed offset.
        options.Consumer.OffsetReset = OffsetReset.Earliest;
        for (var i = 0; i < retryTopics.Count; i++)
        {
            var (topic, delay) = retryTopics[i];
            options.Consumer.GroupInstanceId = instance is null ? null : $"{instance}-{topic}";
            Add([topic], delay, i + 1);
        }

        options.Consumer.GroupInstanceId = instance;
        options.Consumer.OffsetReset = reset;
        forwarder.Start();
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    protected override async Task CloseAsync()
    {
        await Task.WhenAll(_loops.Select(loop => loop.CloseAsync(Abort))).ConfigureAwait(false);
        await forwarder.DisposeAsync().ConfigureAwait(false);
    }

    private void ValidateForwarding(string[] names, string[] retryTopics)
    {
        var deadLetterTopic =
            options.DeadLetterTopic is { } topic && forwarder.Producers.HasConsumerAddress ? [topic] : Array.Empty<string>();
        string[] stages = [.. names.Distinct(), .. retryTopics, .. deadLetterTopic];
        if (stages.CountBy(name => name).FirstOrDefault(each => each.Value > 1).Key is { } repeated)
        {
            throw new ArgumentException(
                $"Group {options.Consumer.GroupId} uses {repeated} more than once among its topics, its retry topics and its dead-letter "
                    + "topic, so a failing record could be forwarded endlessly. Use a different topic for each."
            );
        }
    }

    private void Add(string[] names, TimeSpan delay, int stage)
    {
        var next = options.Backoff?.ScheduleTopic
            ?? (stage < options.RetryTopics.Count ? options.RetryTopics[stage].Topic : options.DeadLetterTopic);
        var loop = new HandlingLoop(names, isRetryTopic: stage > 0, options, health, logger);
        _loops.Add(loop);
        var policy = new FailurePolicy(options, isRetryTopic: stage > 0, next, forwarder, loop.Health, logger);
        var preparation = new HandlerPreparation(options, loop.Health, logger, Stopping);
        if (stage == 0 && handlers.Batch is { } handleBatch)
        {
            var source = preparation.Guard(handleBatch, records => records[0]);
            var handler = new TimedHandler<RawRecord[]>(source, options, _slots, records =>
                loop.Health.ReportStuck(records[0], HangReason)
            );
            loop.Start(new BatchProcessor(handler, options, policy).RunAsync, Stopping, Abort);
        }
        else
        {
            var handleRecord = stage == 0 ? handlers.Record : claims.Route(options, handlers, logger);
            var source = preparation.Guard(handleRecord, record => record);
            var handler = new TimedHandler<RawRecord>(source, options, _slots, record => loop.Health.ReportStuck(record, HangReason));
            loop.Start(new RecordProcessor(handler, delay, Concurrency, options.DrainTimeout!.Value, policy).RunAsync, Stopping, Abort);
        }
    }
}
