using System.CommandLine;
using Barnabas.App.Commands.Security;
using Barnabas.App.Output;
using Barnabas.Broker.Config;
using Barnabas.Client;
using Barnabas.Connect;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.App.Commands;

/// <summary>Runs a command, and turns its expected failures into a message and an exit code. Stateless.</summary>
internal static class CommandRunner
{
    /// <summary>The exit codes that shells report for SIGINT, SIGPIPE and SIGTERM.</summary>
    public const int Interrupted = 130,
        BrokenPipe = 141,
        Terminated = 143;

    /// <summary>The time that a command has after a signal to commit its offsets and leave its group.</summary>
    public static readonly TimeSpan ShutdownTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Sets a command's action, wrapped so that expected failures become a message and an exit code.</summary>
    public static void SetCheckedAction(this Command command, Func<ParseResult, CancellationToken, Task<int>> action) =>
        command.SetAction(
            (parsed, cancellationToken) =>
                RunAsync(
                    () => action(parsed, cancellationToken),
                    exception => AuthorizationHint.Explain(exception, parsed),
                    cancellationToken
                )
        );

    /// <summary>Runs an action, and returns the exit code of the process.</summary>
    /// <param name="action">The work of the command.</param>
    /// <param name="explain">Returns the message for an error of the cluster.</param>
    /// <param name="cancellationToken">Cancelled by a signal.</param>
    public static async Task<int> RunAsync(
        Func<Task<int>> action,
        Func<BarnabasException, string> explain,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return await action().ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            return Interrupted;
        }
        catch (BarnabasException exception)
        {
            return ErrorOutput.Report(explain(exception));
        }
        catch (Exception exception) when (IsExpected(exception))
        {
            return Report(exception);
        }
    }

    /// <summary>True for a failure that input or the environment causes, and whose message is written for the user.</summary>
    public static bool IsExpected(Exception exception) =>
        exception
            is BarnabasException
                or ArgumentException
                or IOException
                or InvalidDataException
                or UnauthorizedAccessException
                or PlatformNotSupportedException
                or StartupException
                or ConnectException
                or SourceUnavailableException;

    /// <summary>Prints an expected failure, and returns the exit code. A broken pipe is normal in a pipeline, and prints nothing.</summary>
    public static int Report(Exception exception) =>
        exception switch
        {
            BrokenPipeException => BrokenPipe,

            // The file functions of .NET reject such a name, which typically comes from a shell variable that is not set.
            ArgumentException { ParamName: "path" } => ErrorOutput.Report("the name of a file or directory is empty or invalid"),
            _ => ErrorOutput.Report(exception.Message),
        };
}
