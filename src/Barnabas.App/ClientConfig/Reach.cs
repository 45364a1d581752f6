using System.Net.Sockets;
using Barnabas.Broker.Config;

namespace Barnabas.App.ClientConfig;

/// <summary>
/// Checks that a bootstrap server accepts TCP connections. The client would keep retrying, but a command should fail fast. Stateless.
/// </summary>
internal static class Reach
{
    /// <summary>The connection timeout.</summary>
    public static readonly TimeSpan TimeMax = TimeSpan.FromSeconds(4);

    /// <summary>Completes when one of the brokers accepts a connection.</summary>
    /// <exception cref="IOException">No broker accepts a connection.</exception>
    public static async Task CheckAsync(string brokers, CancellationToken cancel)
    {
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        patience.CancelAfter(TimeMax);
        var attempts = brokers.Split(',').Select(broker => ProblemOfAsync(broker.Trim(), patience.Token)).ToList();
        var problems = new List<string>();
        while (attempts.Count > 0)
        {
            var attempt = await Task.WhenAny(attempts).ConfigureAwait(false);
            attempts.Remove(attempt);
            if (await attempt.ConfigureAwait(false) is not { } problem)
            {
                await patience.CancelAsync().ConfigureAwait(false);
                return;
            }

            problems.Add(problem);
        }

        cancel.ThrowIfCancellationRequested();
        throw new IOException($"cannot connect to {string.Join(" or ", problems)}; start a broker with 'barnabas start', or select another with --brokers");
    }

    /// <summary>Returns the address and the reason why connecting failed, or null if the port accepts connections.</summary>
    public static async Task<string?> ProblemOfAsync(string broker, CancellationToken patience)
    {
        // The client accepts more address forms, and reports invalid ones.
        if (!HostAndPort.TryParse(broker, out var at) || at.Host.Length == 0 || at.Port == 0)
        {
            return null;
        }

        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(at.Host, at.Port, patience).ConfigureAwait(false);
            return null;
        }
        catch (SocketException fault)
        {
            return $"{at} ({fault.SocketErrorCode switch { SocketError.ConnectionRefused => "connection refused", SocketError.HostNotFound => "unknown host", _ => fault.Message }})";
        }
        catch (OperationCanceledException)
        {
            return $"{at} (no response within {TimeMax.TotalSeconds} s)";
        }
    }
}
