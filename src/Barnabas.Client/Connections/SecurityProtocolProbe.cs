using System.Net.Security;
using Barnabas.Base;
using Barnabas.Protocol;

namespace Barnabas.Client.Connections;

/// <summary>
/// Probes a port after a failed handshake, to detect a mismatch between TLS and plaintext. It blocks until it finishes or the transport is
/// disposed. Owned by the connecting thread.
/// </summary>
internal sealed class SecurityProtocolProbe(BrokerSocket transport, BrokerAddress broker, int addressIndex, ConnectionSettings settings)
{
    /// <summary>Describes the mismatch and the setting that fixes it, or returns null if none is found.</summary>
    public string? FindMismatch()
    {
        if (settings.Tls is null)
        {
            return AcceptsTls() ? "the listener requires TLS: set security.protocol=SSL or SASL_SSL (Security.UseTls in .NET)" : null;
        }

        return AcceptsPlaintext()
            ? "the listener does not use TLS: set security.protocol=PLAINTEXT or SASL_PLAINTEXT (Security.UseTls in .NET)"
            : null;
    }

    private bool AcceptsTls()
    {
        // No data is sent over this connection, so any certificate is acceptable.
        var hasCertificate = false;
        try
        {
            CryptoLibrary.Check("TLS needs");
            transport
                .Open(broker, addressIndex, host => new SslClientAuthenticationOptions
                {
                    TargetHost = host,
                    RemoteCertificateValidationCallback = (_, _, _, _) => hasCertificate = true,
                })
                .Dispose();
        }
        catch (Exception error) when (error is not CheckFailedException)
        {
            // The handshake can still fail, for example if the broker requires a client certificate.
        }

        return hasCertificate;
    }

    private bool AcceptsPlaintext()
    {
        try
        {
            using var stream = transport.Open(broker, addressIndex, tls: null);
            using var frames = new FrameReader(stream, Handshake.MaxResponseBytes);
            using var handshake = new Handshake(stream, frames, settings with { Sasl = null });
            handshake.Run(probeSasl: false);
            return true;
        }
        catch (Exception error) when (error is not CheckFailedException)
        {
            return false;
        }
    }
}
