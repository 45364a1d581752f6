using System.Net.Sockets;
using Barnabas.Broker.Config;

namespace Barnabas.App.ClientConfig;

/// <summary>
/// Whether anybody listens where a command was told that brokers are. A client goes on trying, as a program that runs for long should; who waits at a
/// terminal wants to know. Stateless.
/// </summary>
internal static class Reach
{
    /// <summary>How long it is worth waiting.</summary>
    public static readonly TimeSpan TimeMax = TimeSpan.FromSeconds(4);

    /// <summary>Returns when one of the brokers accepts a connection.</summary>
    /// <exception cref="IOException">None does.</exception>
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
        throw new IOException($"no broker answers at {string.Join(", nor at ", problems)}; 'barnabas start' starts one, and --brokers names another");
    }

    /// <summary>An address with what keeps a client from it; null when a broker, or anybody else, listens there.</summary>
    public static async Task<string?> ProblemOfAsync(string broker, CancellationToken patience)
    {
        // What is no address is told by the client, which reads more forms of it.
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
            return $"{at} (no answer in {TimeMax.TotalSeconds} s)";
        }
    }
}
