using System.Net.Sockets;

namespace Barnabas.Client.Connections;

/// <summary>Checks once whether an address accepts TCP connections, where a client would keep retrying. Stateless.</summary>
internal static class PortProbe
{
    /// <summary>The connection timeout.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(4);

    /// <summary>Returns the address and the reason why connecting failed, or null if the port accepts connections.</summary>
    public static async Task<string?> FindProblemAsync(BrokerAddress address, CancellationToken cancellationToken)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(Timeout);
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(address.Host, address.Port, timeout.Token).ConfigureAwait(false);
            return null;
        }
        catch (SocketException exception)
        {
            var reason = exception.SocketErrorCode switch
            {
                SocketError.ConnectionRefused => "connection refused",
                SocketError.HostNotFound => "unknown host",
                _ => exception.Message,
            };
            return $"{address} ({reason})";
        }
        catch (OperationCanceledException)
        {
            return $"{address} (no response within {Timeout.TotalSeconds} s)";
        }
    }
}
