using Barnabas.Client;
using Barnabas.Client.Connections;
using Barnabas.Client.Producing;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>The validated settings with which a hosted consumer produces. Immutable.</summary>
/// <param name="Producer">The settings of all its producers.</param>
/// <param name="Preferred">The connection that <see cref="HandlingOptions.Producer"/> describes, completed with the consumer's.</param>
/// <param name="Consumer">The consumer's connection.</param>
/// <param name="Common">The connection of the common settings, if the consumer overrides them and the producer inherits that. The
/// dead-letter topic may exist only in their cluster, or only their principal may be allowed to write it.</param>
internal sealed record ForwardingSettings(
    ProducerSettings Producer,
    ConnectionSettings Preferred,
    ConnectionSettings Consumer,
    ConnectionSettings? Common
)
{
    /// <summary>
    /// Returns the initial value of <see cref="HandlingOptions.Producer"/>. An address and credentials that the producer only inherits are
    /// left empty. They then follow the consumer's code, and never reach an address that the producer's code sets.
    /// </summary>
    public static ProducerOptions CreateOptions(ClusterConfiguration configuration, ILogger logger) =>
        (configuration.HasProducerConnection ? configuration.Settings : configuration.WithoutConnection).CreateProducerOptions(logger);

    /// <summary>Combines the final options of a hosted consumer.</summary>
    /// <exception cref="ArgumentException">The options are invalid.</exception>
    public static ForwardingSettings Create(ClusterConfiguration configuration, HandlingOptions options)
    {
        var (producer, consumer) = (options.Producer, options.Consumer);
        var own = CreateConnection(consumer);
        try
        {
            var configured = configuration.Settings.CreateConsumerOptions(NullLogger.Instance);
            var common = configuration.Settings.CreateProducerOptions(NullLogger.Instance);
            var (hasAddress, hasSecurity) = (producer.BootstrapServers.Length > 0, HasSecurity(producer.Security));
            if (!hasAddress && hasSecurity && !UsesServers(common, consumer))
            {
                throw new ArgumentException(
                    "the consumer's address differs from the common one, so the producer's security settings need its BootstrapServers"
                );
            }

            // If the Consumer section names another cluster, the common settings describe that of the dead letters.
            var usesCommon = hasAddress
                ? !configuration.HasProducerConnection
                    && ClusterConfiguration.AreSameServers(producer.BootstrapServers, common.BootstrapServers)
                : !UsesServers(common, configured);
            if (usesCommon && !hasSecurity && !UsesServers(common, consumer))
            {
                return new(CreateProducerSettings(producer), Inherit(producer, common.ToConnectionSettings(), common), own, Common: null);
            }

            if (!UsesServers(producer, consumer))
            {
                return new(CreateProducerSettings(producer), producer.ToConnectionSettings(), own, Common: null);
            }

            CompleteSecurity(producer, consumer.Security);
            var preferred = Inherit(producer, own, configured);
            var inherits = !hasAddress && !HasSaslSecret(producer.Security) && !HasCertificate(producer.Security);
            return new(CreateProducerSettings(producer), preferred, own, inherits ? FindCommon(common, consumer) : null);
        }
        catch (ArgumentException error)
        {
            throw new ArgumentException(
                $"The producer with which group {consumer.GroupId} forwards records has an invalid setting. Correct the Producer section "
                    + $"or {nameof(HandlingOptions)}.{nameof(HandlingOptions.Producer)}: {error.Message}",
                error
            );
        }
    }

    /// <summary>Whether a connection has the consumer's bootstrap servers, and therefore certainly reaches its cluster.</summary>
    public bool HasConsumerAddress(ConnectionSettings connection) => connection.Bootstrap.ToHashSet().SetEquals(Consumer.Bootstrap);

    private static bool UsesServers(ProducerOptions producer, ConsumerOptions consumer) =>
        producer.BootstrapServers.Length == 0 || ClusterConfiguration.AreSameServers(producer.BootstrapServers, consumer.BootstrapServers);

    private static ProducerSettings CreateProducerSettings(ProducerOptions options)
    {
        // A configured transactional ID belongs to the application's producer, which a second producer would fence.
        options.TransactionalId = null;
        return options.ToSettings() with
        {
            // The consumer commits a record once it is forwarded, so the forwarded copy must not be lost.
            Acks = (short)Acks.All,

            // A broker has already accepted the record, possibly in compressed form, so only the target's limit applies.
            MaxRecordBytes = int.MaxValue,
            CompressesOversizedRecords = true,
            BuffersOversizedRecords = true,
        };
    }

    /// <summary>Returns the consumer's connection settings, without repeating its warnings about unknown keys.</summary>
    private static ConnectionSettings CreateConnection(ConsumerOptions consumer)
    {
        var onWarning = consumer.OnWarning;
        consumer.OnWarning = null;
        try
        {
            return consumer.ToConnectionSettings();
        }
        finally
        {
            consumer.OnWarning = onWarning;
        }
    }

    /// <summary>Returns an inherited connection, with the credentials and settings that the producer has for itself.</summary>
    private static ConnectionSettings Inherit(ProducerOptions producer, ConnectionSettings inherited, ClientOptions configured)
    {
        var security = producer.Security;
        return inherited with
        {
            Tls = HasCertificate(security) || (security.UseTls && inherited.Tls is null) ? security.ToTls(producer.Warn) : inherited.Tls,
            Sasl = HasSaslSecret(security) ? security.ToSasl() : inherited.Sasl,
            ClientId = Select(options => options.ClientId, inherited.ClientId),
            RequestTimeoutMs = Select(options => options.RequestTimeoutMs, inherited.RequestTimeoutMs),
            ConnectTimeoutMs = Select(options => options.ConnectTimeoutMs, inherited.ConnectTimeoutMs),
            MaxIdleMs = Select(options => options.MaxConnectionIdleMs, inherited.MaxIdleMs),
            ReconnectBackoffMs = Select(options => options.ReconnectBackoffMs, inherited.ReconnectBackoffMs),
            RetryBackoffMs = Select(options => options.RetryBackoffMs, inherited.RetryBackoffMs),
            MaxBackoffMs = Select(options => options.MaxBackoffMs, inherited.MaxBackoffMs),
            MaxMetadataAgeMs = Select(options => options.MaxMetadataAgeMs, inherited.MaxMetadataAgeMs),
            AllowsRebootstrap = Select(options => options.AllowsRebootstrap, inherited.AllowsRebootstrap),
        };

        T Select<T>(Func<ClientOptions, T> get, T fallback) => Equals(get(producer), get(configured)) ? fallback : get(producer);
    }

    /// <summary>Gives the producer the mechanism and the trusted CAs of the listener that both clients use.</summary>
    private static void CompleteSecurity(ProducerOptions producer, ClientSecurity consumer)
    {
        var security = producer.Security;
        if (security.Sasl == SaslMechanism.None && security.NeedsSasl != false && HasSaslSecret(security))
        {
            security.Sasl = consumer.Sasl;
        }

        if (security.Username.Length > 0 && security.Username != consumer.Username && !HasSaslSecret(security))
        {
            producer.Warn(
                $"The producer's user {security.Username} has no password, so failed records are forwarded with the consumer's credentials"
            );
        }

        security.UseTls |= consumer.UseTls;
        if (security.CaFile is null && string.IsNullOrEmpty(security.Tls.CaPem))
        {
            (security.CaFile, security.Tls.CaPem) = (consumer.CaFile, consumer.Tls.CaPem);
            security.TruststorePassword = consumer.TruststorePassword;
        }
    }

    private static ConnectionSettings? FindCommon(ProducerOptions common, ConsumerOptions consumer)
    {
        var (mine, theirs) = (common.Security, consumer.Security);
        var isOtherPrincipal =
            (
                HasSaslSecret(mine)
                && (mine.Sasl, mine.Username, mine.TokenProvider, mine.OAuth.ClientId)
                    != (theirs.Sasl, theirs.Username, theirs.TokenProvider, theirs.OAuth.ClientId)
            )
            || (
                HasCertificate(mine)
                && (mine.CertificateFile, mine.Tls.CertificatePem, mine.ConfigureTls)
                    != (theirs.CertificateFile, theirs.Tls.CertificatePem, theirs.ConfigureTls)
            );
        try
        {
            return isOtherPrincipal || !UsesServers(common, consumer) ? common.ToConnectionSettings() : null;
        }
        catch (Exception error) when (error is ArgumentException or IOException or UnauthorizedAccessException)
        {
            // The common settings need not be usable without the consumer's code.
            return null;
        }
    }

    private static bool HasSecurity(ClientSecurity security) =>
        security is not { UseTls: false, CaFile: null, Sasl: SaslMechanism.None, Username: "", Tls.CaPem: null or "" }
        || HasSaslSecret(security)
        || HasCertificate(security);

    /// <summary>Whether the settings can authenticate with SASL on their own. A mechanism or a user name alone cannot.</summary>
    private static bool HasSaslSecret(ClientSecurity security)
    {
        if (security.Sasl != SaslMechanism.OAuthBearer)
        {
            return security.Password.Length > 0 || security.TokenProvider is not null;
        }

        try
        {
            return security.ToSasl() is not null;
        }
        catch (ArgumentException) when (security.TokenProvider is null)
        {
            return false;
        }
    }

    private static bool HasCertificate(ClientSecurity security) =>
        security.CertificateFile is not null || !string.IsNullOrEmpty(security.Tls.CertificatePem) || security.ConfigureTls is not null;
}
