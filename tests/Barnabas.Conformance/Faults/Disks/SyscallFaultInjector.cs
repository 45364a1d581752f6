using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Faults.Disks;

/// <summary>Uses strace to fail system calls of a running process until disposed. Owned by the test that created it.</summary>
internal sealed class SyscallFaultInjector : IDisposable
{
    private readonly ChildProcess strace;

    /// <summary>Attaches to all threads of a process and waits until tracing starts.</summary>
    /// <param name="process">The process id.</param>
    /// <param name="calls">Comma-separated system calls. Prefix a call with ? if some architectures lack it.</param>
    /// <param name="errno">The error to inject, such as EIO.</param>
    /// <param name="paths">The files on which the calls fail.</param>
    public SyscallFaultInjector(int process, string calls, string errno, params string[] paths)
    {
        strace = ChildProcess.Start(
            "strace",
            [
                "-f",
                "-p",
                $"{process}",
                "-e",
                $"trace={calls}",
                "-e",
                $"inject={calls}:error={errno}",
                .. paths.SelectMany(path => new[] { "-P", path }),
            ]
        );
        Assert.True(
            SpinWait.SpinUntil(() => strace.Errors.Contains("attached", StringComparison.Ordinal) || strace.HasExited, Polling.Limit),
            "strace did not attach"
        );
        Assert.False(strace.HasExited, strace.Errors);
    }

    /// <summary>The output of strace.</summary>
    public string Output => strace.Errors;

    public void Dispose()
    {
        // strace detaches from the process on SIGTERM.
        strace.Signal(ChildProcess.SigTerm);
        strace.WaitForExit();
        strace.Dispose();
    }
}
