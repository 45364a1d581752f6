using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Config.Security;
using Barnabas.Broker.Logging;
using Barnabas.Broker.Node;
using Barnabas.Broker.Peers;
using Barnabas.Broker.Platform.Sockets;
using Barnabas.Broker.Security.Sasl.Bearer;
using Barnabas.Broker.Security.Tls;
using Barnabas.Cluster.Metadata;
using Barnabas.Protocol;
using Barnabas.Protocol.Sasl;

namespace Barnabas.Broker.Security.Sasl;

/// <summary>
/// A node's SASL settings: the mechanisms of its listeners, which can change dynamically, and its own credentials for other nodes. Any
/// thread may read them; the startup and then the metadata loop change them.
/// </summary>
internal sealed class NodeLogins
{
    private const int NonceBytes = 24;
    private const string Source = "login", ControllerKey = "sasl.mechanism.controller.protocol";

    private readonly IClock _clock;
    private readonly OperatorLog _log;
    private readonly LoginFailed _failed;
    private readonly ScramUsers _users;
    private readonly Loop _slow;
    private readonly ConcurrentDictionary<(WebQuestion Question, long RefreshMs, long RetryMs), SigningKeys> _issuers = [];
    private readonly Dictionary<OwnTokenConfig, OwnToken> _tokens = [];
    private Dictionary<string, LoginRules> _listeners = [];

    private NodeLogins(BrokerConfig config, PeerListener brokers, PeerListener controllers, Loop slow, IClock clock, OperatorLog log, LoginFailed failed)
    {
        (_clock, _log, _failed, _slow) = (clock, log, failed, slow);
        _users = new ScramUsers(() => Metadata?.Image.Kept ?? KeptImage.Empty, () => ClusterId, config.Tokens?.Keys, slow);
        _listeners = Read(config);
        ToBrokers = LinkTo(brokers, "sasl.mechanism.inter.broker.protocol");
        ToControllers = LinkTo(controllers, ControllerKey);
        if (config is { HasController: true, HasPeers: true } && ToControllers?.Mechanism is ScramMechanism scram)
        {
            throw new StartupException($"{config.OriginOf(ControllerKey)}: {ControllerKey} is {scram.Name}, which controllers cannot use to authenticate to each other: its credentials "
                + "are stored in the metadata log, which needs a quorum first; use PLAIN with SASL_SSL, or SSL with client certificates");
        }

        // A single node has no peers to authenticate to, and needs no credentials until others join.
        LinkLogin? LinkTo(PeerListener peers, string key)
        {
            if (!peers.UsesSasl || (config is { HasController: true, HasPeers: false } && config.Find(key) is null))
            {
                return null;
            }

            if (string.Equals(config.Text(key), LoginReader.Bearer, StringComparison.OrdinalIgnoreCase))
            {
                var token = TokenOf(OwnTokenReader.Read(config, peers.Name), slow);
                return new LinkLogin(null, new BearerMechanism(() => token.Text), slow, Warn) { Token = token };
            }

            return LoginReader.ReadOwn(config, peers, key, NewNonce) is { } own ? new LinkLogin(own.User, own.Mechanism, slow, Warn) : null;
        }
    }

    /// <summary>This node's credentials for other brokers; null if they need no SASL.</summary>
    public LinkLogin? ToBrokers { get; }

    /// <summary>This node's credentials for controllers; null if they need no SASL.</summary>
    public LinkLogin? ToControllers { get; }

    /// <summary>The source of SCRAM credentials and delegation tokens. Until it is set, there are none.</summary>
    public MetadataPublisher? Metadata { get; set; }

    /// <summary>The seed that makes all nodes respond identically for unknown users. It is random until the cluster ID is known.</summary>
    public string ClusterId { get; set; } = NewNonce();

    /// <summary>Reads the SASL settings. Returns null if the node does not use SASL.</summary>
    /// <param name="config">The node's configuration.</param>
    /// <param name="threads">Runs slow work, such as hashing and fetching keys.</param>
    /// <param name="clock">The node's clock.</param>
    /// <param name="log">The operator log.</param>
    /// <param name="failed">Called when a client fails to authenticate.</param>
    /// <exception cref="StartupException">A setting is missing or invalid.</exception>
    public static NodeLogins? Open(BrokerConfig config, INodeThreads threads, IClock clock, OperatorLog log, LoginFailed failed)
    {
        var (brokers, controllers) = (ListenerReader.ToBrokers(config), ListenerReader.ToControllers(config));
        if (!brokers.UsesSasl && !controllers.UsesSasl && !config.Listeners.Any(listener => listener.UsesSasl))
        {
            return null;
        }

        return CryptoLibrary.Problem("SASL authentication needs") is { } problem
            ? throw new StartupException(problem)
            : new NodeLogins(config, brokers, controllers, new Loop("logins", threads.Background, clock), clock, log, failed);
    }

    /// <summary>Returns a listener's current SASL settings, or null if it does not use SASL.</summary>
    public LoginRules? Of(ListenerConfig listener) => Volatile.Read(ref _listeners).GetValueOrDefault(listener.Name);

    /// <summary>Applies a validated dynamic configuration change.</summary>
    public void Use(BrokerConfig config)
    {
        try
        {
            Volatile.Write(ref _listeners, Read(config));
        }
        catch (StartupException fault)
        {
            // The JAAS file is read again, and may have been changed or deleted since startup.
            Warn($"keeping the previous SASL settings: {fault.Message}");
        }
    }

    /// <summary>
    /// Runs <paramref name="known"/> once this node's own principals are known: immediately, or on another thread when its OAuth tokens
    /// have arrived.
    /// </summary>
    public void WhenNamed(Action known) => _tokens.Values.Aggregate(known, (next, token) => () => token.WhenNamed(next))();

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

    private void Warn(string text) => _log.Warn(Source, text);

    private Dictionary<string, LoginRules> Read(BrokerConfig config)
    {
        var listeners = new Dictionary<string, LoginRules>();
        foreach (var listener in config.Listeners.Where(listener => listener.UsesSasl))
        {
            var read = LoginReader.Read(config, listener.Name);
            if (listener.Protocol == SecurityProtocol.SaslPlaintext && !IPAddress.IsLoopback(listener.Bind.Address)
                && read.Offered.FirstOrDefault(login => ScramHash.Find(login.Mechanism) is null) is { } naked)
            {
                _log.Warn(Source, $"listener {listener.Name} accepts {naked.Mechanism} without TLS: anyone on the network path can read passwords and tokens; use SASL_SSL");
            }

            listeners.Add(listener.Name, new LoginRules([.. read.Offered.Select(Offer)], _failed)
            {
                FrameBytesMax = read.FrameBytesMax, FailureDelayMs = read.FailureDelayMs,
            });
        }

        return listeners;
    }

    private LoginMechanism Offer(OfferedLogin login)
    {
        if (ScramHash.Find(login.Mechanism) is { } hash)
        {
            return new LoginMechanism(login.Mechanism, login.SessionMsMax, () => new ScramServer(hash, _users, NewNonce()));
        }

        if (login.Bearer is not { } bearer)
        {
            return new LoginMechanism(login.Mechanism, login.SessionMsMax, () => new PlainServer(login.Passwords));
        }

        var keys = bearer.KeysAt is null ? null : KeysOf(bearer, new WebQuestion(bearer.KeysAt) { Authorities = bearer.Authorities });
        return new LoginMechanism(login.Mechanism, login.SessionMsMax, () => new BearerServer(bearer.Rules, keys));
    }

    // An issuer's cached keys survive changes of unrelated settings.
    private SigningKeys KeysOf(BearerConfig bearer, WebQuestion question) => _issuers.GetOrAdd(
        (question, bearer.RefreshMs, bearer.RetryMs),
        _ => new SigningKeys(done => WebDocument.Fetch(question, done), _slow, _clock, bearer.RefreshMs, bearer.RetryMs, Warn));

    /// <summary>Returns this node's OAuth token, which brokers and controllers share if their token settings are equal.</summary>
    private OwnToken TokenOf(OwnTokenConfig config, Loop loop)
    {
        if (!_tokens.TryGetValue(config, out var token))
        {
            if (config.At is { Scheme: "http", IsLoopback: false })
            {
                Warn($"this node fetches its token from {config} without TLS: anyone on the network path can read the client secret; use https");
            }

            var randomness = new Randomness(BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong))));
            _tokens.Add(config, token = new OwnToken(TokenSource.Of(config, _clock), config, loop, randomness, Warn));
        }

        return token;
    }

    private static string NewNonce() => Convert.ToBase64String(RandomNumberGenerator.GetBytes(NonceBytes));
}
