using System.Net.Sockets;
using System.Security.Authentication;
using Barnabas.Base;
using Barnabas.Messages;

namespace Barnabas.Client.Connections;

/// <summary>
/// A short-lived, blocking connection to exactly one listener, which may be a controller listener. It neither discovers other brokers nor
/// retries, so a failure describes that listener. Owned by the thread that <see cref="RunAsync"/> starts.
/// </summary>
internal sealed class DirectConnection
{
    private const int MaxResponseBytes = 64 << 20;

    private readonly Handshake _handshake;

    private DirectConnection(Handshake handshake, BrokerApiVersions apiVersions) => (_handshake, ApiVersions) = (handshake, apiVersions);

    /// <summary>The APIs that the listener serves.</summary>
    public BrokerApiVersions ApiVersions { get; }

    /// <summary>Connects, authenticates, runs <paramref name="exchange"/> on a dedicated thread, and closes the connection.</summary>
    /// <exception cref="SocketException">The connection was refused or reset.</exception>
    /// <exception cref="EndOfStreamException">The listener closed the connection instead of responding.</exception>
    /// <exception cref="MalformedException">The listener does not speak the Kafka protocol.</exception>
    /// <exception cref="AuthenticationException">The TLS handshake or SASL authentication failed.</exception>
    public static async Task<T> RunAsync<T>(
        BrokerAddress address,
        ConnectionSettings settings,
        Func<DirectConnection, T> exchange,
        CancellationToken cancellationToken
    )
    {
        // Disposing the socket unblocks the thread after a cancellation.
        using var transport = new BrokerSocket();
        try
        {
            var running = Task.Factory.StartNew(
                () => Run(transport, address, settings, exchange),
                cancellationToken,
                TaskCreationOptions.LongRunning,
                TaskScheduler.Default
            );
            return await running.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException error) when (transport.Stage == TransportStage.TlsHandshake)
        {
            throw new AuthenticationException(
                "the broker accepted the connection, but the TLS handshake did not finish in time; check its load",
                error
            );
        }
        catch (IOException error) when (error.InnerException is SocketException reset)
        {
            throw reset;
        }
        catch (SocketException error)
        {
            // Drop the runtime's message, which includes the resolved address, because callers already name the node.
            throw new SocketException((int)error.SocketErrorCode);
        }
    }

    /// <summary>Sends one request and blocks until its response arrives.</summary>
    public TResponse Send<TResponse>(IMessage request, short version)
        where TResponse : IMessage<TResponse> => _handshake.Send<TResponse>(request, version);

    private static T Run<T>(BrokerSocket transport, BrokerAddress address, ConnectionSettings settings, Func<DirectConnection, T> exchange)
    {
        using var stream = transport.Open(address, 0, settings.Tls);
        using var frames = new FrameReader(stream, Handshake.MaxResponseBytes);
        using var handshake = new Handshake(stream, frames, settings);
        var apiVersions = handshake.Run(false);
        frames.SetMaxFrameBytes(MaxResponseBytes);
        return exchange(new DirectConnection(handshake, apiVersions));
    }
}
