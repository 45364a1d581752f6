using System.CommandLine;
using System.CommandLine.Parsing;
using Barnabas.App.ClientConfig;
using Barnabas.App.Parsing;
using Barnabas.Broker.Config;
using Barnabas.Client;
using Barnabas.Client.Connections;

namespace Barnabas.App.Commands.Cluster;

/// <summary>
/// Sends requests to specific nodes for <c>health</c> and <c>cluster can-stop</c>. An admin client is unsuitable, because it may pick
/// another broker and retries until its timeout. Immutable.
/// </summary>
internal sealed class NodeProbe
{
    /// <summary>The former name of <c>--brokers</c>, which remains as a hidden alias.</summary>
    private const string BootstrapOption = "--bootstrap";

    private readonly ConnectionSettings _settings;

    /// <summary>Reads the options that <see cref="AddOptions"/> declares.</summary>
    /// <exception cref="ArgumentException">An address or a setting is invalid.</exception>
    /// <exception cref="IOException">The properties file cannot be read.</exception>
    public NodeProbe(ParseResult parsed)
    {
        var brokersOption = parsed.Tokens.LastOrDefault(token =>
            token.Type == TokenType.Option && (token.Value == BootstrapOption || ConnectionOptions.BrokerOptions.Contains(token.Value))
        );
        var brokers = parsed.GetValue<string?>(
            brokersOption?.Value == BootstrapOption ? BootstrapOption : ConnectionOptions.BrokerOptions[0]
        );
        var settings = ClientSettings.ReadStrictly(
            brokers,
            parsed.GetValue<string?>(ConnectionOptions.FileOption),
            parsed.GetValue<string[]>("-X") ?? [],
            ClientKinds.AdminOnly
        );
        if (settings.ArgumentKeys.FirstOrDefault(key => key.EndsWith(".ms", StringComparison.Ordinal) || key == "client.id") is { } unused)
        {
            throw new ArgumentException($"-X {unused} has no effect on this command, which uses only the address and security settings");
        }

        var security = settings.Configure(new AdminOptions()).Security;
        var addresses = settings
            .Brokers.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
            .Select(item =>
                HostAndPort.TryParse(item.Split("://")[^1], out var address) && address.Host.Length > 0 && address.Port > 0
                    ? new BrokerAddress(address.Host, address.Port)
                    : throw new ArgumentException($"{settings.Origin}: '{item}' is not HOST:PORT")
            );
        _settings = new ConnectionSettings
        {
            Bootstrap = [.. addresses],
            ClientId = "barnabas",
            Tls = security.ToTls(),
            Sasl = security.ToSasl(),
        };
    }

    /// <summary>The bootstrap servers.</summary>
    public IReadOnlyList<BrokerAddress> Servers => _settings.Bootstrap;

    /// <summary>The security settings of the connections.</summary>
    public ConnectionSettings Settings => _settings;

    /// <summary>Whether the probe uses neither TLS nor SASL.</summary>
    public bool IsPlaintext => _settings is { Tls: null, Sasl: null };

    /// <summary>Adds the options that select the nodes and the security settings.</summary>
    public static void AddOptions(Command command)
    {
        ConnectionOptions.Shared.AddTo(command);
        command.Add(new Option<string?>(BootstrapOption) { Hidden = true, HelpName = "HOST:PORT" });
        foreach (var option in command.Options.OfType<Option<string?>>())
        {
            option.LastValueWins();
        }
    }

    /// <inheritdoc cref="DirectConnection.RunAsync"/>
    public Task<T> RunAsync<T>(BrokerAddress node, Func<DirectConnection, T> exchange, CancellationToken cancellationToken) =>
        DirectConnection.RunAsync(node, _settings, exchange, cancellationToken);
}
