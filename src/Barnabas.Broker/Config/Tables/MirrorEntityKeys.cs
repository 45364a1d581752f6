namespace Barnabas.Broker.Config.Tables;

/// <summary>The keys of a mirror, without <c>barnabas.mirror.NAME.</c>, in the row format of <see cref="ConfigTable"/>.</summary>
internal static class MirrorEntityKeys
{
    public static ReadOnlySpan<byte> Rows =>
        """
        bootstrap.servers | string | null | -
            The addresses of the source cluster.
        cluster.id | string | null | -
            The ID of the source cluster. The mirror sets it at the first contact.
        topics | string | null | -
            The comma-separated patterns of the topics to mirror.
        exclude | string | "" | -
            The comma-separated patterns of the topics to leave out.
        groups | string | .* | -
            The comma-separated patterns of the groups whose offsets are synchronized.
        acls | boolean | false | -
            Whether the ACLs of the mirrored topics and groups are copied.
        own.retention | boolean | false | -
            Whether the local retention settings apply instead of the source's settings and log start offsets.
        paused | boolean | false | -
            Whether fetching and synchronization are stopped.
        max.bytes.per.second | long | 9223372036854775807 | - | [1,...]
            The fetch rate limit of each broker.
        sync.interval.ms | long | 5000 | - | [50,...,3600000]
            The interval between synchronizations of topics, settings, group offsets and ACLs.
        connections | int | 4 | - | [1,...,64]
            The maximum number of fetch connections from one broker to one source broker.
        copied.acls | string | null | -
            Followed by a dot and a number: the hashes of the ACLs that the mirror has copied, and deletes when the source revokes them.
        topic.settings | string | null | -
            Followed by a dot and a topic's name: the settings that a failback or a resync keeps while the topic is copied again.
        security.protocol | string | PLAINTEXT | -
            The protocol of the source's listener: PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL.
        sasl.mechanism | string | null | -
            The SASL mechanism: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER.
        sasl.jaas.config | password | null | -
            The login module with the username and password.
        sasl.oauthbearer.token.endpoint.url | string | null | -
            The token endpoint, which barnabas.oauth.allowed.urls must list on every broker.
        sasl.oauthbearer.scope | string | null | -
            The scope of the token request.
        sasl.oauthbearer.client.credentials.client.id | string | null | -
            The client ID of the token request.
        sasl.oauthbearer.client.credentials.client.secret | password | null | -
            The client secret of the token request.
        ssl.truststore.location | string | null | -
            The file on each broker with the trusted CAs. By default, the system's CAs are trusted.
        ssl.truststore.password | password | null | -
            The password of the truststore.
        ssl.truststore.type | string | null | -
            The format of the truststore, which is detected automatically.
        ssl.truststore.certificates | password | null | -
            The trusted CAs in PEM format.
        ssl.keystore.location | string | null | -
            The file on each broker with the client certificate and its key.
        ssl.keystore.password | password | null | -
            The password of the keystore.
        ssl.keystore.type | string | null | -
            The format of the keystore, which is detected automatically.
        ssl.keystore.certificate.chain | password | null | -
            The client certificate in PEM format.
        ssl.keystore.key | password | null | -
            The key of the client certificate in PEM format.
        ssl.key.password | password | null | -
            The password of the key.
        ssl.endpoint.identification.algorithm | string | https | -
            Whether the source's host names are verified; an empty value disables the check.
        ssl.enabled.protocols | string | TLSv1.2,TLSv1.3 | -
            The enabled TLS versions.
        ssl.cipher.suites | string | "" | -
            The enabled cipher suites; empty for the defaults.
        """u8;
}
