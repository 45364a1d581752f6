using System.Net.Sockets;
using Barnabas.Broker.Config;

namespace Barnabas.App.ClientConfig;

/// <summary>
/// Checks that a bootstrap server accepts TCP connections. The client would keep retrying, but a command should fail fast. Stateless.
/// </summary>
internal static class Reachability
{
    /// <summary>The connection timeout.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(4);

    /// <summary>Completes when one of the brokers accepts a connection.</summary>
    /// <param name="brokers">The addresses, separated by commas.</param>
    /// <param name="setting">The option or key that selects the brokers, for the error message.</param>
    /// <param name="cancellationToken">Cancels the check.</param>
    /// <exception cref="IOException">No broker accepts a connection.</exception>
    public static async Task CheckAsync(string brokers, string setting, CancellationToken cancellationToken)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(Timeout);
        var attempts = brokers.Split(',').Select(broker => FindProblemAsync(broker.Trim(), timeout.Token)).ToList();
        var problems = new List<string>();
        while (attempts.Count > 0)
        {
            var attempt = await Task.WhenAny(attempts).ConfigureAwait(false);
            attempts.Remove(attempt);
            if (await attempt.ConfigureAwait(false) is not { } problem)
            {
                await timeout.CancelAsync().ConfigureAwait(false);
                return;
            }

            problems.Add(problem);
        }

        cancellationToken.ThrowIfCancellationRequested();
        throw new IOException(
            $"cannot connect to {string.Join(" or ", problems)}; start a broker with 'barnabas start', or select another with {setting}");
    }

    /// <summary>Returns the address and the reason why connecting failed, or null if the port accepts connections.</summary>
    public static async Task<string?> FindProblemAsync(string broker, CancellationToken timeout)
    {
        // The client accepts more address forms than this check, so validating the address is left to the client.
        if (!HostAndPort.TryParse(broker, out var address) || address.Host.Length == 0 || address.Port == 0)
        {
            return null;
        }

        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(address.Host, address.Port, timeout).ConfigureAwait(false);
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
