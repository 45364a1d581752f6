using System.Diagnostics;

namespace Orders.Tour.Hosting;

/// <summary>
/// A shell process that kills the nodes and deletes their data if the tour cannot do so, as after SIGKILL. It acts when its standard input
/// ends, which happens however the tour exits.
/// </summary>
internal sealed class Watchdog(string folder) : IDisposable
{
    // Each input line lists the running nodes. A dying node can still create a file, so the script waits before it deletes the folder.
    private const string Script = """
        trap '' HUP INT QUIT TERM
        nodes=
        while read -r line; do nodes=$line; done
        if [ -n "$nodes" ]; then kill -KILL $nodes 2>/dev/null; sleep 1; fi
        rm -rf "$1"
        """;

    private readonly Process _shell = Process.Start(
        new ProcessStartInfo("/bin/sh", ["-c", Script, "tour-watchdog", folder]) { RedirectStandardInput = true }
    )!;

    /// <summary>Replaces the list of processes to kill.</summary>
    public void Watch(IEnumerable<int> processIds)
    {
        try
        {
            _shell.StandardInput.WriteLine(string.Join(' ', processIds));
        }
        catch (IOException)
        {
            // The watchdog was killed. The tour still cleans up when it exits normally.
        }
    }

    public void Dispose()
    {
        _shell.Kill();
        _shell.WaitForExit();
        _shell.Dispose();
    }
}
