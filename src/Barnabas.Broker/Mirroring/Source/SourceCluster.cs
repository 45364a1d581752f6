using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Peers;
using Barnabas.Messages;

namespace Barnabas.Broker.Mirroring.Source;

/// <summary>The addresses that a caller has used, so that its next request goes to another broker. Owned by the source's loop.</summary>
internal sealed class SourceRotation
{
    public int Next { get; set; }
}

/// <summary>
/// Sends a mirror's requests, other than fetches, to its source cluster. A callback receives the response, or null and the reason. Owned by
/// the source's loop; any thread may send.
/// </summary>
/// <param name="access">The addresses and credentials.</param>
/// <param name="loop">The loop that owns all connections to the source.</param>
/// <param name="clientId">The client ID.</param>
/// <param name="nodeId">This broker's ID, which seeds the backoff jitter.</param>
internal sealed class SourceCluster(SourceAccess access, Loop loop, string clientId, int nodeId)
{
    private const long TimeoutMs = 10_000;
    private const short FirstMetadataVersionWithTopicIds = 10;

    private HostAndPort[] _brokers = [];
    private bool _isClosed;

    public SourceAccess Access => access;

    /// <summary>The state that the connections share.</summary>
    public PeerConnectionPool Pool { get; } =
        new(access.Transport, loop, new Randomness((ulong)nodeId), clientId) { Authentication = access.Authentication };

    /// <summary>Returns whether an address identifies a broker. Any other bootstrap address may be a second name of any broker.</summary>
    public static bool IsAdvertised(MetadataResponse metadata, HostAndPort address) =>
        metadata.Brokers.Exists(broker => ToAddress(broker.Host, broker.Port) == address);

    /// <summary>Returns a broker's address, or null if the response does not list it.</summary>
    public static HostAndPort? FindAddress(MetadataResponse metadata, int brokerId) =>
        metadata.Brokers.Find(broker => broker.NodeId == brokerId) is { } found ? ToAddress(found.Host, found.Port) : null;

    /// <summary>Returns an address from a response, or null if it is invalid.</summary>
    public static HostAndPort? ToAddress(string host, int port) =>
        host.Length > 0 && port is > 0 and <= ushort.MaxValue ? new HostAndPort(host, port) : null;

    /// <summary>Sends a request to one broker. <paramref name="done"/> runs on <paramref name="replyTo"/>.</summary>
    /// <remarks>If the request is optional and the broker does not support it, there is neither a response nor a reason.</remarks>
    public void Send<TResponse>(
        HostAndPort address,
        IMessage request,
        Loop replyTo,
        Action<TResponse?, string?> done,
        short minVersion = 0,
        short maxVersion = short.MaxValue,
        bool isOptional = false
    )
        where TResponse : class, IMessage<TResponse> =>
        loop.Post(
            new ActionTask(() =>
            {
                void Reply(TResponse? response, string? error) => replyTo.Post(new ActionTask(() => done(response, error)));
                if (_isClosed || access.Problem is not null)
                {
                    Reply(null, access.Problem ?? "the connection settings have changed");
                    return;
                }

                var connection = Pool.GetConnection(address);
                var call = new PeerCall<TResponse>(request, (response, failure) =>
                    Reply(
                        response,
                        response is not null || (isOptional && failure == PeerFailure.Unsupported)
                            ? null
                            : access.Explain(connection, failure)
                    )
                )
                {
                    MinVersion = minVersion,
                    MaxVersion = maxVersion,
                };
                connection.Send(call, TimeoutMs);
            })
        );

    /// <summary>
    /// Requests the metadata of some topics, or of all if <paramref name="topics"/> is null. Tries each known broker and then each
    /// bootstrap address. <paramref name="done"/> runs on <paramref name="replyTo"/>, and also receives the address that responded.
    /// </summary>
    public void GetMetadata(
        IEnumerable<string>? topics,
        SourceRotation rotation,
        Loop replyTo,
        Action<MetadataResponse?, HostAndPort?, string?> done
    )
    {
        var request = new MetadataRequest
        {
            Topics = topics?.Select(topic => new MetadataRequest.MetadataRequestTopic { Name = topic }).ToList(),
            AllowAutoTopicCreation = false,
        };
        loop.Post(
            new ActionTask(() =>
            {
                var first = _brokers.Length == 0 ? 0 : rotation.Next++ % _brokers.Length;
                Attempt(new Queue<HostAndPort>(_brokers[first..].Union(_brokers).Union(access.Addresses)), null);
            })
        );

        void Attempt(Queue<HostAndPort> addresses, string? firstError)
        {
            if (!addresses.TryDequeue(out var address))
            {
                replyTo.Post(new ActionTask(() => done(null, null, firstError ?? "bootstrap.servers has no valid address")));
                return;
            }

            Send<MetadataResponse>(
                address,
                request,
                loop,
                (response, error) =>
                {
                    if (response is not { ErrorCode: ErrorCode.None, Brokers.Count: > 0, ClusterId.Length: > 0 })
                    {
                        Attempt(addresses, firstError ?? error ?? $"{address} has no metadata yet");
                        return;
                    }

                    access.OnResponse();
                    _brokers =
                    [
                        .. response
                            .Brokers.OrderBy(broker => broker.NodeId)
                            .Select(broker => ToAddress(broker.Host, broker.Port))
                            .OfType<HostAndPort>(),
                    ];
                    replyTo.Post(new ActionTask(() => done(response, address, null)));
                },
                FirstMetadataVersionWithTopicIds
            );
        }
    }

    /// <summary>Makes the next request start with the bootstrap addresses, because the known brokers belong to another cluster.</summary>
    public void ForgetBrokers() => loop.Post(new ActionTask(() => _brokers = []));

    /// <summary>Closes the connections, and fails all pending and later requests.</summary>
    public void Close() =>
        loop.Post(
            new ActionTask(() =>
            {
                _isClosed = true;
                Pool.Close();
            })
        );
}
