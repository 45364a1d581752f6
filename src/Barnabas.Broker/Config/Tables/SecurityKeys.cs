namespace Barnabas.Broker.Config.Tables;

/// <summary>
/// The broker keys for authorization, delegation tokens, metrics reporters and TLS, in the row format of <see cref="ConfigTable"/>.
/// </summary>
internal static class SecurityKeys
{
    public static ReadOnlySpan<byte> Rows =>
        """
        authorizer.class.name | string | "" | read-only | non-null
            Set to org.apache.kafka.metadata.authorizer.StandardAuthorizer to enforce ACLs. Empty allows every operation.
        super.users | string | "" | read-only when-set
            The principals that bypass all ACLs, separated by semicolons: User:admin;User:ops.
        allow.everyone.if.no.acl.found | boolean | false | read-only when-set
            Whether a resource without any ACL is accessible to every principal.
        principal.builder.class | class | org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder | per-broker
            The class that derives a principal from an authenticated connection.
        security.providers | string | null | read-only
            Additional Java security providers.
        delegation.token.expiry.check.interval.ms | long | 3600000 | read-only | [1,...]
            The interval between checks for expired delegation tokens.
        delegation.token.expiry.time.ms | long | 86400000 | read-only | [1,...]
            How long a delegation token is valid before it must be renewed.
        delegation.token.max.lifetime.ms | long | 604800000 | read-only | [1,...]
            The maximum lifetime of a delegation token, including renewals.
        delegation.token.secret.key | password | null | read-only
            The secret that delegation tokens are derived from. It enables them, and must be the same on every node.
        kafka.metrics.polling.interval.secs | int | 10 | read-only | [1,...]
            The polling interval of the reporters in kafka.metrics.reporters.
        kafka.metrics.reporters | list | "" | read-only
            The reporter classes for Kafka's Yammer metrics.
        metric.reporters | list | org.apache.kafka.common.metrics.JmxReporter | cluster-wide
            The reporter classes that receive metrics.
        metrics.num.samples | int | 2 | read-only | [1,...]
            The number of samples used to compute a rate metric.
        metrics.recording.level | string | INFO | read-only
            The most detailed level of metrics that is recorded.
        metrics.sample.window.ms | long | 30000 | read-only | [1,...]
            The duration of each sample used to compute a rate metric.
        ssl.allow.dn.changes | boolean | false | read-only
            Whether a dynamically updated keystore may have a different distinguished name.
        ssl.allow.san.changes | boolean | false | read-only
            Whether a dynamically updated keystore may have different subject alternative names.
        ssl.cipher.suites | list | "" | per-broker
            The enabled cipher suites; empty uses the defaults of the TLS library.
        ssl.client.auth | string | none | per-broker | [required, requested, none]
            Whether clients must present a certificate (mTLS). A SASL_SSL listener honors this key only with its listener prefix.
        ssl.enabled.protocols | list | TLSv1.2,TLSv1.3 | per-broker
            The enabled TLS versions.
        ssl.endpoint.identification.algorithm | string | https | per-broker
            Whether this node verifies the host name in another node's certificate: https verifies it; empty does not.
        ssl.engine.factory.class | class | null | per-broker
            The class that creates TLS engines.
        ssl.key.password | password | null | per-broker
            The password of the private key.
        ssl.keymanager.algorithm | string | SunX509 | per-broker
            The Java key manager algorithm.
        ssl.keystore.certificate.chain | password | null | per-broker
            The certificate chain, as PEM text. Use it with ssl.keystore.key instead of a keystore file.
        ssl.keystore.key | password | null | per-broker
            The private key, as PEM text.
        ssl.keystore.location | string | null | per-broker
            The keystore file, which holds this node's private key and certificate chain.
        ssl.keystore.password | password | null | per-broker
            The password of the keystore.
        ssl.keystore.type | string | JKS | per-broker
            The format of the keystore: JKS, PKCS12 or PEM.
        ssl.principal.mapping.rules | string | DEFAULT | read-only
            The rules that map the distinguished name of a client certificate to a principal name.
        ssl.protocol | string | TLSv1.3 | per-broker
            The preferred TLS version.
        ssl.provider | string | null | per-broker
            The Java security provider for TLS.
        ssl.secure.random.implementation | string | null | per-broker
            The Java random number generator for TLS.
        ssl.trustmanager.algorithm | string | PKIX | per-broker
            The Java trust manager algorithm.
        ssl.truststore.certificates | password | null | per-broker
            The trusted CA certificates, as PEM text. Use it instead of a truststore file.
        ssl.truststore.location | string | null | per-broker
            The truststore file, which holds the trusted CA certificates.
        ssl.truststore.password | password | null | per-broker
            The password of the truststore.
        ssl.truststore.type | string | JKS | per-broker
            The format of the truststore: JKS, PKCS12 or PEM.
        """u8;
}
