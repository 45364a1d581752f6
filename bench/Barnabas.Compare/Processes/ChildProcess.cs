using System.Diagnostics;

namespace Barnabas.Compare.Processes;

/// <summary>A process that the benchmark starts and measures. Owned by its creator; any thread may call the static methods.</summary>
internal sealed class ChildProcess : IDisposable
{
    private const int MaxOutputLines = 12,
        MaxLineLength = 500,
        KillSignal = 9,
        TerminateSignal = 15,
        JvmTerminatedCode = 128 + TerminateSignal,
        ContinueSignal = 18,
        StopSignal = 19;

    private static readonly List<ChildProcess> All = [];

    private readonly Process _process;
    private readonly string? _logFile;
    private readonly Queue<string> _output = new();

    // The first error that has left the queue, and the next line, in which a JVM names the exception. Later errors are often its effects.
    private readonly List<string> _firstError = [];
    private volatile bool _mayExit;

    /// <param name="command">The program and its arguments.</param>
    /// <param name="folder">The working directory.</param>
    /// <param name="onLine">Receives the standard output on another thread. Without it, the output joins the error messages.</param>
    /// <param name="mayExit">False for a server, whose exit fails the workload.</param>
    /// <param name="logFile">The file to which the error messages are appended, or null to keep only the last ones.</param>
    public ChildProcess(string[] command, string folder, Action<string>? onLine = null, bool mayExit = false, string? logFile = null)
    {
        (_mayExit, _logFile) = (mayExit, logFile);
        var start = new ProcessStartInfo(command[0], command[1..])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = folder,
        };

        // Barnabas would read its settings from these variables.
        foreach (var name in start.Environment.Keys.Where(name => name.StartsWith("KAFKA_", StringComparison.Ordinal)).ToList())
        {
            start.Environment.Remove(name);
        }

        lock (All)
        {
            _process = Wait.IsInterrupted ? throw new InvalidOperationException("interrupted") : Process.Start(start)!;
            All.Add(this);
        }

        _process.OutputDataReceived += (_, line) => Deliver(line.Data, onLine ?? Remember);
        _process.ErrorDataReceived += (_, line) => Deliver(line.Data, Remember);
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    public int Id => _process.Id;

    public bool IsRunning => !_process.HasExited;

    public StreamWriter Input => _process.StandardInput;

    /// <summary>The first error and the last lines that the process has printed.</summary>
    public string RecentOutput
    {
        get
        {
            lock (_output)
            {
                return string.Join('\n', _firstError.Concat(_output));
            }
        }
    }

    /// <summary>Runs a command to its end, and fails unless it succeeds.</summary>
    public static void Run(string[] command, string folder, string input = "", Action<string>? onLine = null)
    {
        using var process = new ChildProcess(command, folder, onLine, mayExit: true);
        process.Input.Write(input);
        if (process.WaitForExit() != 0)
        {
            throw process.DescribeExit();
        }
    }

    /// <summary>Like <see cref="Run"/>, but then kills the processes that the command has left behind, as it does if it crashes.</summary>
    public static void RunInSession(string[] command, string folder, Action<string> onLine, double limitSeconds)
    {
        using var process = new ChildProcess(["setsid", .. command], folder, onLine, mayExit: true);
        var group = process.Id;
        try
        {
            if (process.WaitForExit(limitSeconds) != 0)
            {
                throw process.DescribeExit();
            }
        }
        finally
        {
            _ = Linux.Signal(-group, KillSignal);
        }
    }

    /// <summary>Kills every process that has not been disposed.</summary>
    public static void KillAll()
    {
        lock (All)
        {
            All.ForEach(child => child.Kill());
        }
    }

    /// <summary>Fails if a server has exited although it was not stopped.</summary>
    public static void RequireServers()
    {
        lock (All)
        {
            if (All.Find(child => !child.IsRunning && !child._mayExit) is { } exited)
            {
                throw exited.DescribeExit();
            }
        }
    }

    /// <summary>Returns the user and system CPU time that the process has used, in seconds.</summary>
    public double CpuSeconds() => Linux.GetCpuSeconds(Id);

    /// <summary>Returns the resident memory in MiB.</summary>
    public double ResidentMiB() => ReadStatusMiB("VmRSS:");

    /// <summary>Returns the part of the resident memory that no file backs, in MiB.</summary>
    public double PrivateMiB() => ReadStatusMiB("RssAnon:");

    /// <summary>Returns the highest resident memory since the start, in MiB.</summary>
    public double PeakResidentMiB() => ReadStatusMiB("VmHWM:");

    /// <summary>Returns how much the process has read from storage rather than from the page cache, in MiB.</summary>
    public double DiskReadMiB() => ReadField("io", "read_bytes:") / (1 << 20);

    public void Suspend() => Signal(StopSignal);

    public void Resume() => Signal(ContinueSignal);

    /// <summary>Sends SIGTERM, and waits for the exit, whatever its code.</summary>
    public void Stop()
    {
        _mayExit = true;
        Signal(TerminateSignal);
        WaitForExit();
    }

    /// <summary>Stops the process, and fails unless its exit code is that of a clean shutdown.</summary>
    public void StopCleanly()
    {
        Stop();
        var isJvm = _process.StartInfo.ArgumentList.Prepend(_process.StartInfo.FileName).Any(word => Path.GetFileName(word) == "java");
        if (_process.ExitCode != 0 && !(isJvm && _process.ExitCode == JvmTerminatedCode))
        {
            throw DescribeExit();
        }
    }

    /// <summary>Closes the input, waits for the exit and for all output, and returns the exit code.</summary>
    public int WaitForExit(double limitSeconds = Wait.LimitSeconds)
    {
        Input.Close();
        if (!_process.WaitForExit(TimeSpan.FromSeconds(limitSeconds)))
        {
            throw new InvalidOperationException($"{_process.StartInfo.FileName} did not exit within {limitSeconds} s");
        }

        _process.WaitForExit();
        return _process.ExitCode;
    }

    /// <summary>Ends the process with SIGKILL. The search for its descendants takes time, so a measured kill omits them.</summary>
    public void Kill(bool includesDescendants = true)
    {
        _mayExit = true;
        if (IsRunning)
        {
            _process.Kill(includesDescendants);
        }

        _process.WaitForExit();
    }

    public void Dispose()
    {
        lock (All)
        {
            if (All.Remove(this))
            {
                Kill();
                _process.Dispose();
            }
        }
    }

    private static void Deliver(string? line, Action<string> receiver)
    {
        if (line is { Length: > 0 } && !line.StartsWith("\tat ", StringComparison.Ordinal))
        {
            receiver(line);
        }
    }

    private InvalidOperationException DescribeExit()
    {
        _process.WaitForExit();
        return new($"{Path.GetFileName(_process.StartInfo.FileName)} exited with code {_process.ExitCode}:\n{RecentOutput}");
    }

    private void Signal(int signal)
    {
        if (IsRunning)
        {
            _ = Linux.Signal(Id, signal);
        }
    }

    private void Remember(string line)
    {
        lock (_output)
        {
            if (_logFile is not null)
            {
                File.AppendAllLines(_logFile, [line]);
            }

            _output.Enqueue(line[..Math.Min(line.Length, MaxLineLength)]);
            if (_output.Count > MaxOutputLines)
            {
                var oldest = _output.Dequeue();
                if (_firstError.Count == 1 || (_firstError.Count == 0 && oldest.Contains("ERROR ", StringComparison.Ordinal)))
                {
                    _firstError.Add(oldest);
                }
            }
        }
    }

    private double ReadStatusMiB(string field) => ReadField("status", field) / 1024;

    private double ReadField(string file, string field)
    {
        var line = File.ReadLines($"/proc/{Id}/{file}").First(line => line.StartsWith(field, StringComparison.Ordinal));
        return double.Parse(line.AsSpan(field.Length).TrimEnd("kB"), provider: null);
    }
}
