using Barnabas.Base.Text;
using Barnabas.Broker.Config.Dynamic;
using Barnabas.Broker.Config.Loading;
using Barnabas.Protocol.Mirroring;
using Barnabas.Protocol.Sasl;

namespace Barnabas.Broker.Config.Security;

/// <summary>The TLS and SASL settings with which a mirror connects to its source, with all placeholders resolved. Immutable.</summary>
/// <param name="Tls">The TLS settings, or null for plaintext.</param>
/// <param name="Mechanism">The SASL mechanism, or null.</param>
internal sealed record SourceSecurity(TlsSettings? Tls, string? Mechanism)
{
    private const string ProtocolKey = "security.protocol",
        MechanismKey = "sasl.mechanism",
        JaasKey = "sasl.jaas.config",
        EndpointKey = "sasl.oauthbearer.token.endpoint.url",
        ClientKeys = "sasl.oauthbearer.client.credentials.client.";

    /// <summary>The username for PLAIN or SCRAM.</summary>
    public string User { get; init; } = "";

    /// <summary>The password for PLAIN or SCRAM.</summary>
    public string Password { get; init; } = "";

    /// <summary>The token settings for OAUTHBEARER, or null.</summary>
    public NodeTokenConfig? Token { get; init; }

    /// <summary>Checks what does not depend on a broker's files. Returns an error message without secrets, or null.</summary>
    public static string? Validate(MirrorConfig mirror)
    {
        // Errors quote the other values, and would reveal what a placeholder has read.
        if (
            MirrorKeys.ConnectionKeys.FirstOrDefault(key =>
                MirrorConfigRules.FindKey(key)!.Type != ConfigType.Password && Placeholders.HasAny(mirror.Text(key) ?? "")
            ) is
            { } visible
        )
        {
            return $"{visible} is not a secret, so it cannot have a placeholder";
        }

        var protocol = mirror.Text(ProtocolKey)!.ToUpperInvariant();
        var mechanism = mirror.Text(MechanismKey)?.ToUpperInvariant();
        if (protocol is not ("PLAINTEXT" or "SSL" or "SASL_PLAINTEXT" or "SASL_SSL"))
        {
            return $"{ProtocolKey} is {protocol}; use PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL";
        }

        var usesSasl = protocol.StartsWith("SASL", StringComparison.Ordinal);
        var usesTls = protocol.EndsWith("SSL", StringComparison.Ordinal);
        if (
            mirror.Values.Keys.FirstOrDefault(key =>
                (!usesSasl && key.StartsWith("sasl.", StringComparison.Ordinal))
                || (!usesTls && key.StartsWith("ssl.", StringComparison.Ordinal))
            ) is
            { } unused
        )
        {
            return $"{unused} has no effect with {ProtocolKey}={protocol}; remove it, or change the protocol";
        }

        if (!usesSasl)
        {
            return null;
        }

        if (mechanism == SaslConfigReader.Bearer)
        {
            return mirror.Text(EndpointKey) is null ? $"{mechanism} needs {EndpointKey}" : null;
        }

        if (mechanism != SaslConfigReader.Plain && ScramHash.Find(mechanism ?? "") is null)
        {
            return $"{MechanismKey} must be PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER";
        }

        return mirror.Text(JaasKey) is { } jaas && Placeholders.HasAny(jaas) ? null : ReadPassword(mirror.Text(JaasKey), out _, out _);
    }

    /// <summary>Reads a mirror's settings, and resolves their placeholders with this broker's providers. Blocks.</summary>
    /// <exception cref="StartupException">A setting is invalid, or a placeholder cannot be resolved.</exception>
    public static SourceSecurity Read(MirrorConfig mirror, BrokerConfig broker)
    {
        if (Validate(mirror) is { } invalid)
        {
            throw new StartupException(invalid);
        }

        var providers = new ConfigProviders(broker.Static, []) { RequiresAllowList = true };
        var values = MirrorKeys.ConnectionKeys.ToDictionary(
            key => key,
            key => providers.Resolve(new ConfigSetting(key, mirror.Text(key) ?? "", $"broker {broker.NodeId}")).Value
        );
        string? Text(string key) => values[key] is { Length: > 0 } value ? value : null;
        var security = new SourceSecurity(
            Text(ProtocolKey)!.EndsWith("SSL", StringComparison.OrdinalIgnoreCase) ? TlsSettings.Read(Text) : null,
            Text(MechanismKey)?.ToUpperInvariant()
        );
        if (security.Mechanism is null)
        {
            return security;
        }

        if (security.Mechanism == SaslConfigReader.Bearer)
        {
            return security with { Token = ReadToken(Text, broker) };
        }

        return ReadPassword(Text(JaasKey), out var user, out var password) is { } problem
            ? throw new StartupException(problem)
            : security with
            {
                User = user,
                Password = password,
            };
    }

    /// <summary>Returns a description that contains no secrets.</summary>
    public override string ToString() => Mechanism ?? (Tls is null ? "plaintext" : "TLS");

    private static string? ReadPassword(string? jaas, out string user, out string password)
    {
        user = "";
        password = "";
        try
        {
            if (
                jaas is null
                || JaasParser.ReadLine(jaas) is var entry
                    && (entry.Option("username"), entry.Option("password")) is not ({ Length: > 0 } foundUser, { } foundPassword)
            )
            {
                return $"{JaasKey} must have a login module with username=\"…\" and password=\"…\"";
            }

            user = foundUser;
            password = foundPassword;
            return null;
        }
        catch (FormatException exception)
        {
            return $"{JaasKey}: {exception.Message}";
        }
    }

    private static NodeTokenConfig ReadToken(Func<string, string?> find, BrokerConfig broker)
    {
        // The URL comes from a request. Without the list, it could make the broker read a local file or call an internal service.
        var url = find(EndpointKey);
        if (
            !broker.Items(NodeTokenConfigReader.AllowedKey).Contains(url)
            || !Uri.TryCreate(url, UriKind.Absolute, out var endpoint)
            || endpoint.Scheme is not ("https" or "http" or "file")
        )
        {
            throw new StartupException(
                $"{EndpointKey} must be a URL that {NodeTokenConfigReader.AllowedKey} lists on broker {broker.NodeId}"
            );
        }

        try
        {
            var jaas = find(JaasKey) is { } line ? JaasParser.ReadLine(line) : null;
            return new NodeTokenConfig
            {
                Endpoint = endpoint,
                Truststore = NodeTokenConfigReader.ReadTruststore(jaas),
                Scope = find("sasl.oauthbearer.scope") ?? jaas?.Option("scope"),
                ClientId = find(ClientKeys + "id") ?? jaas?.Option("clientId") ?? "",
                ClientSecret = find(ClientKeys + "secret") ?? jaas?.Option("clientSecret") ?? "",
            };
        }
        catch (FormatException exception)
        {
            throw new StartupException($"{JaasKey}: {exception.Message}", exception);
        }
    }
}
