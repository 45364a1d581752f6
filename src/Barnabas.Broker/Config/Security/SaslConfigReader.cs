using Barnabas.Base.Text;
using Barnabas.Broker.Config.Loading;
using Barnabas.Cluster.Controller.Security;
using Barnabas.Cluster.Security.Tokens;
using Barnabas.Protocol.Sasl;

namespace Barnabas.Broker.Config.Security;

/// <summary>Reads and validates the SASL settings of listeners and of this node's own connections. Stateless.</summary>
internal static class SaslConfigReader
{
    /// <summary>The supported mechanisms other than SCRAM.</summary>
    public const string Plain = "PLAIN",
        Bearer = "OAUTHBEARER";

    /// <summary>The supported JAAS login modules.</summary>
    public const string PlainModule = "plain.PlainLoginModule",
        ScramModule = "scram.ScramLoginModule",
        BearerModule = "oauthbearer.OAuthBearerLoginModule";

    private const string UserPrefix = "user_",
        UnsecuredPrefix = "unsecured",
        MechanismsKey = "sasl.enabled.mechanisms",
        HandlerKey = "sasl.server.callback.handler.class",
        JwksUrlKey = "sasl.oauthbearer.jwks.endpoint.url",
        FrameKey = "sasl.server.max.receive.size";

    /// <summary>Returns the SASL settings of a listener.</summary>
    /// <exception cref="StartupException">The settings are invalid or unsupported.</exception>
    public static ListenerSaslConfig Read(BrokerConfig config, string listener)
    {
        var keys = new ListenerKeys(config, listener);
        var names = keys.Items(MechanismsKey);
        if (names.Length == 0)
        {
            throw new StartupException(
                $"{keys.GetOrigin(MechanismsKey)}: listener {listener} uses SASL, but {MechanismsKey} is empty; "
                    + "set it to SCRAM-SHA-512, for example"
            );
        }

        return new ListenerSaslConfig(
            [
                .. names
                    .Select(name => config.Attempt(() => ReadMechanism(config, listener, name.ToUpperInvariant())))
                    .OfType<SaslMechanismConfig>(),
            ],
            (int)keys.Long(FrameKey),
            (int)keys.Long("connection.failed.authentication.delay.ms")
        );
    }

    /// <summary>Returns whether a listener accepts unsigned tokens, which let a client claim any identity.</summary>
    /// <exception cref="StartupException">The JAAS entry is malformed.</exception>
    public static bool AcceptsUnsignedTokens(BrokerConfig config, string listener)
    {
        var keys = new ListenerKeys(config, listener);
        return keys.Items(MechanismsKey).Contains(Bearer, StringComparer.OrdinalIgnoreCase)
            && string.IsNullOrWhiteSpace(keys.Text(JwksUrlKey, Bearer))
            && IsUnsecured(keys.Text(HandlerKey, Bearer) ?? "", JaasEntries.Find(config, listener, Bearer, BearerModule));
    }

    /// <summary>Returns an error message if no client could authenticate on one of the listeners; otherwise null.</summary>
    /// <param name="config">The configuration of a single-node cluster.</param>
    /// <param name="hasUsers">Whether the cluster has any SCRAM credentials.</param>
    public static string? FindLockout(BrokerConfig config, bool hasUsers) =>
        hasUsers ? null
        : config.Listeners.FirstOrDefault(listener =>
            listener is { UsesSasl: true, IsController: false }
            && Read(config, listener.Name).Mechanisms.All(mechanismConfig => ScramHash.Find(mechanismConfig.Mechanism) is not null)
        )
            is { } locked
            ? $"{config.GetOrigin("listeners")}: no client can authenticate on listener {locked.Name}: it accepts only SCRAM, "
                + $"and the cluster has no users; start once "
                + "on loopback without authentication, and add a user: barnabas user add NAME"
        : null;

    /// <summary>
    /// Rejects SASL settings for a listener that does not use SASL, because the operator evidently expects authentication there.
    /// </summary>
    /// <exception cref="StartupException">Such a setting exists.</exception>
    public static void CheckSaslKeysApply(BrokerConfig config)
    {
        foreach (var listener in config.Listeners)
        {
            var prefix = ConfigLoader.GetListenerPrefix(listener.Name);
            foreach (
                var misplaced in config.Static.Keys.Where(key =>
                    !listener.UsesSasl
                    && key.StartsWith(prefix, StringComparison.Ordinal)
                    && (
                        key.EndsWith("." + MechanismsKey, StringComparison.Ordinal)
                        || key.EndsWith(".sasl.jaas.config", StringComparison.Ordinal)
                    )
                )
            )
            {
                config.Reject(
                    new StartupException(
                        $"{config.GetOrigin(misplaced)}: {misplaced} is set, but listener {listener.Name} does not use SASL; set "
                            + $"{listener.Name}:SASL_SSL or {listener.Name}:SASL_PLAINTEXT in listener.security.protocol.map, "
                            + "or remove the setting"
                    )
                );
            }
        }
    }

    /// <summary>Returns the delegation token settings, or null if no secret is configured.</summary>
    public static TokenSettings? ReadDelegationTokenSettings(BrokerConfig config) =>
        config.Text("delegation.token.secret.key") is not { Length: > 0 } secret
            ? null
            : new TokenSettings(
                new TokenKeys(secret),
                config.Long("delegation.token.max.lifetime.ms"),
                config.Long("delegation.token.expiry.time.ms")
            )
            {
                ExpiryCheckIntervalMs = config.Long("delegation.token.expiry.check.interval.ms"),
            };

    /// <summary>
    /// Returns the PLAIN or SCRAM credentials with which this node authenticates to other nodes, or null if their listener does not use
    /// SASL. <see cref="NodeTokenConfigReader"/> handles OAUTHBEARER.
    /// </summary>
    /// <param name="config">The node's configuration.</param>
    /// <param name="peers">The listener of the other nodes.</param>
    /// <param name="key">The key that selects the mechanism.</param>
    /// <param name="newNonce">Creates a SCRAM nonce.</param>
    /// <exception cref="StartupException">The mechanism is unsupported, or credentials are missing.</exception>
    public static (string User, ISaslMechanism Mechanism)? ReadNodeCredentials(
        BrokerConfig config,
        PeerListener peers,
        string key,
        Func<string> newNonce
    )
    {
        if (!peers.UsesSasl)
        {
            return null;
        }

        var mechanism = config.Text(key)!.ToUpperInvariant();
        var scram = ScramHash.Find(mechanism);
        if (scram is null && mechanism != Plain)
        {
            throw new StartupException(
                $"{config.GetOrigin(key)}: {key} is {mechanism}, which is not supported for authentication between nodes; set it to "
                    + "SCRAM-SHA-512, SCRAM-SHA-256, PLAIN or OAUTHBEARER, and add it to sasl.enabled.mechanisms"
            );
        }

        CheckLoginPlugins(config, new ListenerKeys(config, peers.Name), mechanism);
        var module = scram is null ? PlainModule : ScramModule;
        var entry = JaasEntries.Find(config, peers.Name, mechanism, module);
        return (entry?.Option("username"), entry?.Option("password")) is not ({ Length: > 0 } user, { } password)
            ? throw new StartupException(
                $"{config.GetOrigin(key)}: "
                    + $"this node has no user name and password to authenticate to listener {peers.Name} of other nodes; "
                    + JaasEntries.GetExampleSetting(config, peers.Name, mechanism, module, "username=\"…\" password=\"…\"")
            )
            : (user, scram is null ? new PlainMechanism(user, password) : new ScramMechanism(scram, user, password, newNonce));
    }

    private static SaslMechanismConfig ReadMechanism(BrokerConfig config, string listener, string mechanism)
    {
        var keys = new ListenerKeys(config, listener);
        var mechanismConfig = new SaslMechanismConfig(mechanism, keys.Long("connections.max.reauth.ms", mechanism));
        var handler = keys.Text(HandlerKey, mechanism) ?? "";
        CheckLoginPlugins(config, keys, mechanism);
        if (ScramHash.Find(mechanism) is not null)
        {
            CheckHandler("scram.internals.ScramServerCallbackHandler");
            return mechanismConfig;
        }

        switch (mechanism)
        {
            case Plain:
                CheckHandler("plain.internals.PlainServerCallbackHandler");
                return mechanismConfig with { Passwords = ReadPasswords(config, listener) };
            case Bearer:
                return mechanismConfig with { Bearer = ReadBearerConfig(config, listener, handler) };
            default:
                var description = mechanism == "GSSAPI" ? "GSSAPI (Kerberos), which" : mechanism + ", which";
                throw new StartupException(
                    $"{keys.GetOrigin(MechanismsKey)}: listener {listener} enables {description} is not supported; set "
                        + $"{MechanismsKey} to one or more of SCRAM-SHA-512, SCRAM-SHA-256, PLAIN and OAUTHBEARER"
                );
        }

        void CheckHandler(string builtInHandler)
        {
            if (handler.Length > 0 && !IsKafkaClass(handler, builtInHandler))
            {
                config.Reject(UnsupportedPlugin(keys, mechanism, handler));
            }
        }
    }

    /// <summary>
    /// Returns whether a name refers to a built-in Kafka class, with or without its leading packages. Comparing only simple names is not
    /// enough, because a plugin often has the same simple name as the class that it replaces.
    /// </summary>
    /// <param name="className">The configured name.</param>
    /// <param name="kafkaClass">The name relative to <see cref="SafetyCriticalKeys.KafkaSecurity"/>.</param>
    internal static bool IsKafkaClass(string className, string kafkaClass) =>
        $".{SafetyCriticalKeys.KafkaSecurity}{kafkaClass}".EndsWith($".{className}", StringComparison.Ordinal);

    /// <summary>Rejects plugins that would supply this node's credentials for a mechanism that it uses.</summary>
    /// <exception cref="StartupException">Such a plugin is configured.</exception>
    internal static void CheckLoginPlugins(BrokerConfig config, ListenerKeys keys, string mechanism)
    {
        foreach (var key in (ReadOnlySpan<string>)["sasl.login.class", "sasl.client.callback.handler.class"])
        {
            if (
                keys.Text(key, mechanism) is { Length: > 0 } name
                && !name.StartsWith(SafetyCriticalKeys.KafkaSecurity, StringComparison.Ordinal)
            )
            {
                config.Reject(
                    new StartupException(
                        $"{keys.GetOrigin(key, mechanism)}: {key} is {name}, a Java plugin that Barnabas cannot load. "
                            + "Remove it, and set the credentials in sasl.jaas.config"
                    )
                );
            }
        }
    }

    private static StartupException UnsupportedPlugin(ListenerKeys keys, string mechanism, string handler) =>
        new(
            $"{keys.GetOrigin(HandlerKey, mechanism)}: {HandlerKey} is {handler}, a Java plugin that Barnabas cannot load; "
                + $"remove it for {mechanism}"
        );

    private static Dictionary<string, string> ReadPasswords(BrokerConfig config, string listener)
    {
        var entry = JaasEntries.Find(config, listener, Plain, PlainModule)
            ?? throw new StartupException(
                $"{config.GetOrigin("listeners")}: listener {listener} enables PLAIN, but no users are configured; "
                    + JaasEntries.GetExampleSetting(config, listener, Plain, PlainModule, "user_alice=\"…\"")
            );
        return entry
            .Options.Where(option => option.Key.StartsWith(UserPrefix, StringComparison.Ordinal))
            .ToDictionary(option => option.Key[UserPrefix.Length..], option => option.Value, StringComparer.Ordinal);
    }

    private static BearerConfig ReadBearerConfig(BrokerConfig config, string listener, string handler)
    {
        var keys = new ListenerKeys(config, listener);
        var jaas = JaasEntries.Find(config, listener, Bearer, BearerModule);
        var isUnsecured = IsUnsecured(handler, jaas);
        if (
            handler.Length > 0
            && !isUnsecured
            && !IsKafkaClass(handler, "oauthbearer.OAuthBearerValidatorCallbackHandler")
            && !IsKafkaClass(handler, "oauthbearer.secured.OAuthBearerValidatorCallbackHandler")
        )
        {
            config.Reject(UnsupportedPlugin(keys, Bearer, handler));
        }

        var jwksUrl = NodeTokenConfigReader.ReadEndpointUrl(config, keys, JwksUrlKey);
        if (isUnsecured && jwksUrl is null)
        {
            return new BearerConfig(
                new BearerRules
                {
                    SkewMs = long.TryParse(jaas?.Option("unsecuredValidatorAllowableClockSkewMs"), out var skewMs) ? skewMs : 0,
                    UserClaim = jaas?.Option("unsecuredValidatorPrincipalClaimName") ?? "sub",
                    ScopeClaim = jaas?.Option("unsecuredValidatorScopeClaimName") ?? "scope",
                    Scope = (jaas?.Option("unsecuredValidatorRequiredScope") ?? "").Split(' ', StringSplitOptions.RemoveEmptyEntries),
                },
                null,
                long.MaxValue,
                long.MaxValue
            );
        }

        if (jwksUrl is null)
        {
            throw new StartupException(
                $"{keys.GetOrigin(MechanismsKey, Bearer)}: listener {listener} enables OAUTHBEARER, but "
                    + $"token signatures cannot be verified; set {JwksUrlKey} to the URL of the issuer's keys (https://… or file:///…)"
            );
        }

        return new BearerConfig(
            ReadBearerRules(config, keys),
            jwksUrl,
            keys.Long("sasl.oauthbearer.jwks.endpoint.refresh.ms", Bearer),
            keys.Long("sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", Bearer)
        )
        {
            Truststore = NodeTokenConfigReader.ReadTruststore(jaas),
        };
    }

    private static bool IsUnsecured(string handler, JaasEntry? jaas) =>
        IsKafkaClass(handler, "oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler")
        || (handler.Length == 0 && jaas?.Options.Keys.Any(option => option.StartsWith(UnsecuredPrefix, StringComparison.Ordinal)) == true);

    private static BearerRules ReadBearerRules(BrokerConfig config, ListenerKeys keys)
    {
        const string Issuer = "sasl.oauthbearer.expected.issuer",
            Audience = "sasl.oauthbearer.expected.audience";
        Check(Issuer, "sasl.oauthbearer.allow.unverified.issuer", "from any issuer with a key in the JWKS");
        Check(Audience, "sasl.oauthbearer.allow.unverified.audience", "issued for any other service");
        return new BearerRules
        {
            Issuer = keys.Text(Issuer, Bearer) is { Length: > 0 } issuer ? issuer : null,
            Audiences = keys.Items(Audience, Bearer),
            SkewMs = keys.Long("sasl.oauthbearer.clock.skew.seconds", Bearer) * 1000,
            UserClaim = keys.Text("sasl.oauthbearer.sub.claim.name", Bearer)!,
            ScopeClaim = keys.Text("sasl.oauthbearer.scope.claim.name", Bearer)!,
        };

        void Check(string key, string optOutKey, string tokenDescription)
        {
            if (
                string.IsNullOrEmpty(keys.Text(key, Bearer))
                && !string.Equals(keys.Text(optOutKey, Bearer), "true", StringComparison.OrdinalIgnoreCase)
            )
            {
                config.Reject(
                    new StartupException(
                        $"{keys.GetOrigin(JwksUrlKey, Bearer)}: {key} is not set, "
                            + $"so tokens {tokenDescription} would be accepted; set it, or set "
                            + $"{optOutKey}=true to allow that"
                    )
                );
            }
        }
    }
}
