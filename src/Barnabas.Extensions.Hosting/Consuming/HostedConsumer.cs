using Barnabas.Client;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>A consumer that runs with its program: one loop for its topics, and one for each retry topic. Owned by the host.</summary>
internal sealed class HostedConsumer(
    string topics, HandlingOptions options, Func<ConsumeRecord<byte[]?, byte[]?>, CancellationToken, ValueTask> handle, Detour detour,
    BarnabasHealthCheck health, ILogger logger) : IHostedService
{
    private readonly List<HandlingLoop> _loops = [];

    /// <summary>Begins to read, and waits for no broker.</summary>
    /// <exception cref="ArgumentException">The options contradict each other, or name no broker.</exception>
    public Task StartAsync(CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(options.AttemptMsMax, 1);
        string[] names = topics.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        var instance = options.Consumer.GroupInstanceId;
        options.Consumer.CommitsByItself = true;
        Add(names, TimeSpan.Zero, 0);
        for (var i = 0; i < options.RetryTopics.Count; i++)
        {
            var (topic, delay) = options.RetryTopics[i];
            options.Consumer.GroupInstanceId = instance is null ? null : $"{instance}-{topic}";
            Add([topic], delay, i + 1);
        }

        options.Consumer.GroupInstanceId = instance;
        return Task.CompletedTask;
    }

    /// <summary>Lets what is under way get to its end, until the host's time is over, and commits what is done.</summary>
    public async Task StopAsync(CancellationToken cancellationToken)
    {
        await Task.WhenAll(_loops.Select(loop => loop.StopAsync(cancellationToken))).ConfigureAwait(false);
        await detour.DisposeAsync().ConfigureAwait(false);
    }

    private void Add(string[] names, TimeSpan delay, int stage)
    {
        var next = stage < options.RetryTopics.Count ? options.RetryTopics[stage].Topic : options.DeadLetterTopic;
        _loops.Add(new HandlingLoop(names, delay, next, options, new TimedHandler(handle, options).HandleAsync, detour, health, logger));
    }
}
