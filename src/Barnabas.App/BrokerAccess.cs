using System.Net.Security;
using Barnabas.App.Commands;
using Barnabas.Client;
using Barnabas.Protocol.Sasl;

namespace Barnabas.App;

/// <summary>How a command gets in to a broker. Immutable.</summary>
/// <param name="Tls">By host; null for plain text.</param>
/// <param name="Login">Null where the broker lets everybody in.</param>
internal sealed record BrokerAccess(Func<string, SslClientAuthenticationOptions>? Tls, ISaslMechanism? Login)
{
    /// <summary>The option that names a file with the settings of a client.</summary>
    public const string FileOption = "--command-config";

    /// <summary>To brokers that let everybody in.</summary>
    public static BrokerAccess Free { get; } = new(null, null);

    /// <summary>The brokers that the file names, with commas; empty for none.</summary>
    public string Servers { get; private init; } = "";

    /// <summary>What a file says, as Kafka's tools take it.</summary>
    /// <exception cref="ArgumentException">A setting is none.</exception>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public static BrokerAccess Read(string file)
    {
        var options = ClusterFlags.Configure(new AdminOptions(), file, []);
        return new BrokerAccess(options.Security.ToTls(), options.Security.ToSasl()) { Servers = options.BootstrapServers };
    }
}
