using System.CommandLine;
using Barnabas.App.ClientConfig;
using Barnabas.App.Commands;
using Barnabas.App.Commands.Schemas;
using Barnabas.App.Output;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Platform.Sockets;
using Barnabas.Client;
using Barnabas.WebConsole;
using Barnabas.WebConsole.Visitors;

namespace Barnabas.App.Web;

/// <summary><c>barnabas console</c>: serves the web console for a cluster of Barnabas or Apache Kafka. Immutable.</summary>
internal sealed class ConsoleCommand
{
    private readonly Option<string?> _listen = new("--listen")
    {
        Description = $"The address of the console. Default: {WebService.Console.DefaultListen}",
        HelpName = "[HOST:]PORT",
    };

    private readonly Option<string?> _url = new("--url")
    {
        Description = "The public URL behind a proxy, which sets the allowed host, the origin and the path prefix",
        HelpName = "URL",
    };

    private readonly Option<string?> _tls = new("--tls")
    {
        Description = "Use HTTPS, with the key and the certificate from this PEM file",
        HelpName = "FILE",
    };

    private readonly Option<string?> _tlsKey = new("--tls-key")
    {
        Description = "The PEM file of the private key, if the file of --tls has only certificates. Both are reloaded when they change",
        HelpName = "FILE",
    };

    private readonly RegistryOption _registry = new()
    {
        Description =
            $"The schema registry's URLs, separated by commas. Default: {ClientSettings.RegistryUrlKey} of "
            + $"{ConnectionOptions.FileOption}, then {RegistryConnection.Variable}, then none",
    };

    private readonly Option<string?> _sessionKey = new("--session-key")
    {
        Description = "A file with a random secret. Consoles with the same secret accept each other's sign-ins",
        HelpName = "FILE",
    };

    private readonly Option<bool> _readOnly = new("--read-only") { Description = "Reject every change" };

    private readonly Option<bool> _allowPublic = new("--insecure-allow-public")
    {
        Description = "Allow an address other than loopback without sign-in and HTTPS",
        Arity = ArgumentArity.Zero,
    };

    public static Command CreateCommand()
    {
        var self = new ConsoleCommand();
        var command = new Command(
            "console",
            "Serve the web console for a cluster. With SASL settings that lack credentials, visitors sign in"
        )
        {
            self._listen,
            self._url,
            self._tls,
            self._tlsKey,
            self._registry,
            self._sessionKey,
            self._readOnly,
            self._allowPublic,
        };
        ConnectionOptions.Shared.AddTo(command);
        command.SetCheckedAction(self.RunAsync);
        return command;
    }

    private static SaslMechanism[] GetSignInMechanisms(ClientSecurity security) =>
        security switch
        {
            { Username.Length: > 0 } or { TokenProvider: not null } or { OAuth.TokenEndpointUrl: not null } => [],
            { Sasl: SaslMechanism.None, NeedsSasl: not true } => [],
            { Sasl: SaslMechanism.None } => [SaslMechanism.ScramSha512, SaslMechanism.ScramSha256, SaslMechanism.Plain],
            _ => [security.Sasl],
        };

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var connection = ConnectionOptions.Shared;
        var url = parsed.GetValue(_url) is { } text ? ConsoleOptions.ParseUrl(_url.Name, text) : null;
        var client = await connection.ReadAsync<AdminOptions>(parsed, cancellationToken).ConfigureAwait(false);
        var mechanisms = GetSignInMechanisms(client.Security);
        var certificate = ConsoleCertificate.Open(parsed.GetValue(_tls), parsed.GetValue(_tlsKey), warning => ErrorOutput.Report(warning));
        var endPoint = ListenerReader.ReadEndPoint(
            parsed.GetValue(_listen) ?? WebService.Console.DefaultListen,
            "the console",
            parsed.GetValue(_allowPublic) || (mechanisms.Length > 0 && certificate is not null),
            "use a loopback address, --tls with SASL settings that lack credentials",
            _listen.Name,
            HostResolver.System
        );
        if (mechanisms.Length == 0)
        {
            // Wrong settings are reported now, instead of on every page.
            using var admin = new Admin(client);
            await admin.Calls.GetBrokerIdsAsync(admin.Calls.Begin(cancellationToken)).ConfigureAwait(false);
        }

        var settings = connection.GetSettings(parsed);
        var options = new ConsoleOptions
        {
            ConfigureClient = each => settings.Configure(each).OnWarning = null,
            Commands = new ConsoleCommands(),
            OnError = (page, error) => ErrorOutput.Report($"{page} failed: {error}"),
            ConnectionArguments =
            [
                .. settings.Brokers == ClientSettings.DefaultBrokers
                    ? []
                    : (string[])[ConnectionOptions.BrokerOptions[0], settings.Brokers],
                .. client.Security.UseTls || client.Security.NeedsSasl == true
                    ? [ConnectionOptions.FileOption, "client.properties"]
                    : (string[])[],
            ],
            Mechanisms = mechanisms,
            SharedPrincipal = Commands.Security.AuthorizationHint.GetPrincipal(mechanisms.Length == 0 ? client.Security : new()),
            GetCertificate = certificate is null ? null : certificate.Get,
            Url = url,
            SessionKey = parsed.GetValue(_sessionKey) is { } keyFile ? SessionKey.Read(_sessionKey.Name, keyFile) : null,
            IsReadOnly = parsed.GetValue(_readOnly),
            HostNames =
                HostAndPort.TryParse(parsed.GetValue(_listen) ?? "", out var address) && address.Host is not ("0.0.0.0" or "::")
                    ? [address.Host]
                    : [],
        }.WithExternalRegistry(parsed.GetValue(_registry), settings);
        var server = ConsoleServer.Start(ListenSocket.Open(endPoint, BoundService.Backlog), options);
        await using (server.ConfigureAwait(false))
        {
            parsed.InvocationConfiguration.Output.WriteLine($"Console {server.Address} for the cluster at {settings.Brokers}");
            await Task.Delay(Timeout.Infinite, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return 0;
    }
}
