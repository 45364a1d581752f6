using Barnabas.Base.Text;

namespace Barnabas.Client.Options;

/// <summary>
/// Applies <c>security.protocol</c> and the <c>sasl.*</c> keys, which may be set in any order. As in Kafka's clients, <c>sasl.*</c> has no
/// effect when the protocol has no SASL, so a value that this client cannot honor fails only when SASL is used. Stateless.
/// </summary>
internal static class SaslKeys
{
    private const string BearerPackage = "org.apache.kafka.common.security.oauthbearer.",
        NoKerberos = "in this client, which rejects GSSAPI (Kerberos)";

    public static ClientKeyTable AddTo(ClientKeyTable table) =>
        table
            .AddSecurity("security.protocol", SetProtocol)
            .AddSecurity("sasl.mechanism sasl.mechanisms", SetMechanism)
            .AddSecurity("sasl.username", (security, value) => security.Username = value.Text)
            .AddSecurity("sasl.password", (security, value) => security.Password = value.Text)
            .AddSecurity("sasl.jaas.config", SetJaas)
            .AddSecurity(
                "sasl.login.class sasl.login.callback.handler.class sasl.client.callback.handler.class "
                    + "sasl.oauthbearer.jwt.retriever.class sasl.oauthbearer.jwt.validator.class",
                SetJavaClass
            )
            // Settings of unsupported mechanisms, and broker keys. Ignoring them does not weaken the supported mechanisms.
            .Ignore("sasl.kerberos.ticket.renew.jitter sasl.kerberos.ticket.renew.window.factor sasl.kerberos.principal.to.local.rules")
            .IgnoreWithAdvice("sasl.kerberos.service.name", NoKerberos, "kafka")
            .IgnoreWithAdvice("sasl.kerberos.kinit.cmd", NoKerberos, "/usr/bin/kinit")
            .IgnoreWithAdvice("sasl.kerberos.min.time.before.relogin", NoKerberos, "60000")
            .IgnoreWithAdvice("sasl.kerberos.principal sasl.kerberos.keytab", NoKerberos)
            .IgnoreWithWarning(
                "sasl.login.connect.timeout.ms sasl.login.read.timeout.ms sasl.login.refresh.buffer.seconds "
                    + "sasl.login.refresh.min.period.seconds sasl.login.refresh.window.factor sasl.login.refresh.window.jitter "
                    + "sasl.login.retry.backoff.ms sasl.login.retry.backoff.max.ms sasl.oauthbearer.scope.claim.name "
                    + "sasl.oauthbearer.sub.claim.name sasl.oauthbearer.clock.skew.seconds "
                    + "sasl.oauthbearer.expected.audience sasl.oauthbearer.expected.issuer "
                    + "sasl.oauthbearer.jwks.endpoint.url sasl.oauthbearer.jwks.endpoint.refresh.ms "
                    + "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms "
                    + "sasl.enabled.mechanisms sasl.mechanism.inter.broker.protocol sasl.mechanism.controller.protocol"
            );

    private static void SetProtocol(ClientSecurity security, ClientSetting value)
    {
        (security.UseTls, security.NeedsSasl) = value.OneOf(
            ("PLAINTEXT", (false, false)),
            ("SSL", (true, false)),
            ("SASL_PLAINTEXT", (false, true)),
            ("SASL_SSL", (true, true))
        );
        ApplyMechanism(security);
    }

    private static void SetMechanism(ClientSecurity security, ClientSetting value)
    {
        security.ConfiguredMechanism = value.OneOf(
            ("PLAIN", SaslMechanism.Plain),
            ("SCRAM-SHA-256", SaslMechanism.ScramSha256),
            ("SCRAM-SHA-512", SaslMechanism.ScramSha512),
            ("OAUTHBEARER", SaslMechanism.OAuthBearer),
            ("GSSAPI", SaslMechanism.None)
        );
        security.SaslErrors["sasl.mechanism"] =
            security.ConfiguredMechanism == SaslMechanism.None
                ? $"{value.Key}: GSSAPI (Kerberos) is not supported; use PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER"
                : null;
        ApplyMechanism(security);
    }

    private static void ApplyMechanism(ClientSecurity security)
    {
        if (security.ConfiguredMechanism is { } mechanism)
        {
            security.Sasl = security.NeedsSasl == false ? SaslMechanism.None : mechanism;
        }
    }

    /// <summary>Accepts only Kafka's built-in OAUTHBEARER classes, whose behavior this client provides itself.</summary>
    private static void SetJavaClass(ClientSecurity security, ClientSetting value) =>
        security.SaslErrors[value.Key] =
            value.Text == $"{BearerPackage}JwtBearerJwtRetriever"
                ? $"{value.Key}: only the client_credentials grant is supported; remove the key, and set Security.TokenProvider"
            : value.Text.Length == 0 || value.Text.StartsWith(BearerPackage, StringComparison.Ordinal) ? null
            : $"{value.Key}: this client cannot load the Java class {value.Text}; use PLAIN, SCRAM, or OAUTHBEARER";

    private static void SetJaas(ClientSecurity security, ClientSetting value)
    {
        security.SaslErrors[value.Key] = null;
        security.OAuth.JaasOptions = new Dictionary<string, string>(StringComparer.Ordinal);
        if (value.Text.Length == 0)
        {
            return;
        }

        JaasEntry entry;
        try
        {
            entry = JaasParser.ReadLine(value.Text);
        }
        catch (FormatException error)
        {
            throw new ArgumentException($"{value.Key}: {error.Message}", error);
        }

        if (entry.Option("username") is { } username)
        {
            security.Username = username;
            security.Password = entry.Option("password") ?? "";
            security.IsDelegationToken =
                entry.Option("tokenauth") is { } isToken && isToken.Equals("true", StringComparison.OrdinalIgnoreCase);
        }
        else if (!entry.Module.StartsWith(BearerPackage, StringComparison.Ordinal))
        {
            security.SaslErrors[value.Key] =
                $"{value.Key}: no username is set; only the login modules for PLAIN, SCRAM and OAUTHBEARER are supported";
        }
        else
        {
            security.OAuth.JaasOptions = entry.Options;
        }
    }
}
