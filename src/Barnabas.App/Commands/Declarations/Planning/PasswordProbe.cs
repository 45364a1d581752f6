using System.Net.Sockets;
using System.Security.Authentication;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Connections;
using Barnabas.Protocol;
using Barnabas.Protocol.Sasl;

namespace Barnabas.App.Commands.Declarations.Planning;

/// <summary>Compares a password with a SCRAM credential by authenticating, because no API returns credentials. Stateless.</summary>
internal static class PasswordProbe
{
    /// <summary>Returns whether the password is current, or null if the listener lacks the mechanism or does not respond.</summary>
    public static async Task<bool?> MatchesAsync(
        Admin admin,
        string user,
        ScramHash hash,
        string password,
        CancellationToken cancellationToken
    )
    {
        CryptoLibrary.Check($"{hash.Name} needs");
        foreach (var address in admin.Core.Settings.Sasl is null ? [] : admin.Core.Settings.Bootstrap)
        {
            // The exchange, which needs a nonce, begins only if the listener offers the mechanism.
            var isOffered = false;
            var mechanism = new ScramMechanism(hash, user, password, () =>
            {
                isOffered = true;
                return ClientSecurity.CreateNonce();
            });
            var settings = admin.Core.Settings with { Sasl = mechanism };
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            timeout.CancelAfter(settings.ConnectTimeoutMs);
            try
            {
                return await DirectConnection.RunAsync(address, settings, _ => true, timeout.Token).ConfigureAwait(false);
            }
            catch (AuthenticationException)
            {
                return isOffered ? false : null;
            }
            catch (Exception exception)
                when (exception is SocketException or IOException or MalformedException or OperationCanceledException)
            {
                cancellationToken.ThrowIfCancellationRequested();
            }
        }

        return null;
    }
}
