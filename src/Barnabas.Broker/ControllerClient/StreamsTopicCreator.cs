using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Security;
using Barnabas.Messages;

namespace Barnabas.Broker.ControllerClient;

/// <summary>
/// Creates the repartition and changelog topics of streams groups on behalf of a member. The controller authorizes and throttles the
/// request like the member's own. A topic is requested by one heartbeat at a time, and a failure delays the next attempt. Thread-safe.
/// </summary>
internal sealed class StreamsTopicCreator(ControllerChannel controller, IClock clock)
{
    private const int TimeoutMs = 30_000;

    // The controller rejects a request with more than 10,000 partitions.
    private const int MaxPartitionsPerRequest = 10_000;
    private const int MaxAttempts = 10_000,
        MaxMessageLength = 1_000;

    // The attempts that are in progress or have failed recently, by topic.
    private readonly Dictionary<string, (long UntilUs, string? Failure)> _attempts = [];

    /// <summary>
    /// Starts creating the topics that are neither being created nor failed recently. Returns the recent failures as "topic (message)".
    /// </summary>
    /// <param name="topics">The missing topics.</param>
    /// <param name="caller">The member whose permissions apply.</param>
    /// <param name="retryMs">How long a failure is reported before the topic is requested again.</param>
    public List<string> Create(IReadOnlyList<CreateTopicsRequest.CreatableTopic> topics, Caller caller, long retryMs)
    {
        var request = new CreateTopicsRequest { TimeoutMs = TimeoutMs };
        var failures = new List<string>();
        lock (_attempts)
        {
            var nowUs = clock.MonotonicUs;
            var partitions = 0L;
            foreach (var (name, _) in _attempts.Where(attempt => attempt.Value.UntilUs <= nowUs))
            {
                _attempts.Remove(name);
            }

            foreach (var topic in topics)
            {
                if (_attempts.TryGetValue(topic.Name, out var attempt))
                {
                    failures.AddRange(attempt.Failure is null ? [] : [$"{topic.Name} ({attempt.Failure})"]);
                }
                else if (_attempts.Count < MaxAttempts && (partitions == 0 || partitions + topic.NumPartitions <= MaxPartitionsPerRequest))
                {
                    _attempts[topic.Name] = (long.MaxValue, null);
                    request.Topics.Add(topic);
                    partitions += topic.NumPartitions;
                }
            }
        }

        if (request.Topics.Count > 0)
        {
            var names = request.Topics.ConvertAll(topic => topic.Name);
            controller.Send<CreateTopicsResponse>(
                request,
                CreateTopicsRequest.HighestVersion,
                TimeoutMs,
                (error, response) => Record(names, error, response, retryMs),
                caller
            );
        }

        return failures;
    }

    private void Record(List<string> names, ErrorCode error, CreateTopicsResponse? response, long retryMs)
    {
        lock (_attempts)
        {
            var untilUs = clock.MonotonicUs + (retryMs * 1000);
            names.ForEach(name => _attempts[name] = (untilUs, response is null ? error.ProtocolName() : null));
            foreach (var topic in response?.Topics ?? [])
            {
                if (topic.ErrorCode is ErrorCode.None or ErrorCode.TopicAlreadyExists)
                {
                    _attempts.Remove(topic.Name);
                }
                else
                {
                    var message = topic.ErrorMessage ?? topic.ErrorCode.ProtocolName();
                    _attempts[topic.Name] = (untilUs, message[..Math.Min(message.Length, MaxMessageLength)]);
                }
            }
        }
    }
}
