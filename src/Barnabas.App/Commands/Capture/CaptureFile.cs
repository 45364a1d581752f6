using System.CommandLine;
using Barnabas.App.ClientConfig;
using Barnabas.Connect.Capture.Config;

namespace Barnabas.App.Commands.Capture;

/// <summary>Shared parts of the commands that read a capture's properties file. Stateless.</summary>
internal static class CaptureFile
{
    /// <summary>Creates a command whose action receives the settings of the file.</summary>
    public static Command CreateCommand(
        string name,
        string description,
        Option[] options,
        Func<CaptureSettings, ParseResult, CancellationToken, Task<int>> action
    )
    {
        var file = new Argument<string>("file") { Description = "The properties file of the capture" };
        var command = new Command(name, description) { file };
        Array.ForEach(options, command.Add);

        // The usual hint after an authorization error names connection options, which these commands take from the file.
        command.SetAction(
            (parsed, cancellationToken) =>
                CommandRunner.RunAsync(
                    () => action(SettingsFile.Load(parsed.GetValue(file)!), parsed, cancellationToken),
                    failure => failure.Message,
                    cancellationToken
                )
        );
        return command;
    }

    public static string GetBrokers(CaptureSettings settings) => settings.Kafka["bootstrap.servers"];

    /// <summary>Fails fast if no broker accepts a connection. The client would keep retrying.</summary>
    /// <exception cref="IOException">No broker accepts a connection.</exception>
    public static Task CheckBrokersAsync(CaptureSettings settings, CancellationToken cancellationToken) =>
        Reachability.CheckAsync(GetBrokers(settings), "kafka.bootstrap.servers", cancellationToken);
}
