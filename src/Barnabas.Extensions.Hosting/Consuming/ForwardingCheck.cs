using Microsoft.Extensions.Logging;

namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>
/// Reports the topics that a hosted consumer cannot write, before the first record fails. It runs in the background from the start until
/// every topic is writable or missing. Started and disposed by the hosted consumer; any thread may read the problems.
/// </summary>
internal sealed class ForwardingCheck(ForwardingProducers producers, ForwardingTarget[] targets, HandlingOptions options, ILogger logger)
    : IAsyncDisposable
{
    private const int MinIntervalMs = 100,
        MaxIntervalMs = 5000;

    private readonly CancellationTokenSource _stop = new();
    private Task _loop = Task.CompletedTask;
    private volatile string[] _problems = [];

    /// <summary>A description of each topic that the last probe could not confirm as writable.</summary>
    public string[] Problems => _problems;

    /// <summary>Returns the topics to which a consumer forwards failed records.</summary>
    public static IEnumerable<ForwardingTarget> GetTargets(HandlingOptions options) =>
        options
            .RetryTopics.Select(retry => new ForwardingTarget(retry.Topic))
            .Append(new(options.Backoff?.ScheduleTopic))
            .Append(new(options.DeadLetterTopic, IsDeadLetter: true))
            .Where(target => target.Topic is not null);

    public void Start() => _loop = Task.Run(RunAsync);

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _loop.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task RunAsync()
    {
        var group = options.Consumer.GroupId;
        var logged = new HashSet<(ForwardingTarget, TopicAccess)>();
        while (true)
        {
            var probes = await Task.WhenAll(targets.Select(target => producers.ProbeAsync(target, _stop.Token))).ConfigureAwait(false);
            var problems = new List<string>();
            foreach (var (target, probe) in targets.Zip(probes.Select(best => best[0])).Where(each => each.Second.Problem is not null))
            {
                var topic = target.Topic ?? "its schedule topics";

                // The broker may create a missing topic at its first record, so only the log mentions that topic.
                if (probe.Access != TopicAccess.Missing)
                {
                    problems.Add($"the consumer {group} cannot write to {topic}: {probe.Problem}");
                }

                if (logged.Add((target, probe.Access)))
                {
                    Log.CannotForward(logger, group, topic, probe.Problem!);
                }
            }

            _problems = [.. problems];
            if (problems.Count == 0)
            {
                return;
            }

            await Task.Delay(Math.Clamp(options.MaxRetryDelayMs, MinIntervalMs, MaxIntervalMs), _stop.Token).ConfigureAwait(false);
        }
    }
}
