using Barnabas.Base.Text;
using Barnabas.Broker.Config.Loading;

namespace Barnabas.Broker.Config.Security;

/// <summary>
/// Reads the OAUTHBEARER settings for this node's own token, and validates the URLs of token and JWKS endpoints. Stateless.
/// </summary>
internal static class NodeTokenConfigReader
{
    /// <summary>The prefix of the JAAS options that define an unsigned token.</summary>
    public const string UnsignedPrefix = "unsecuredLogin";

    /// <summary>The key that lists the allowed endpoint URLs, which Kafka takes from KAFKA_OPTS.</summary>
    public const string AllowedKey = "barnabas.oauth.allowed.urls";

    private const string HandlerKey = "sasl.login.callback.handler.class",
        RetrieverKey = "sasl.oauthbearer.jwt.retriever.class",
        TokenEndpointKey = "sasl.oauthbearer.token.endpoint.url",
        IdKey = "sasl.oauthbearer.client.credentials.client.id",
        SecretKey = "sasl.oauthbearer.client.credentials.client.secret",
        AssertionKey = "sasl.oauthbearer.assertion.file",
        SignedKey = "sasl.oauthbearer.assertion.claim.iss";

    /// <summary>Kafka's built-in token retrievers. They are interchangeable here, because the URL scheme selects the behavior.</summary>
    private static readonly string[] Retrievers = ["DefaultJwtRetriever", "ClientCredentialsJwtRetriever", "FileJwtRetriever"];

    private static readonly string[] Handlers =
    [
        "OAuthBearerLoginCallbackHandler",
        "secured.OAuthBearerLoginCallbackHandler",
        "internals.unsecured.OAuthBearerUnsecuredLoginCallbackHandler",
    ];

    /// <summary>Returns the settings for obtaining a token for the given listener of other nodes.</summary>
    /// <exception cref="StartupException">The settings are incomplete or unsupported.</exception>
    public static NodeTokenConfig Read(BrokerConfig config, string listener)
    {
        var keys = new ListenerKeys(config, listener);
        var jaas = JaasEntries.Find(config, listener, SaslConfigReader.Bearer, SaslConfigReader.BearerModule);
        CheckPlugins(config, keys);
        SaslConfigReader.CheckLoginPlugins(config, keys, SaslConfigReader.Bearer);
        var token = new NodeTokenConfig
        {
            UserClaim = keys.Text("sasl.oauthbearer.sub.claim.name", SaslConfigReader.Bearer)!,
            Renewal = ReadRenewal(keys),
            TimeoutMs = ReadTimeoutMs(keys),
        };
        if (
            Text(keys, TokenEndpointKey) is null
            && jaas?.Options.Keys.Any(option => option.StartsWith(UnsignedPrefix, StringComparison.Ordinal)) == true
        )
        {
            return Unsigned(config, keys, token, jaas);
        }

        var endpoint = ReadEndpointUrl(config, keys, TokenEndpointKey)
            ?? throw new StartupException(
                $"{keys.GetOrigin(TokenEndpointKey, SaslConfigReader.Bearer)}: this node has no token to authenticate to "
                    + $"listener {listener} of other nodes; set {TokenEndpointKey} to the token endpoint (https://… or file:///…)"
            );
        token = token with { Endpoint = endpoint, Truststore = ReadTruststore(jaas) };
        if (endpoint.IsFile)
        {
            return token;
        }

        token = token with
        {
            Scope = Text(keys, "sasl.oauthbearer.scope") ?? Option(jaas, "scope"),
            AssertionFile = Text(keys, AssertionKey),
        };
        return token.AssertionFile is null
            ? token with
            {
                ClientId = Credential(IdKey, "clientId"),
                ClientSecret = Credential(SecretKey, "clientSecret"),
            }
            : token with
            {
                ClientId = Text(keys, IdKey) ?? Option(jaas, "clientId") ?? "",
            };

        string Credential(string key, string option) =>
            Text(keys, key)
            ?? Option(jaas, option)
            ?? throw new StartupException(
                $"{keys.GetOrigin(TokenEndpointKey, SaslConfigReader.Bearer)}: the token endpoint {endpoint.Host} requires client "
                    + $"credentials; set {key}, or the option {option} in the sasl.jaas.config of "
                    + $"listener {listener}"
            );
    }

    /// <summary>Returns the endpoint URL in a key, or null if the key is not set.</summary>
    /// <exception cref="StartupException">The URL is malformed or not allowed.</exception>
    public static Uri? ReadEndpointUrl(BrokerConfig config, ListenerKeys keys, string key)
    {
        if (Text(keys, key) is not { } text)
        {
            return null;
        }

        if (!Uri.TryCreate(text, UriKind.Absolute, out var address) || address.Scheme is not ("https" or "http" or "file"))
        {
            throw new StartupException(
                $"{keys.GetOrigin(key, SaslConfigReader.Bearer)}: {key} is {text}, which is not a valid URL; use https://… or file:///…"
            );
        }

        return config.Text(AllowedKey) is { } allowed && !ConfigRules.Items(allowed).Contains(text)
            ? throw new StartupException(
                $"{keys.GetOrigin(key, SaslConfigReader.Bearer)}: {key} is {text}, "
                    + $"which is not among the URLs that {config.GetOrigin(AllowedKey)} allows; "
                    + "add the exact URL there"
            )
            : address;
    }

    /// <summary>Returns the identity provider's truststore from the JAAS options, as Kafka does, or null to use the system's CAs.</summary>
    /// <exception cref="StartupException">An option restricts the provider's certificate in a way that is not supported.</exception>
    public static TruststoreFile? ReadTruststore(JaasEntry? jaas)
    {
        if (
            jaas
                ?.Options.FirstOrDefault(option =>
                    option.Key == "ssl.truststore.certificates" || SafetyCriticalKeys.Validate(option.Key, option.Value) is not null
                )
                .Key is
            { } unsupported
        )
        {
            throw new StartupException(
                $"the JAAS option {unsupported} is not supported for OAUTHBEARER, so other CAs would be trusted. "
                    + "Remove it, and specify a file with the provider's CA in the option ssl.truststore.location"
            );
        }

        return Option(jaas, "ssl.truststore.location") is { } path
            ? new TruststoreFile(path, Option(jaas, "ssl.truststore.password"))
            : null;
    }

    private static NodeTokenConfig Unsigned(BrokerConfig config, ListenerKeys keys, NodeTokenConfig token, JaasEntry jaas)
    {
        var user = Option(jaas, UnsignedPrefix + "PrincipalClaimName") ?? "sub";
        return Option(jaas, $"{UnsignedPrefix}StringClaim_{user}") is null
            ? throw new StartupException(
                $"{config.GetOrigin(keys.GetPrefixedName("sasl.jaas.config", SaslConfigReader.Bearer))}: "
                    + $"this node's token would have no principal; add "
                    + $"{UnsignedPrefix}StringClaim_{user}=\"…\" to its options"
            )
            : token with
            {
                UserClaim = user,
                Unsigned = jaas.Options,
            };
    }

    private static void CheckPlugins(BrokerConfig config, ListenerKeys keys)
    {
        if (
            Text(keys, HandlerKey) is { } handler
            && !Array.Exists(Handlers, known => SaslConfigReader.IsKafkaClass(handler, $"oauthbearer.{known}"))
        )
        {
            config.Reject(UnsupportedPlugin(HandlerKey, handler));
        }

        if (
            Text(keys, RetrieverKey) is { } retriever
            && !Array.Exists(Retrievers, known => SaslConfigReader.IsKafkaClass(retriever, $"oauthbearer.{known}"))
        )
        {
            config.Reject(UnsupportedPlugin(RetrieverKey, retriever));
        }

        if (Text(keys, SignedKey) is not null && Text(keys, AssertionKey) is null)
        {
            throw new StartupException(
                $"{keys.GetOrigin(SignedKey, SaslConfigReader.Bearer)}: {SignedKey} is set, but Barnabas cannot sign client assertions; "
                    + $"set {IdKey} and {SecretKey}, or {AssertionKey}"
            );
        }

        StartupException UnsupportedPlugin(string key, string value) =>
            new(
                $"{keys.GetOrigin(key, SaslConfigReader.Bearer)}: {key} is {value}, a Java plugin that Barnabas cannot load; remove it, "
                    + $"and set {TokenEndpointKey}"
            );
    }

    private static TokenRenewal ReadRenewal(ListenerKeys keys) =>
        new()
        {
            WindowFactor = keys.Double("sasl.login.refresh.window.factor", SaslConfigReader.Bearer),
            Jitter = keys.Double("sasl.login.refresh.window.jitter", SaslConfigReader.Bearer),
            MinPeriodMs = keys.Long("sasl.login.refresh.min.period.seconds", SaslConfigReader.Bearer) * 1000,
            BufferMs = keys.Long("sasl.login.refresh.buffer.seconds", SaslConfigReader.Bearer) * 1000,
            RetryMs = Math.Max(1, keys.Long("sasl.login.retry.backoff.ms", SaslConfigReader.Bearer)),
            MaxRetryMs = Math.Max(1, keys.Long("sasl.login.retry.backoff.max.ms", SaslConfigReader.Bearer)),
        };

    private static long ReadTimeoutMs(ListenerKeys keys)
    {
        string[] set =
        [
            .. ((string[])["sasl.login.connect.timeout.ms", "sasl.login.read.timeout.ms"]).Where(key => Text(keys, key) is not null),
        ];
        return set.Length == 0 ? new NodeTokenConfig().TimeoutMs : Math.Max(1, set.Sum(key => keys.Long(key, SaslConfigReader.Bearer)));
    }

    private static string? Text(ListenerKeys keys, string key) =>
        keys.Text(key, SaslConfigReader.Bearer)?.Trim() is { Length: > 0 } text ? text : null;

    private static string? Option(JaasEntry? jaas, string name) => jaas?.Option(name)?.Trim() is { Length: > 0 } text ? text : null;
}
