using System.CommandLine;
using System.Runtime.CompilerServices;
using Barnabas.Client;
using Barnabas.Operations.Text;

namespace Barnabas.App.ClientConfig;

/// <summary>
/// The options that select a cluster and configure the client. Every command that connects to a cluster has them. Any thread.
/// </summary>
internal sealed class ConnectionOptions
{
    /// <summary>The option that names a properties file.</summary>
    public const string FileOption = "--command-config";

    private const int MaxDisconnects = 3;

    private readonly ConditionalWeakTable<ParseResult, ClientSettings> _settings = [];

    private ConnectionOptions() { }

    /// <summary>The instance that all commands share.</summary>
    public static ConnectionOptions Shared { get; } = new();

    /// <summary>The names of the option for the bootstrap servers.</summary>
    public static IReadOnlyList<string> BrokerOptions { get; } = ["--brokers", "-b", "--bootstrap-server"];

    /// <summary>Adds the options to a command.</summary>
    public void AddTo(Command command, ClientKinds kinds = ClientKinds.AdminOnly)
    {
        command.Add(
            new Option<string?>(BrokerOptions[0], [.. BrokerOptions.Skip(1)])
            {
                Description =
                    $"Bootstrap servers, separated by commas. Default: bootstrap.servers of {FileOption}, then "
                    + $"{ClientSettings.Variable}, then {ClientSettings.DefaultBrokers}",
                HelpName = "HOST:PORT",
            }
        );
        command.Add(
            new Option<string?>(FileOption)
            {
                Description = "Client settings, such as TLS and SASL, in the format of Kafka's tools",
                HelpName = "client.properties",
            }
        );
        command.Add(new SettingsOption(kinds) { Description = "Set a client property; repeatable", HelpName = "KEY=VALUE" });
    }

    /// <summary>Whether the command line has any connection option. Commands that also work without a cluster check this.</summary>
    public bool IsSpecified(ParseResult parsed) =>
        (parsed.GetResult(BrokerOptions[0]) ?? parsed.GetResult(FileOption) ?? parsed.GetResult(SettingsOption.Flag)) is not null;

    /// <summary>Returns the connection options of a command line, each after a space, for a command that a message suggests.</summary>
    public string Repeat(ParseResult parsed) => string.Concat(GetWords(parsed).Select(word => $" {ShellCommand.Quote(word)}"));

    /// <summary>Returns the words of the connection options, for <see cref="ShellCommand.Format"/>.</summary>
    public string[] GetWords(ParseResult parsed) =>
        [
            .. from option in new[] { BrokerOptions[0], FileOption, SettingsOption.Flag }
            from token in parsed.GetResult(option)?.Tokens ?? []
            from word in new[] { option, token.Value }
            select word,
        ];

    /// <summary>The settings of a command line.</summary>
    /// <exception cref="ArgumentException">A setting is invalid or has no effect.</exception>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public ClientSettings GetSettings(ParseResult parsed) => _settings.GetValue(parsed, static parsed =>
        {
            var option = parsed.CommandResult.Command.Options.OfType<SettingsOption>().Single();
            return ClientSettings.ReadStrictly(
                parsed.GetValue<string?>(BrokerOptions[0]),
                parsed.GetValue<string?>(FileOption),
                parsed.GetValue(option) ?? [],
                option.Kinds
            );
        });

    /// <summary>Checks that a broker accepts connections, and returns the client options for a command line.</summary>
    /// <exception cref="ArgumentException">A setting is invalid or has no effect.</exception>
    /// <exception cref="IOException">The file cannot be read, or no broker accepts a connection.</exception>
    public Task<T> ReadAsync<T>(ParseResult parsed, CancellationToken cancellationToken)
        where T : ClientOptions, new() => ReadAsync(parsed, new T(), cancellationToken);

    /// <summary>Returns the options of a client, with defaults that the user's settings override.</summary>
    /// <inheritdoc cref="ReadAsync{T}(ParseResult, CancellationToken)"/>
    public async Task<T> ReadAsync<T>(ParseResult parsed, T defaults, CancellationToken cancellationToken)
        where T : ClientOptions
    {
        defaults.MaxHandshakeDisconnects = MaxDisconnects;
        var options = GetSettings(parsed).Configure(defaults);
        await Reachability.CheckAsync(options.BootstrapServers, "--brokers", cancellationToken).ConfigureAwait(false);
        return options;
    }

    private sealed class SettingsOption(ClientKinds kinds) : Option<string[]>(Flag)
    {
        public const string Flag = "-X";

        public ClientKinds Kinds => kinds;
    }
}
