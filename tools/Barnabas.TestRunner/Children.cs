using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Barnabas.TestRunner;

/// <summary>Starts and stops the processes of a run. Thread-safe.</summary>
internal static class Children
{
    /// <summary>A server that a test has left behind can keep the pipes open after their process has ended.</summary>
    private static readonly TimeSpan MaxOutputDelay = TimeSpan.FromSeconds(10);

    private static readonly HashSet<Process> Running = [];
    private static volatile bool _isStopped;

    public static bool IsInterrupted { get; private set; }

    /// <summary>Whether the run was interrupted or aborted, so that the exit codes of its processes mean nothing.</summary>
    public static bool IsStopped => _isStopped;

    /// <summary>Runs a command, and returns its exit code. After <see cref="KillAll"/> or Ctrl-C, no command starts.</summary>
    /// <param name="command">The program and its arguments.</param>
    /// <param name="onLine">Receives the standard output and error, one line at a time. Without it, they go to the terminal.</param>
    /// <param name="cancellationToken">Kills the process and its descendants.</param>
    public static async Task<int> RunAsync(string[] command, Action<string>? onLine = null, CancellationToken cancellationToken = default)
    {
        using var process = new Process();

        // env resolves the program as a shell does, and reports a missing one.
        process.StartInfo = new ProcessStartInfo("env", command)
        {
            RedirectStandardOutput = onLine is not null,
            RedirectStandardError = onLine is not null,
        };
        lock (Running)
        {
            if (_isStopped)
            {
                return 130;
            }

            process.Start();
            Running.Add(process);
        }

        var output = onLine is null ? [] : new[] { process.StandardOutput, process.StandardError };
        var reading = Task.WhenAll(output.Select(reader => ReadAsync(reader, onLine!)));
        await using (cancellationToken.Register(() => process.Kill(entireProcessTree: true)))
        {
            await process.WaitForExitAsync(CancellationToken.None);
        }

        lock (Running)
        {
            Running.Remove(process);
        }

        await await Task.WhenAny(reading, Task.Delay(MaxOutputDelay, CancellationToken.None));
        return process.ExitCode;
    }

    /// <summary>The children get Ctrl-C too. xUnit then finishes the running tests, which stops their servers.</summary>
    public static void OnInterrupt(PosixSignalContext signal)
    {
        if (IsInterrupted)
        {
            KillAll();
        }
        else
        {
            IsInterrupted = true;
            _isStopped = true;
            Progress.Say("interrupted; waiting for the running tests, or for a second Ctrl-C");
        }

        signal.Cancel = true;
    }

    public static void KillAll()
    {
        lock (Running)
        {
            _isStopped = true;
            foreach (var process in Running)
            {
                process.Kill(entireProcessTree: true);
            }
        }
    }

    private static async Task ReadAsync(StreamReader reader, Action<string> onLine)
    {
        while (await reader.ReadLineAsync() is { } line)
        {
            lock (onLine)
            {
                onLine(line);
            }
        }
    }
}
