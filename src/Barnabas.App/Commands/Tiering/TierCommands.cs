using System.CommandLine;
using Barnabas.App.Commands.Tiering.Restoring;
using Barnabas.App.ObjectStorage;
using Barnabas.App.Output;
using Barnabas.App.Start;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Platform.Disk;

namespace Barnabas.App.Commands.Tiering;

/// <summary><c>barnabas tier</c>, and what its commands that read a broker's configuration share. Stateless.</summary>
internal static class TierCommands
{
    public static Command CreateCommand() =>
        new("tier", "Check, monitor and restore tiered storage")
        {
            TierCheckCommand.CreateCommand(),
            TierStatusCommand.CreateCommand(),
            TierRestoreCommand.CreateCommand(),
            TierTransferCommand.CreateCommand(),
        };

    /// <summary>Creates a command that uses the store directly. It accepts the command line of <c>start</c>.</summary>
    public static Command CreateOffline(
        string name,
        string description,
        bool retriesOutages,
        Action<BrokerConfig, IObjectStore, StartArguments, ParseResult> action
    )
    {
        var command = new Command(name, description);
        var options = StartOptions.ForOfflineCommand(command);
        command.SetAction(parsed =>
        {
            try
            {
                var arguments = options.Read(parsed.CommandResult);
                var config = LoadConfig(arguments);
                if (!TierSettings.IsEnabled(config) || !config.HasBroker)
                {
                    return ErrorOutput.Report($"pass the configuration file of a broker with {TierSettings.EnableKey}=true");
                }

                foreach (var key in TierSettings.ListIgnoredKeys(config))
                {
                    Warn($"{key} has no effect");
                }

                using var store = ObjectStores.Create(config, new FileDisk(), retriesOutages ? Warn : null);
                action(config, store, arguments, parsed);
                return 0;
            }
            catch (Exception error) when ((error is TieredStorageException ? error.Message : StartupErrors.Explain(error)) is { } message)
            {
                return ErrorOutput.Report(message);
            }
        });
        return command;
    }

    // As in a start, --user can configure authentication. If the node has other security settings, it only names the first user.
    private static BrokerConfig LoadConfig(StartArguments arguments)
    {
        try
        {
            return ConfigLoader.Load(arguments.ToInputs(StartCommand.ReadEnvironment()), Warn);
        }
        catch (StartupException) when (arguments.User is not null)
        {
            var config = LoadConfig(arguments with { User = null });
            Warn("--user only creates the user; it does not change which listeners require authentication");
            return config;
        }
    }

    private static void Warn(string message) => Console.Error.WriteLine(Terminal.Escape($"warning: {message}"));
}
