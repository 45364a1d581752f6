namespace Barnabas.Broker.Config.Tables;

/// <summary>The broker keys for SASL, in the row format of <see cref="ConfigTable"/>.</summary>
internal static class SaslKeys
{
    public static ReadOnlySpan<byte> Rows =>
        """
        sasl.client.callback.handler.class | class | null | read-only
            The callback handler class for SASL clients.
        sasl.enabled.mechanisms | list | GSSAPI | per-broker
            The enabled SASL mechanisms: SCRAM-SHA-512, SCRAM-SHA-256, PLAIN or OAUTHBEARER. GSSAPI is not supported.
        sasl.jaas.config | password | null | per-broker
            The JAAS login module and its options. Requires the prefix listener.name.LISTENER.MECHANISM.
        sasl.kerberos.kinit.cmd | string | /usr/bin/kinit | per-broker
            The path of the kinit command.
        sasl.kerberos.min.time.before.relogin | long | 60000 | per-broker
            The minimum time between Kerberos ticket renewals.
        sasl.kerberos.principal.to.local.rules | list | DEFAULT | per-broker
            The rules that map a Kerberos principal to a short name.
        sasl.kerberos.service.name | string | null | per-broker
            The Kerberos service name of the brokers.
        sasl.kerberos.ticket.renew.jitter | double | 0.05 | per-broker
            The maximum random fraction added to the renewal time of a Kerberos ticket.
        sasl.kerberos.ticket.renew.window.factor | double | 0.8 | per-broker
            The fraction of a Kerberos ticket's lifetime after which it is renewed.
        sasl.login.callback.handler.class | class | null | read-only
            The callback handler class that obtains this node's SASL credentials.
        sasl.login.class | class | null | read-only
            The class that performs this node's JAAS login.
        sasl.login.connect.timeout.ms | int | null | read-only
            The connect timeout for the token endpoint. Its sum with the read timeout limits a token request (default: 10 s).
        sasl.login.read.timeout.ms | int | null | read-only
            The read timeout for the token endpoint. Its sum with the connect timeout limits a token request (default: 10 s).
        sasl.login.refresh.buffer.seconds | short | 300 | per-broker
            The minimum remaining lifetime at which this node refreshes its token.
        sasl.login.refresh.min.period.seconds | short | 60 | per-broker
            The minimum time between refreshes of this node's token.
        sasl.login.refresh.window.factor | double | 0.8 | per-broker
            The fraction of a token's lifetime after which this node refreshes it.
        sasl.login.refresh.window.jitter | double | 0.05 | per-broker
            The maximum random fraction added to sasl.login.refresh.window.factor.
        sasl.login.retry.backoff.max.ms | long | 10000 | read-only
            The maximum backoff between attempts to obtain a token.
        sasl.login.retry.backoff.ms | long | 100 | read-only
            The initial backoff between attempts to obtain a token.
        sasl.mechanism.controller.protocol | string | GSSAPI | read-only
            The SASL mechanism that this node uses to authenticate to controllers.
        sasl.mechanism.inter.broker.protocol | string | GSSAPI | per-broker
            The SASL mechanism that this node uses to authenticate to brokers.
        sasl.oauthbearer.allow.unverified.audience | boolean | false | read-only
            Whether sasl.oauthbearer.expected.audience may be unset, which accepts tokens for any audience.
        sasl.oauthbearer.allow.unverified.issuer | boolean | false | read-only
            Whether sasl.oauthbearer.expected.issuer may be unset, which accepts tokens from any issuer.
        sasl.oauthbearer.assertion.algorithm | string | RS256 | read-only | any case [ES256, RS256]
            The signature algorithm for client assertions.
        sasl.oauthbearer.assertion.claim.aud | string | null | read-only
            The audience claim of client assertions.
        sasl.oauthbearer.assertion.claim.exp.seconds | int | 300 | read-only | [0,...,86400]
            The lifetime of a client assertion.
        sasl.oauthbearer.assertion.claim.iss | string | null | read-only
            The issuer claim of client assertions.
        sasl.oauthbearer.assertion.claim.jti.include | boolean | false | read-only
            Whether each client assertion includes a unique ID.
        sasl.oauthbearer.assertion.claim.nbf.seconds | int | 60 | read-only | [0,...,3600]
            How far in the past the validity of a client assertion starts.
        sasl.oauthbearer.assertion.claim.sub | string | null | read-only
            The subject claim of client assertions.
        sasl.oauthbearer.assertion.file | string | null | read-only
            A file with a signed client assertion, which this node sends to the token endpoint instead of a client secret.
        sasl.oauthbearer.assertion.private.key.file | string | null | read-only
            The file with the private key that signs client assertions.
        sasl.oauthbearer.assertion.private.key.passphrase | password | null | read-only
            The passphrase of the private key that signs client assertions.
        sasl.oauthbearer.assertion.template.file | string | null | read-only
            The template file with the header and claims for client assertions.
        sasl.oauthbearer.client.credentials.client.id | string | null | read-only
            This node's client ID for the OAuth client credentials grant.
        sasl.oauthbearer.client.credentials.client.secret | password | null | read-only
            This node's client secret for the OAuth client credentials grant.
        sasl.oauthbearer.clock.skew.seconds | int | 30 | read-only
            The clock skew tolerated when the validity period of a token is checked.
        sasl.oauthbearer.expected.audience | list | "" | read-only
            The accepted audiences. A token must name at least one of them.
        sasl.oauthbearer.expected.issuer | string | null | read-only
            The issuer that a token must name.
        sasl.oauthbearer.jwks.endpoint.refresh.ms | long | 3600000 | read-only
            The interval between refreshes of the identity provider's signing keys (JWKS).
        sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms | long | 10000 | read-only
            The maximum backoff after a failed attempt to fetch the JWKS.
        sasl.oauthbearer.jwks.endpoint.retry.backoff.ms | long | 100 | read-only
            The initial backoff after a failed attempt to fetch the JWKS.
        sasl.oauthbearer.jwks.endpoint.url | string | null | read-only
            The https, http or file URL of the identity provider's signing keys (JWKS).
        sasl.oauthbearer.jwt.retriever.class | class | org.apache.kafka.common.security.oauthbearer.DefaultJwtRetriever | read-only
            The class that retrieves tokens.
        sasl.oauthbearer.jwt.validator.class | class | org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator | read-only
            The class that validates tokens.
        sasl.oauthbearer.scope | string | null | read-only
            The scope that this node requests for its token.
        sasl.oauthbearer.scope.claim.name | string | scope | read-only
            The claim that holds a token's scope.
        sasl.oauthbearer.sub.claim.name | string | sub | read-only
            The claim that holds a token's subject, which becomes the principal name.
        sasl.oauthbearer.token.endpoint.url | string | null | read-only
            The https, http or file URL from which this node obtains its token.
        sasl.server.callback.handler.class | class | null | read-only
            The callback handler class that validates credentials. Only Kafka's built-in handlers are accepted.
        sasl.server.max.receive.size | int | 65536 | read-only
            The maximum size of a request before authentication completes. Kafka's default is 512 KiB.
        """u8;
}
