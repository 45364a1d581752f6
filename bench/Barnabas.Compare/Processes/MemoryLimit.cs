using System.ComponentModel;
using System.Diagnostics;

namespace Barnabas.Compare.Processes;

/// <summary>
/// A new control group that limits the memory of one broker, including its page cache. No other process is affected. Owned by the
/// <see cref="Comparison"/>, which disposes it after the broker has exited.
/// </summary>
internal sealed class MemoryLimit : IDisposable
{
    private readonly string? _folder;

    /// <exception cref="NotSupportedException">The system does not let this user limit memory.</exception>
    public MemoryLimit(string name, long bytes)
    {
        try
        {
            var own = File.ReadLines("/proc/self/cgroup").Select(line => line.Split(':', 3)).FirstOrDefault(line => line[1] == "memory");
            if (own is null)
            {
                Launcher = UseSystemd(bytes);
                return;
            }

            // With cgroup v1, the new group is nested in this process's group, whose limits therefore still apply.
            var parent = Path.Join("/sys/fs/cgroup/memory", own[2]);
            _folder = Directory.Exists(parent)
                ? Directory.CreateDirectory(Path.Combine(parent, name)).FullName
                : throw new IOException($"{parent} does not exist");
            File.WriteAllText(Path.Combine(_folder, "memory.limit_in_bytes"), $"{bytes}");
            Launcher = ["sh", "-c", "echo $$ >\"$0\" && exec \"$@\"", Path.Combine(_folder, "cgroup.procs")];
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or Win32Exception)
        {
            Dispose();
            throw new NotSupportedException($"a memory limit needs root on cgroup v1, or systemd-run on cgroup v2: {error.Message}");
        }
    }

    /// <summary>The words before a command that run it within the limit, under the same process ID.</summary>
    public string[] Launcher { get; }

    public void Dispose()
    {
        if (_folder is not null)
        {
            Directory.Delete(_folder);
        }
    }

    // With cgroup v2, systemd owns the hierarchy. It silently ignores a limit that it cannot apply, so a trial run reads the limit back.
    private static string[] UseSystemd(long bytes)
    {
        string[] launcher =
        [
            "systemd-run",
            Environment.IsPrivilegedProcess ? "--system" : "--user",
            "--scope",
            "--quiet",
            "--collect",
            "-p",
            $"MemoryMax={bytes}",
            "-p",
            "MemorySwapMax=0",
        ];
        const string PrintLimit = "grep ^0:: /proc/self/cgroup | cut -c4- | xargs -I@ cat /sys/fs/cgroup@/memory.max";
        string[] trial = [.. launcher[1..], "sh", "-c", PrintLimit];
        using var process = Process.Start(new ProcessStartInfo(launcher[0], trial) { RedirectStandardOutput = true })!;
        var applied = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        return long.TryParse(applied, out var limit) && limit <= bytes ? launcher : throw new IOException("systemd-run set no limit");
    }
}
