using System.Net.Security;
using Barnabas.Broker.Config;
using Barnabas.Client;
using Barnabas.Protocol.Sasl;

namespace Barnabas.App.Commands;

/// <summary>How a command connects and authenticates to a broker. Immutable.</summary>
/// <param name="Tls">The TLS options by host; null for plaintext.</param>
/// <param name="Login">The SASL mechanism; null for none.</param>
internal sealed record BrokerAccess(Func<string, SslClientAuthenticationOptions>? Tls, ISaslMechanism? Login)
{
    /// <summary>Plaintext without authentication.</summary>
    public static BrokerAccess Free { get; } = new(null, null);

    /// <summary>Reads the options of <see cref="ClusterFlags"/> for the commands that do not use the parser and the client.</summary>
    /// <param name="args">The arguments after the name of the command.</param>
    /// <param name="other">Receives the remaining arguments.</param>
    /// <exception cref="ArgumentException">An option or a setting is invalid.</exception>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public static (List<HostAndPort> Brokers, BrokerAccess Access) Parse(ReadOnlySpan<string> args, Action<string> other)
    {
        var (brokers, file, arguments) = ((string?)null, (string?)null, new List<string>());
        for (var i = 0; i < args.Length; i++)
        {
            var parts = args[i].Split('=', 2);
            var isBrokers = parts[0] == HealthCommand.FormerOption || ClusterFlags.BrokerOptions.Contains(parts[0]);
            if (!isBrokers && parts[0] is not (ClusterFlags.FileOption or "-X"))
            {
                other(args[i]);
                continue;
            }

            var value = parts.Length == 2 ? parts[1] : ++i < args.Length ? args[i]
                : throw new ArgumentException($"{parts[0]} needs a value");
            (brokers, file) = (isBrokers ? value : brokers, parts[0] == ClusterFlags.FileOption ? value : file);
            arguments.AddRange(parts[0] == "-X" ? [value] : []);
        }

        var settings = ClientSettings.ReadStrictly(brokers, file, arguments, ClientKinds.AdminOnly);
        if (settings.ArgumentKeys.FirstOrDefault(key => key.EndsWith(".ms", StringComparison.Ordinal) || key == "client.id") is { } unused)
        {
            throw new ArgumentException($"-X {unused} has no effect on this command, which uses only the address and security settings");
        }

        var security = settings.Configure(new AdminOptions()).Security;
        var addresses = settings.Brokers.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
            .Select(item => HostAndPort.TryParse(item.Split("://")[^1], out var address) && address.Host.Length > 0 && address.Port > 0
                ? address : throw new ArgumentException($"{settings.Origin}: '{item}' is not HOST:PORT"));
        return ([.. addresses], new BrokerAccess(security.ToTls(), security.ToSasl()));
    }
}
