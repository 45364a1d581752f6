using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Connections;
using Barnabas.Client.Producing;
using Barnabas.Client.Serialization;
using Barnabas.Messages;
using RawProducer = Barnabas.Client.Producer<byte[]?, byte[]?>;

namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>What a route's principal can do with a topic, from the best to the worst.</summary>
internal enum TopicAccess
{
    Writable,

    /// <summary>The topic does not exist, but the first record may create it.</summary>
    Missing,
    Denied,

    /// <summary>No broker responded, or authentication failed.</summary>
    Unknown,
}

/// <summary>The result of probing a topic. Immutable.</summary>
/// <param name="Route">The probed route.</param>
/// <param name="Access">The result.</param>
/// <param name="Problem">Why the topic may not be writable and what to do, or null.</param>
/// <param name="ClusterId">The ID of the cluster that responded, or null.</param>
internal sealed record TopicProbe(ForwardingRoute Route, TopicAccess Access, string? Problem, string? ClusterId = null);

/// <summary>An address with credentials, and its producer, which is created on first use. Safe on any thread.</summary>
internal sealed class ForwardingRoute(ConnectionSettings connection, ForwardingSettings settings) : IAsyncDisposable
{
    private const int ProbeTimeoutMs = 5000;

    private readonly Lazy<RawProducer> _producer = new(() =>
        new(new ProducerCore(connection, settings.Producer), Serdes.For<byte[]?>(), Serdes.For<byte[]?>())
    );

    public RawProducer Producer => _producer.Value;

    /// <inheritdoc cref="ForwardingSettings.HasConsumerAddress"/>
    public bool HasConsumerAddress { get; } = settings.HasConsumerAddress(connection);

    /// <summary>
    /// Requests the metadata of a topic, or of none, without creating it. That needs no permission beyond Write, which implies Describe.
    /// </summary>
    public async Task<TopicProbe> ProbeAsync(string? topic, CancellationToken cancellationToken)
    {
        try
        {
            var response = await Producer
                .Client.SendAsync<MetadataResponse>(
                    RequestTarget.Any,
                    version => new MetadataRequest
                    {
                        Topics = topic is null ? [] : [new() { Name = topic }],
                        AllowAutoTopicCreation = version < 4,
                        IncludeTopicAuthorizedOperations = version >= 8,
                    },
                    response => response.ErrorCode,
                    Math.Min(ProbeTimeoutMs, connection.RequestTimeoutMs),
                    cancellationToken
                )
                .ConfigureAwait(false);
            var (access, problem) = response.Topics is [var found, ..] ? Classify(found) : (TopicAccess.Writable, null);
            return new(this, access, problem, response.ClusterId);
        }
        catch (BarnabasException error)
        {
            return new(this, TopicAccess.Unknown, error.Message);
        }
    }

    public ValueTask DisposeAsync() => _producer.IsValueCreated ? _producer.Value.DisposeAsync() : default;

    /// <summary>A broker that does not report the operations returns a negative value.</summary>
    private static bool IsWriteDenied(int operations) => operations > 0 && (operations & (1 << (int)AclOperation.Write)) == 0;

    private (TopicAccess, string?) Classify(MetadataResponse.MetadataResponseTopic topic)
    {
        var servers = string.Join(',', connection.Bootstrap);
        return topic.ErrorCode switch
        {
            ErrorCode.UnknownTopicOrPartition => (TopicAccess.Missing, $"the topic does not exist at {servers}. Create it"),
            ErrorCode.InvalidTopicException => (TopicAccess.Denied, "the name is not a valid topic name. Correct it"),
            _ when topic.ErrorCode == ErrorCode.TopicAuthorizationFailed || IsWriteDenied(topic.TopicAuthorizedOperations) => (
                TopicAccess.Denied,
                $"the principal lacks the Write permission for the topic at {servers}. Add an ACL"
            ),
            _ => (TopicAccess.Writable, null),
        };
    }
}
