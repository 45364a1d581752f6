using System.Diagnostics;
using Barnabas.Base;
using Barnabas.Client.Administering;
using Barnabas.Client.Connections;
using Barnabas.Messages;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Client.Scheduling;

/// <summary>
/// Finds the target of a schedule topic in its configuration. Any other topic stores the scheduling headers like ordinary headers, so its
/// consumers would receive a delayed or held record immediately. Stateless.
/// </summary>
internal static class ScheduleTargetLookup
{
    /// <summary>How long, and at which interval, the lookup waits for the brokers to learn of a topic that was just created.</summary>
    private const int MaxMissingMs = 5000,
        RetryMs = 100;

    /// <summary>Returns the target, or null if the client is not authorized to read the topic's configuration.</summary>
    /// <exception cref="BarnabasException">The topic does not exist or is not a schedule topic, or no broker responded.</exception>
    public static async Task<string?> FindAsync(ClientCore client, string topic, long timeoutMs)
    {
        var started = Stopwatch.GetTimestamp();
        while (true)
        {
            var (error, target) = await DescribeAsync(client, RequestTarget.Any, topic, timeoutMs).ConfigureAwait(false);
            if (error == ErrorCode.TopicAuthorizationFailed)
            {
                return null;
            }

            if ((target ?? await FindOnAnyBrokerAsync(client, topic, timeoutMs).ConfigureAwait(false)) is { } found)
            {
                return found;
            }

            if (
                error != ErrorCode.UnknownTopicOrPartition
                || Stopwatch.GetElapsedTime(started).TotalMilliseconds >= Math.Min(timeoutMs, MaxMissingMs)
            )
            {
                throw CreateError(topic, error);
            }

            await Task.Delay(RetryMs).ConfigureAwait(false);
        }
    }

    private static BarnabasException CreateError(string topic, ErrorCode error) =>
        error switch
        {
            ErrorCode.None => new(
                ErrorCode.InvalidTopicException,
                $"{topic} is not a schedule topic, so its consumers would receive this record immediately. The record was not sent. Send "
                    + "it to a topic that 'barnabas schedule create' has created; Apache Kafka has no schedule topics"
            ),
            ErrorCode.UnknownTopicOrPartition => new(
                error,
                $"the schedule topic {topic} does not exist: create it with 'barnabas schedule create {topic} --target TOPIC'"
            ),
            _ => new(error, $"cannot verify that {topic} is a schedule topic: {error.ProtocolName()}"),
        };

    /// <summary>One broker's denial is not conclusive: its metadata can lag, and Kafka brokers in a mixed cluster hide the key.</summary>
    private static async Task<string?> FindOnAnyBrokerAsync(ClientCore client, string topic, long timeoutMs)
    {
        var metadata = await client
            .SendAsync<MetadataResponse>(
                RequestTarget.Any,
                _ => new MetadataRequest { Topics = [] },
                _ => ErrorCode.None,
                timeoutMs,
                CancellationToken.None
            )
            .ConfigureAwait(false);
        Task<(ErrorCode Error, string? Target)>[] requests =
        [
            .. (metadata.Brokers ?? []).Select(broker => DescribeAsync(client, new RequestTarget.Node(broker.NodeId), topic, timeoutMs)),
        ];
        await foreach (var request in Task.WhenEach(requests).ConfigureAwait(false))
        {
            if (request.Exception is null && (await request.ConfigureAwait(false)).Target is { } target)
            {
                return target;
            }
        }

        return null;
    }

    private static async Task<(ErrorCode Error, string? Target)> DescribeAsync(
        ClientCore client,
        RequestTarget broker,
        string topic,
        long timeoutMs
    )
    {
        var request = new DescribeConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = (sbyte)ConfigKind.Topic,
                    ResourceName = topic,
                    ConfigurationKeys = [ScheduleSettings.TargetKey],
                },
            ],
        };
        var response = await client
            .SendAsync<DescribeConfigsResponse>(broker, _ => request, _ => ErrorCode.None, timeoutMs, CancellationToken.None)
            .ConfigureAwait(false);
        var result = AdminCalls.GetSingle(response.Results);
        var target = result.Configs?.Find(config => config.Name == ScheduleSettings.TargetKey)?.Value;
        return (result.ErrorCode, string.IsNullOrEmpty(target) ? null : target);
    }
}
