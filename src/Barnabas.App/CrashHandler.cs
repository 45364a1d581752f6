using Barnabas.App.Commands;
using Barnabas.App.Output;
using Barnabas.App.Start;

namespace Barnabas.App;

/// <summary>Turns any unhandled exception of a command, on any thread, into a message instead of a stack trace. Stateless.</summary>
internal static class CrashHandler
{
    /// <summary>The exit code for a bug: <c>EX_SOFTWARE</c> of sysexits.h.</summary>
    public const int InternalError = 70;

    private const string TraceVariable = "BARNABAS_STACK_TRACE";

    /// <summary>Runs a command as the only work of the process, and returns its exit code.</summary>
    public static int Run(Func<int> command)
    {
        MemoryLimit.ReduceThreadReservations();

        // The client's threads do not survive a failed allocation, and the command would wait for them forever.
        OutOfMemoryGuard.Install("The command was not completed. Raise that limit, for example with ulimit -v for memory");
        AppDomain.CurrentDomain.UnhandledException += (_, thrown) => Environment.Exit(Report((Exception)thrown.ExceptionObject));
        try
        {
            return command();
        }
        catch (Exception exception)
        {
            return Report(exception);
        }
    }

    /// <summary>Prints a message for an exception, and returns the exit code.</summary>
    public static int Report(Exception exception)
    {
        try
        {
            if (CommandRunner.IsExpected(exception))
            {
                return CommandRunner.Report(exception);
            }

            if (Environment.GetEnvironmentVariable(TraceVariable) is { Length: > 0 })
            {
                Console.Error.WriteLine(exception);
            }

            ErrorOutput.Report(
                $"internal error ({exception.GetType().Name}): {exception.Message.ReplaceLineEndings(" ").TrimEnd('.')}. "
                    + $"Run the command again with {TraceVariable}=1, and report the output as a bug"
            );
            return InternalError;
        }
        catch (Exception unwritable) when (unwritable is IOException or UnauthorizedAccessException)
        {
            // Standard error has failed too.
            return 1;
        }
    }
}
