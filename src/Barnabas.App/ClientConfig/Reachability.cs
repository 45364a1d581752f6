using Barnabas.Broker.Config;
using Barnabas.Client.Connections;

namespace Barnabas.App.ClientConfig;

/// <summary>
/// Checks that a bootstrap server accepts TCP connections. The client would keep retrying, but a command should fail fast. Stateless.
/// </summary>
internal static class Reachability
{
    /// <summary>Completes when one of the brokers accepts a connection.</summary>
    /// <param name="brokers">The addresses, separated by commas.</param>
    /// <param name="setting">The option or key that selects the brokers, for the error message.</param>
    /// <param name="cancellationToken">Cancels the check.</param>
    /// <exception cref="IOException">No broker accepts a connection.</exception>
    public static async Task CheckAsync(string brokers, string setting, CancellationToken cancellationToken)
    {
        using var remaining = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var attempts = brokers.Split(',').Select(broker => FindProblemAsync(broker.Trim(), remaining.Token)).ToList();
        var problems = new List<string>();
        while (attempts.Count > 0)
        {
            var attempt = await Task.WhenAny(attempts).ConfigureAwait(false);
            attempts.Remove(attempt);
            if (await attempt.ConfigureAwait(false) is not { } problem)
            {
                await remaining.CancelAsync().ConfigureAwait(false);
                return;
            }

            problems.Add(problem);
        }

        cancellationToken.ThrowIfCancellationRequested();
        throw new IOException(
            $"cannot connect to {string.Join(" or ", problems)}; start a broker with 'barnabas start', or select another with {setting}"
        );
    }

    // The client accepts more address forms than this check, so validating the address is left to the client.
    private static Task<string?> FindProblemAsync(string broker, CancellationToken cancellationToken) =>
        HostAndPort.TryParse(broker, out var address) && address.Host.Length > 0 && address.Port > 0
            ? PortProbe.FindProblemAsync(new BrokerAddress(address.Host, address.Port), cancellationToken)
            : Task.FromResult<string?>(null);
}
