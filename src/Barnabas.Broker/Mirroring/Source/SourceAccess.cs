using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Security;
using Barnabas.Broker.Features;
using Barnabas.Broker.OAuth;
using Barnabas.Broker.Peers;
using Barnabas.Broker.Security.Sasl;
using Barnabas.Broker.Security.Tls;
using Barnabas.Protocol;
using Barnabas.Protocol.Sasl;

namespace Barnabas.Broker.Mirroring.Source;

/// <summary>
/// The addresses, transport and credentials for a mirror's source. Opened and reloaded on the mirrors' loop; any thread may read it.
/// </summary>
internal sealed class SourceAccess
{
    private SourceSecurity? _security;
    private TlsSource? _tls;
    private volatile string? _tlsError,
        _tokenError;

    private SourceAccess(HostAndPort[] addresses, ITransport transport)
    {
        Addresses = addresses;
        Transport = transport;
    }

    /// <summary>The bootstrap addresses.</summary>
    public HostAndPort[] Addresses { get; }

    public ITransport Transport { get; private set; }

    /// <summary>The SASL settings, or null.</summary>
    public PeerAuthentication? Authentication { get; private set; }

    /// <summary>Why this broker cannot use the settings, or null. It must then not connect.</summary>
    public string? Problem { get; private set; }

    /// <summary>
    /// Reads a mirror's secrets and certificates. Returns <paramref name="previous"/>, with reloaded certificates, if its connections can
    /// stay open. Blocks.
    /// </summary>
    public static SourceAccess Open(MirrorConfig mirror, BrokerContext broker, ITransport transport, SourceAccess? previous)
    {
        var access = new SourceAccess(mirror.Addresses, transport);
        var now = DateTimeOffset.FromUnixTimeMilliseconds(broker.Clock.WallMs);
        var hasSameAddresses = previous?.Addresses.SequenceEqual(access.Addresses) == true;
        try
        {
            access._security = SourceSecurity.Read(mirror, broker.Config);
            if (hasSameAddresses && previous!.Problem is null && previous._security == access._security)
            {
                previous._tls?.Reload(broker.Config, now);
                return previous;
            }

            access.OpenTls(mirror.Name, broker, now);
            access.OpenSasl(broker);
            return access;
        }
        catch (StartupException exception)
        {
            access.Problem = exception.Message;
            return hasSameAddresses && previous!.Problem == access.Problem ? previous : access;
        }
    }

    /// <summary>Returns why a call on a connection got no response. Call it on the connection's loop.</summary>
    public string Explain(PeerConnection connection, PeerFailure failure)
    {
        var tlsError = _tlsError;
        return failure switch
        {
            PeerFailure.NotLoggedIn => $"authentication to {connection.Peer} failed: "
                + (connection.AuthenticationError is { Length: > 0 } error ? error : _tokenError),
            PeerFailure.Unsupported => $"{connection.Peer} is too old; the source must be Barnabas, or Apache Kafka 3.1 or later",
            PeerFailure.Refused => $"{connection.Peer} refused the connection",
            PeerFailure.Unreachable or PeerFailure.Disconnected when tlsError is not null => $"TLS to {connection.Peer} failed: {tlsError}",
            PeerFailure.Disconnected or PeerFailure.Malformed =>
                $"{connection.Peer} closed the connection; if this persists, check the mirror's security.protocol",
            _ => $"no response from {connection.Peer}",
        };
    }

    /// <summary>Discards the last TLS error, because a connection works.</summary>
    public void OnResponse() => _tlsError = null;

    /// <summary>Stops refreshing the token.</summary>
    public void Close() => Authentication?.Token?.Stop();

    private void OpenTls(string mirror, BrokerContext broker, DateTimeOffset now)
    {
        if (_security!.Tls is not { } settings)
        {
            return;
        }

        var tls = _tls = OpenSsl.LoadError is { } problem
            ? throw new StartupException(problem)
            : new TlsSource($"the mirror '{mirror}' on broker {broker.Config.NodeId}", null, _ => settings, broker.Log);
        tls.Open(broker.Live.Broker, now);
        Transport = new TlsTransport(Transport, () => tls.Context, new CaUsageTracker(), (_, _, cause, _) => _tlsError = cause);
    }

    private void OpenSasl(BrokerContext broker)
    {
        if (_security is not { Mechanism: { } name } security)
        {
            return;
        }

        var loop = CryptoLibrary.GetError("SASL authentication needs") is { } problem
            ? throw new StartupException(problem)
            : new Loop("mirror-sasl", broker.Threads.Background, broker.Clock);
        var token = security.Token is not { } config
            ? null
            : new NodeToken(TokenSource.Create(config, broker.Clock), config, loop, new Randomness((ulong)broker.Config.NodeId), error =>
                _tokenError = error
            );
        ISaslMechanism mechanism =
            token is not null ? new BearerMechanism(() => token.Text)
            : ScramHash.Find(name) is { } hash ? new ScramMechanism(hash, security.User, security.Password, SaslManager.CreateNonce)
            : new PlainMechanism(security.User, security.Password);

        // Failures are reported in the mirror's status instead.
        Authentication = new PeerAuthentication(security.User, mechanism, loop, static _ => { }) { Token = token };
    }
}
