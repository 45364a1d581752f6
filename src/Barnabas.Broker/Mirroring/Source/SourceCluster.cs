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
/// Sends a mirror's requests, other than fetches, to its source cluster. A caller receives the response, or null and the reason. Owned by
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

    /// <summary>Sends a request to one broker. Completes on <paramref name="replyTo"/>.</summary>
    /// <remarks>If the request is optional and the broker does not support it, there is neither a response nor a reason.</remarks>
    public Procedure<(TResponse? Response, string? Error)> SendAsync<TResponse>(
        HostAndPort address,
        IMessage request,
        Loop replyTo,
        short minVersion = 0,
        short maxVersion = short.MaxValue,
        bool isOptional = false
    )
        where TResponse : class, IMessage<TResponse> => Procedure.FromCallback<(TResponse?, string?)>(replyTo, reply => loop.Post(
                new ActionTask(() =>
                {
                    if (_isClosed || access.Problem is not null)
                    {
                        reply((null, access.Problem ?? "the connection settings have changed"));
                        return;
                    }

                    var connection = Pool.GetConnection(address);
                    var call = new PeerCall<TResponse>(request, (response, failure) =>
                    {
                        var isExpected = response is not null || (isOptional && failure == PeerFailure.Unsupported);
                        reply((response, isExpected ? null : access.Explain(connection, failure)));
                    }) { MinVersion = minVersion, MaxVersion = maxVersion };
                    connection.Send(call, TimeoutMs);
                })
            ));

    /// <summary>
    /// Requests the metadata of some topics, or of all if <paramref name="topics"/> is null. Tries each known broker and then each
    /// bootstrap address. Completes on <paramref name="replyTo"/>, and also returns the address that responded.
    /// </summary>
    public Procedure<(MetadataResponse? Metadata, HostAndPort? Address, string? Error)> GetMetadataAsync(
        IEnumerable<string>? topics,
        SourceRotation rotation,
        Loop replyTo
    )
    {
        var request = new MetadataRequest
        {
            Topics = topics?.Select(topic => new MetadataRequest.MetadataRequestTopic { Name = topic }).ToList(),
            AllowAutoTopicCreation = false,
        };
        return Procedure.RunOn(loop, replyTo, () => RequestMetadataAsync(request, rotation));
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

    private async Procedure<(MetadataResponse?, HostAndPort?, string?)> RequestMetadataAsync(
        MetadataRequest request,
        SourceRotation rotation
    )
    {
        var first = _brokers.Length == 0 ? 0 : rotation.Next++ % _brokers.Length;
        string? firstError = null;
        foreach (var address in _brokers[first..].Union(_brokers).Union(access.Addresses))
        {
            var (response, error) = await SendAsync<MetadataResponse>(address, request, loop, FirstMetadataVersionWithTopicIds);
            if (response is { ErrorCode: ErrorCode.None, Brokers.Count: > 0, ClusterId.Length: > 0 })
            {
                access.OnResponse();
                _brokers =
                [
                    .. response
                        .Brokers.OrderBy(broker => broker.NodeId)
                        .Select(broker => ToAddress(broker.Host, broker.Port))
                        .OfType<HostAndPort>(),
                ];
                return (response, address, null);
            }

            firstError ??= error ?? $"{address} has no metadata yet";
        }

        return (null, null, firstError ?? "bootstrap.servers has no valid address");
    }
}
