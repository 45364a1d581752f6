using System.CommandLine;
using Barnabas.Client;

namespace Barnabas.App.Commands;

/// <summary>Runs what a command does, and says in a sentence what keeps it from doing so. Stateless.</summary>
internal static class ToolRun
{
    /// <summary>As shells count a program that Ctrl-C has ended.</summary>
    private const int Interrupted = 130;

    /// <summary>As shells count a program that SIGTERM has ended.</summary>
    public const int Terminated = 143;

    /// <summary>Has a command do something; the exit code is 0, or 1 behind a sentence.</summary>
    public static void Does(this Command command, Func<ParseResult, CancellationToken, Task<int>> action) =>
        command.SetAction((parsed, cancel) => RunAsync(() => action(parsed, cancel), cancel));

    /// <summary>Does something; the exit code of the process.</summary>
    public static async Task<int> RunAsync(Func<Task<int>> action, CancellationToken cancel)
    {
        try
        {
            return await action().ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (cancel.IsCancellationRequested)
        {
            return Interrupted;
        }
        catch (Exception fault) when (fault is BarnabasException or ArgumentException or IOException or InvalidDataException or UnauthorizedAccessException
            or PlatformNotSupportedException)
        {
            return WrongCall.Tell(fault.Message);
        }
    }
}
