using Barnabas.Client;
using Microsoft.Extensions.Logging;

namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>Has the records of some topics handled, and decides what becomes of those that fail. Owned by its <see cref="HostedConsumer"/>.</summary>
internal sealed class HandlingLoop
{
    /// <summary>No rest goes on when the consumer has ended.</summary>
    private static readonly TimeSpan WhileStopping = TimeSpan.FromDays(1);

    private readonly string _name;
    private readonly TimeSpan _delay;
    private readonly string? _next;
    private readonly HandlingOptions _options;
    private readonly Func<ConsumeRecord<byte[]?, byte[]?>, CancellationToken, ValueTask> _handle;
    private readonly Detour _detour;
    private readonly ILogger _logger;
    private readonly Consumer<byte[]?, byte[]?> _consumer;
    private readonly CancellationTokenSource _cut = new();
    private readonly WorkGate _gate = new();
    private readonly Task _loop;

    /// <summary>Begins to read.</summary>
    /// <param name="topics">What to read.</param>
    /// <param name="delay">Zero, or how long records stay in a retry topic.</param>
    /// <param name="next">Where records go that have failed too often; null for nowhere.</param>
    /// <param name="options">How to handle them.</param>
    /// <param name="handle">Handles them.</param>
    /// <param name="detour">Sends them to <paramref name="next"/>.</param>
    /// <param name="health">Hears of an end by an error.</param>
    /// <param name="logger">For operators.</param>
    public HandlingLoop(
        string[] topics, TimeSpan delay, string? next, HandlingOptions options,
        Func<ConsumeRecord<byte[]?, byte[]?>, CancellationToken, ValueTask> handle, Detour detour, BarnabasHealthCheck health, ILogger logger)
    {
        (_delay, _next, _options, _handle, _detour, _logger) = (delay, next, options, handle, detour, logger);
        _name = $"{options.Consumer.GroupId} of {string.Join(", ", topics)}";
        _consumer = new Consumer<byte[]?, byte[]?>(options.Consumer);
        _consumer.Subscribe(topics);
        _loop = Task.Run(() => RunAsync(health));
    }

    /// <summary>Ends, once what is under way is done or the time for that is over.</summary>
    public async Task StopAsync(CancellationToken limit)
    {
        var finished = _gate.CloseAsync();
        await finished.WaitAsync(limit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!finished.IsCompleted)
        {
            Log.CutOff(_logger, _name);
            await _cut.CancelAsync().ConfigureAwait(false);
        }

        await _consumer.DisposeAsync().ConfigureAwait(false);
        if (finished.IsCompleted)
        {
            await _loop.ConfigureAwait(false);
        }
    }

    private async Task RunAsync(BarnabasHealthCheck health)
    {
        try
        {
            await _consumer.HandleAsync(HandleAsync, _options.Concurrency, FailedAsync, _cut.Token).ConfigureAwait(false);
        }
        catch (Exception error)
        {
            // Else the time to stop is over, and nothing is wrong.
            if (!_cut.IsCancellationRequested)
            {
                health.Report(_name, error);
                Log.Ended(_logger, _name, error);
            }
        }
    }

    private async ValueTask HandleAsync(ConsumeRecord<byte[]?, byte[]?> record, CancellationToken cancel)
    {
        if (_delay > TimeSpan.Zero && record.Timestamp + _delay - DateTimeOffset.UtcNow is var dueIn && dueIn > TimeSpan.Zero)
        {
            throw new PostponeException(dueIn);
        }

        if (!_gate.TryEnter())
        {
            throw new PostponeException(WhileStopping);
        }

        try
        {
            await _handle(record, cancel).ConfigureAwait(false);
        }
        finally
        {
            _gate.Leave();
        }
    }

    private async ValueTask<TimeSpan?> FailedAsync(ConsumeRecord<byte[]?, byte[]?> record, Exception error, int failures)
    {
        if (!_gate.TryEnter())
        {
            return WhileStopping;
        }

        try
        {
            return await TrySendOnAsync(record, error, failures).ConfigureAwait(false) ? null : Pause(record, error, failures);
        }
        finally
        {
            _gate.Leave();
        }
    }

    /// <summary>False when the record has further attempts here, or cannot be sent now.</summary>
    private async ValueTask<bool> TrySendOnAsync(ConsumeRecord<byte[]?, byte[]?> record, Exception error, int failures)
    {
        // What cannot be read now cannot be read later either. In a retry topic there is one attempt.
        var isHopeless = error is UnreadableException or AbandonedException;
        var isLast = failures >= _options.AttemptsMax || _delay > TimeSpan.Zero || isHopeless;
        if ((isHopeless ? _options.DeadLetterTopic : _next) is not { } next || !isLast)
        {
            return false;
        }

        try
        {
            await _detour.SendAsync(record, next, error, failures, _cut.Token).ConfigureAwait(false);
            Log.SentOn(_logger, record.Partition.ToString(), record.Offset, failures, next, error);
            return true;
        }
        catch (BarnabasException refused)
        {
            Log.NotSentOn(_logger, record.Partition.ToString(), record.Offset, next, refused);
            return false;
        }
    }

    private TimeSpan Pause(ConsumeRecord<byte[]?, byte[]?> record, Exception error, int failures)
    {
        var pauseMs = Math.Min(_options.PauseMsMin * Math.Pow(2, failures - 1), _options.PauseMsMax);
        Log.Rests(_logger, record.Partition.ToString(), record.Offset, failures, (long)pauseMs, error);
        return TimeSpan.FromMilliseconds(pauseMs);
    }
}
