using System.Net.Sockets;
using Amazon.Runtime;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;

namespace Barnabas.App.ObjectStorage;

/// <summary>
/// Creates the SDK's HTTP clients, which fail on a redirect. The SDK would follow it, and send records to another host. Immutable.
/// </summary>
internal sealed class S3HttpClients : HttpClientFactory
{
    // The addresses of a store change, and only a new connection looks them up.
    private static readonly TimeSpan ConnectionLifetime = TimeSpan.FromMinutes(2);

    /// <inheritdoc/>
    public override HttpClient CreateHttpClient(IClientConfig clientConfig) =>
        new(
            new RedirectGuard
            {
                InnerHandler = new SocketsHttpHandler
                {
                    AllowAutoRedirect = false,
                    PooledConnectionLifetime = ConnectionLifetime,
                    ConnectCallback = OperatingSystem.IsLinux() ? ConnectAsync : null,
                },
            }
        )
        {
            Timeout = Timeout.InfiniteTimeSpan,
        };

    // Megabytes in the socket's send buffer would hide the progress of an upload on a slow link.
    private static async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        const int TcpNotSentLowWatermark = 25,
            MaxUnsentBytes = 128 << 10;
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            socket.SetRawSocketOption((int)SocketOptionLevel.Tcp, TcpNotSentLowWatermark, BitConverter.GetBytes(MaxUnsentBytes));
        }
        catch (SocketException)
        {
            // Some sandboxes lack the option.
        }

        try
        {
            await socket.ConnectAsync(context.DnsEndPoint, cancellationToken).ConfigureAwait(false);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private sealed class RedirectGuard : DelegatingHandler
    {
        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            var response = await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
            if ((int)response.StatusCode is < 300 or >= 400)
            {
                return response;
            }

            response.Dispose();
            throw new TieredStorageException(
                $"the server redirects the request; check {BucketSettings.RegionKey} and {BucketSettings.EndpointKey}"
            );
        }
    }
}
