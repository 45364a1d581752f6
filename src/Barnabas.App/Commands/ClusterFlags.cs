using System.CommandLine;
using Barnabas.Client;

namespace Barnabas.App.Commands;

/// <summary>Which cluster a command talks to, and how: the same options for all commands that talk to one. Immutable.</summary>
internal sealed class ClusterFlags
{
    private const string Variable = "KAFKA_BOOTSTRAP_SERVERS", Default = "127.0.0.1:9092";

    /// <summary>Nobody who waits at a terminal believes for longer that a broker will answer.</summary>
    private const int AnswerMsMax = 4_000, HangUpsMax = 3;

    /// <summary>Those of all commands.</summary>
    public static ClusterFlags Shared { get; } = new();

    private readonly Option<string?> _brokers = new("--brokers", "-b")
    {
        Description = $"One or more brokers, with commas; {Variable} or {Default} by default", HelpName = "HOST:PORT",
    };

    private readonly Option<string?> _file = new("--command-config")
    {
        Description = "Settings of the client, as Kafka's tools take them: security, for example", HelpName = "client.properties",
    };

    private readonly Option<string[]> _settings = new("-X") { Description = "Sets a key of the client; may be repeated", HelpName = "KEY=VALUE" };

    private ClusterFlags()
    {
    }

    /// <summary>Puts the options into a command.</summary>
    public void AddTo(Command command)
    {
        command.Add(_brokers);
        command.Add(_file);
        command.Add(_settings);
    }

    /// <summary>True where a call names a cluster, for commands that need none.</summary>
    public bool IsNamed(ParseResult parsed) => parsed.GetValue(_brokers) is not null || parsed.GetValue(_file) is not null;

    /// <summary>What the client is made with, once a broker listens there.</summary>
    /// <exception cref="ArgumentException">A setting is none.</exception>
    /// <exception cref="IOException">The file cannot be read, or nobody listens.</exception>
    public async Task<T> ReadAsync<T>(ParseResult parsed, CancellationToken cancel)
        where T : ClientOptions, new()
    {
        var settings = parsed.GetValue(_settings) ?? [];
        if (settings.Select(AdminCommand.Setting).FirstOrDefault(IsSecret) is { Key: { } secret })
        {
            throw new ArgumentException($"-X {secret}: everybody on this machine can read a command line; put the secret into a file, and name it with --command-config");
        }

        var options = Configure(new T { HangUpsMax = HangUpsMax }, parsed.GetValue(_file), settings);
        options.BootstrapServers = Choose(parsed.GetValue(_brokers), options.BootstrapServers);
        await Reach.CheckAsync(options.BootstrapServers, cancel).ConfigureAwait(false);
        return options;
    }

    /// <summary>The brokers that a call names, else those of the environment, of the client's settings, or the usual one.</summary>
    public static string Choose(string? ofCall, string ofSettings) =>
        (ofCall ?? Environment.GetEnvironmentVariable(Variable)) is { Length: > 0 } named ? named : ofSettings.Length > 0 ? ofSettings : Default;

    private static bool IsSecret(KeyValuePair<string, string> setting) =>
        setting.Key.EndsWith(".password", StringComparison.Ordinal) || setting.Key.EndsWith(".jaas.config", StringComparison.Ordinal);

    /// <summary>Gives a client of a command the settings of a file, and then single ones.</summary>
    /// <exception cref="ArgumentException">A setting is none.</exception>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public static T Configure<T>(T options, string? file, IEnumerable<string> settings)
        where T : ClientOptions
    {
        options.ClientId = "barnabas-tool";
        options.ConnectTimeoutMs = AnswerMsMax;
        options.Notice = notice => Console.Error.WriteLine($"barnabas: {notice}");
        if (file is not null)
        {
            options.SetFile(file);
        }

        foreach (var (key, value) in settings.Select(AdminCommand.Setting))
        {
            // A command may have several clients: what one of them knows is no mistake.
            if (options.Knows(key) || !new ClientOptions[] { new AdminOptions(), new ProducerOptions(), new ConsumerOptions() }.Any(other => other.Knows(key)))
            {
                options.Set(key, value);
            }
        }

        return options;
    }
}
