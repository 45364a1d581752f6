using System.Net.Security;
using Barnabas.Base;
using Barnabas.Protocol;

namespace Barnabas.Client.Connections;

/// <summary>
/// Finds out, when a port has not taken the first words, whether it wants others. Blocks, on the thread that connects; closing the transport ends it.
/// </summary>
/// <param name="transport">Makes the connections.</param>
/// <param name="broker">Where.</param>
/// <param name="turn">Which of the host's addresses.</param>
/// <param name="settings">The client's.</param>
internal sealed class PortLook(Transport transport, BrokerAddress broker, int turn, ConnectionSettings settings)
{
    /// <summary>What the client lacks or has too much, and the setting for it; null where the port shows nothing of the kind.</summary>
    public string? Misfit() => settings.Tls is null
        ? WantsTls() ? "the port wants TLS: set security.protocol=SSL, or SASL_SSL with a login (UseTls in .NET)" : null
        : SpeaksPlainly() ? "the port speaks without TLS: set security.protocol=PLAINTEXT, or SASL_PLAINTEXT with a login (UseTls in .NET)" : null;

    private bool WantsTls()
    {
        // Nothing is said over this connection, so that it does not matter whose certificate it is.
        var hasCertificate = false;
        try
        {
            CryptoLibrary.Check("TLS needs");
            transport.Open(broker, turn, host => new SslClientAuthenticationOptions
            {
                TargetHost = host,
                RemoteCertificateValidationCallback = (_, _, _, _) => hasCertificate = true,
            }).Dispose();
        }
        catch (Exception error) when (error is not CheckFailedException)
        {
            // It may want a certificate of the client, too.
        }

        return hasCertificate;
    }

    private bool SpeaksPlainly()
    {
        try
        {
            using var stream = transport.Open(broker, turn, tls: null);
            using var frames = new FrameReader(stream, Handshake.AnswerBytesMax);
            using var handshake = new Handshake(stream, frames, settings with { Sasl = null });
            handshake.Run(isLoginMissed: false);
            return true;
        }
        catch (Exception error) when (error is not CheckFailedException)
        {
            return false;
        }
    }
}
