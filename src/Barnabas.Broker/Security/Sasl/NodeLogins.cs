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
/// How clients and other nodes log in at a node's listeners, and the node at others. What clients show may be changed while it runs. Any thread may ask;
/// whoever starts the node, and then the metadata loop, changes it.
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
            throw new StartupException($"{config.OriginOf(ControllerKey)}: {ControllerKey} is {scram.Name}, and controllers cannot log in at each other by it: its users "
                + "are in the log that they have to agree on first; use PLAIN with SASL_SSL, or SSL with certificates");
        }

        // A node that is alone has nobody to log in at, and needs no name for that before others join.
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

    /// <summary>How this node logs in at other brokers; null where it need not.</summary>
    public LinkLogin? ToBrokers { get; }

    /// <summary>As <see cref="ToBrokers"/>, at controllers.</summary>
    public LinkLogin? ToControllers { get; }

    /// <summary>Where SCRAM's users and the tokens are; there is nobody before it is set.</summary>
    public MetadataPublisher? Metadata { get; set; }

    /// <summary>By it all nodes answer alike for unknown users; something that nobody can guess before it is set.</summary>
    public string ClusterId { get; set; } = NewNonce();

    /// <summary>Reads all that the node needs; null where nobody logs in.</summary>
    /// <param name="config">The node's.</param>
    /// <param name="threads">Run what is slow.</param>
    /// <param name="clock">Of every timeout.</param>
    /// <param name="log">Told what an operator should know.</param>
    /// <param name="failed">Told of clients that cannot log in.</param>
    /// <exception cref="StartupException">Something is missing or cannot be.</exception>
    public static NodeLogins? Open(BrokerConfig config, INodeThreads threads, IClock clock, OperatorLog log, LoginFailed failed)
    {
        var (brokers, controllers) = (ListenerReader.ToBrokers(config), ListenerReader.ToControllers(config));
        if (!brokers.UsesSasl && !controllers.UsesSasl && !config.Listeners.Any(listener => listener.UsesSasl))
        {
            return null;
        }

        return CryptoLibrary.Problem("logins by SASL need") is { } problem
            ? throw new StartupException(problem)
            : new NodeLogins(config, brokers, controllers, new Loop("logins", threads.Background, clock), clock, log, failed);
    }

    /// <summary>How clients log in at a listener now; null where they need not.</summary>
    public LoginRules? Of(ListenerConfig listener) => Volatile.Read(ref _listeners).GetValueOrDefault(listener.Name);

    /// <summary>Goes by a configuration that was changed, and judged, while the node runs.</summary>
    public void Use(BrokerConfig config)
    {
        try
        {
            Volatile.Write(ref _listeners, Read(config));
        }
        catch (StartupException fault)
        {
            // The JAAS file is read again, and may have changed or gone since the start.
            Warn($"logins stay as they are: {fault.Message}");
        }
    }

    /// <summary>Runs <paramref name="known"/> when this node knows as whom it asks others: now, or on another thread when its tokens have come, which say that.</summary>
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
                _log.Warn(Source, $"listener {listener.Name} takes {naked.Mechanism} without TLS: whoever is on the way reads passwords and tokens; use SASL_SSL");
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

    // What an issuer has said is kept when something else is changed.
    private SigningKeys KeysOf(BearerConfig bearer, WebQuestion question) => _issuers.GetOrAdd(
        (question, bearer.RefreshMs, bearer.RetryMs),
        _ => new SigningKeys(done => WebDocument.Fetch(question, done), _slow, _clock, bearer.RefreshMs, bearer.RetryMs, Warn));

    /// <summary>The same for brokers and controllers, where it comes from the same place.</summary>
    private OwnToken TokenOf(OwnTokenConfig config, Loop loop)
    {
        if (!_tokens.TryGetValue(config, out var token))
        {
            if (config.At is { Scheme: "http", IsLoopback: false })
            {
                Warn($"the token of this node comes from {config} without TLS: whoever is on the way reads its secret; use https");
            }

            var randomness = new Randomness(BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong))));
            _tokens.Add(config, token = new OwnToken(TokenSource.Of(config, _clock), config, loop, randomness, Warn));
        }

        return token;
    }

    private static string NewNonce() => Convert.ToBase64String(RandomNumberGenerator.GetBytes(NonceBytes));
}
