using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Config.Security;
using Barnabas.Broker.Logging;
using Barnabas.Broker.OAuth;
using Barnabas.Broker.Peers;
using Barnabas.Broker.Platform.Sockets;
using Barnabas.Cluster.Metadata;
using Barnabas.Protocol;
using Barnabas.Protocol.Sasl;

namespace Barnabas.Broker.Security.Sasl;

/// <summary>
/// A node's SASL settings: the mechanisms of its listeners, which can change dynamically, and its own credentials for other nodes. Any
/// thread may read them; they are written during startup, and afterwards only by the metadata loop.
/// </summary>
internal sealed class SaslManager
{
    private const int NonceBytes = 24;
    private const string Source = "login",
        ControllerKey = "sasl.mechanism.controller.protocol";

    private readonly IClock _clock;
    private readonly OperatorLog _log;
    private readonly AuthenticationFailedHandler _failed;
    private readonly ScramUsers _users;
    private readonly Loop _background;
    private readonly ConcurrentDictionary<(WebDocumentRequest Request, long RefreshMs, long RetryMs), SigningKeys> _issuers = [];
    private readonly Dictionary<NodeTokenConfig, NodeToken> _tokens = [];
    private Dictionary<string, SaslListenerOptions> _listeners = [];

    private SaslManager(
        BrokerConfig config,
        PeerListener brokers,
        PeerListener controllers,
        Loop background,
        IClock clock,
        OperatorLog log,
        AuthenticationFailedHandler failed
    )
    {
        _clock = clock;
        _log = log;
        _failed = failed;
        _background = background;
        _users = new ScramUsers(() => Metadata?.Image.Security ?? SecurityImage.Empty, () => ClusterId, config.Tokens?.Keys, background);
        _listeners = Read(config);
        ToBrokers = config.Attempt(() => CreateCredentials(brokers, "sasl.mechanism.inter.broker.protocol"));
        ToControllers = config.Attempt(() => CreateCredentials(controllers, ControllerKey));
        if (config is { HasController: true, HasPeers: true } && ToControllers?.Mechanism is ScramMechanism scram)
        {
            throw new StartupException(
                $"{config.GetOrigin(ControllerKey)}: {ControllerKey} is {scram.Name}, "
                    + $"which controllers cannot use to authenticate to each other: its credentials "
                    + "are stored in the metadata log, which needs a quorum first; use PLAIN with SASL_SSL, or SSL with client certificates"
            );
        }

        // A single node has no peers to authenticate to, and needs no credentials until others join.
        PeerAuthentication? CreateCredentials(PeerListener peers, string key)
        {
            if (!peers.UsesSasl || (config is { HasController: true, HasPeers: false } && config.Find(key) is null))
            {
                return null;
            }

            if (string.Equals(config.Text(key), SaslConfigReader.Bearer, StringComparison.OrdinalIgnoreCase))
            {
                var token = GetToken(NodeTokenConfigReader.Read(config, peers.Name), background);
                return new PeerAuthentication(null, new BearerMechanism(() => token.Text), background, Warn) { Token = token };
            }

            return SaslConfigReader.ReadNodeCredentials(config, peers, key, CreateNonce) is { } credentials
                ? new PeerAuthentication(credentials.User, credentials.Mechanism, background, Warn)
                : null;
        }
    }

    /// <summary>This node's credentials for other brokers; null if they need no SASL.</summary>
    public PeerAuthentication? ToBrokers { get; }

    /// <summary>This node's credentials for controllers; null if they need no SASL.</summary>
    public PeerAuthentication? ToControllers { get; }

    /// <summary>The source of SCRAM credentials and delegation tokens. Until it is set, there are none.</summary>
    public MetadataPublisher? Metadata { get; set; }

    /// <summary>
    /// The cluster ID, which seeds the SCRAM decoys so that all nodes respond identically for unknown users. It is random until the real ID
    /// is known.
    /// </summary>
    public string ClusterId { get; set; } = CreateNonce();

    /// <summary>Reads the SASL settings. Returns null if the node does not use SASL.</summary>
    /// <param name="config">The node's configuration.</param>
    /// <param name="background">Runs slow work, such as hashing and fetching keys.</param>
    /// <param name="clock">The node's clock.</param>
    /// <param name="log">The operator log.</param>
    /// <param name="failed">Called when a client fails to authenticate.</param>
    /// <exception cref="StartupException">A setting is missing or invalid.</exception>
    public static SaslManager? Open(
        BrokerConfig config,
        ILoopHost background,
        IClock clock,
        OperatorLog log,
        AuthenticationFailedHandler failed
    )
    {
        var brokers = ListenerReader.GetInterBrokerListener(config);
        var controllers = ListenerReader.GetControllerListener(config);
        if (!brokers.UsesSasl && !controllers.UsesSasl && !config.Listeners.Any(listener => listener.UsesSasl))
        {
            return null;
        }

        return CryptoLibrary.GetError("SASL authentication needs") is { } problem
            ? throw new StartupException(problem)
            : new SaslManager(config, brokers, controllers, new Loop("sasl", background, clock), clock, log, failed);
    }

    /// <summary>Returns a listener's current SASL settings, or null if it does not use SASL.</summary>
    public SaslListenerOptions? Find(ListenerConfig listener) => Volatile.Read(ref _listeners).GetValueOrDefault(listener.Name);

    /// <summary>Applies a validated dynamic configuration change.</summary>
    public void Reconfigure(BrokerConfig config)
    {
        try
        {
            Volatile.Write(ref _listeners, Read(config));
        }
        catch (StartupException exception)
        {
            // The JAAS file is read again, and may have been changed or deleted since startup.
            Warn($"keeping the previous SASL settings: {exception.Message}");
        }
    }

    /// <summary>
    /// Runs <paramref name="known"/> once this node's own principals are known: immediately, or on another thread when its OAuth tokens
    /// have arrived.
    /// </summary>
    public void WhenPrincipalsKnown(Action known) => _tokens.Values.Aggregate(known, (next, token) => () => token.WhenAvailable(next))();

    /// <summary>Stops fetching tokens and signing keys.</summary>
    public void Stop()
    {
        foreach (var token in _tokens.Values)
        {
            token.Stop();
        }

        foreach (var keys in _issuers.Values)
        {
            keys.Stop();
        }
    }

    private void Warn(string message) => _log.Warn(Source, message);

    private Dictionary<string, SaslListenerOptions> Read(BrokerConfig config)
    {
        var listeners = new Dictionary<string, SaslListenerOptions>();
        foreach (var listener in config.Listeners.Where(listener => listener.UsesSasl))
        {
            var settings = SaslConfigReader.Read(config, listener.Name);
            if (
                listener.Protocol == SecurityProtocol.SaslPlaintext
                && !IPAddress.IsLoopback(listener.Bind.Address)
                && settings.Mechanisms.FirstOrDefault(offered => ScramHash.Find(offered.Mechanism) is null) is { } unprotected
            )
            {
                _log.Warn(
                    Source,
                    $"listener {listener.Name} accepts {unprotected.Mechanism} without TLS: "
                        + $"anyone on the network path can read passwords and tokens; use SASL_SSL"
                );
            }

            listeners.Add(
                listener.Name,
                new SaslListenerOptions([.. settings.Mechanisms.Select(CreateMechanism)], _failed)
                {
                    MaxFrameBytes = settings.MaxFrameBytes,
                    FailureDelayMs = settings.FailureDelayMs,
                }
            );
        }

        return listeners;
    }

    private ListenerMechanism CreateMechanism(SaslMechanismConfig offered)
    {
        if (ScramHash.Find(offered.Mechanism) is { } hash)
        {
            return new ListenerMechanism(offered.Mechanism, offered.MaxSessionMs, () => new ScramServer(hash, _users, CreateNonce()));
        }

        if (offered.Bearer is not { } bearer)
        {
            return new ListenerMechanism(offered.Mechanism, offered.MaxSessionMs, () => new PlainServer(offered.Passwords));
        }

        var keys = bearer.JwksUrl is null
            ? null
            : GetSigningKeys(bearer, new WebDocumentRequest(bearer.JwksUrl) { TrustedCas = bearer.Truststore });
        return new ListenerMechanism(offered.Mechanism, offered.MaxSessionMs, () => new BearerServer(bearer.Rules, keys));
    }

    // An issuer's cached keys survive changes of unrelated settings.
    private SigningKeys GetSigningKeys(BearerConfig bearer, WebDocumentRequest request) =>
        _issuers.GetOrAdd((request, bearer.RefreshMs, bearer.RetryMs), _ => new SigningKeys(
            done => WebDocument.Fetch(request, done),
            _background,
            _clock,
            bearer.RefreshMs,
            bearer.RetryMs,
            Warn
        ));

    /// <summary>Returns this node's OAuth token, which brokers and controllers share if their token settings are equal.</summary>
    private NodeToken GetToken(NodeTokenConfig config, Loop loop)
    {
        if (!_tokens.TryGetValue(config, out var token))
        {
            if (config.Endpoint is { Scheme: "http", IsLoopback: false })
            {
                Warn(
                    $"this node fetches its token from {config} without TLS: "
                        + $"anyone on the network path can read the client secret; use https"
                );
            }

            var randomness = new Randomness(BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong))));
            _tokens.Add(config, token = new NodeToken(TokenSource.Create(config, _clock), config, loop, randomness, Warn));
        }

        return token;
    }

    /// <summary>Returns an unpredictable nonce for SCRAM.</summary>
    public static string CreateNonce() => Convert.ToBase64String(RandomNumberGenerator.GetBytes(NonceBytes));
}
