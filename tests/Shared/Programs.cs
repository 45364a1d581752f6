using System.Diagnostics;

namespace Barnabas.Shared;

/// <summary>The only way for a test to start a process. Skips the test if a third-party program is not installed. Stateless.</summary>
public static class Programs
{
    private static readonly Dictionary<string, Need> ThirdPartyPrograms = new()
    {
        ["java"] = Need.Kafka,
        ["kcat"] = Need.Kcat,
        ["node"] = Need.Node,
        ["wine"] = Need.Wine,
        ["strace"] = Need.Strace,
        ["prometheus"] = Need.Prometheus,
        ["promtool"] = Need.Prometheus,
        ["qemu-x86_64"] = Need.OldProcessor,
        ["qemu-aarch64"] = Need.Arm64,
        ["dpkg-query"] = Need.DpkgQuery,
        ["shellcheck"] = Need.ShellCheck,
        ["systemd-analyze"] = Need.SystemCallFilter,
        ["python3"] = Need.ConfluentPython,
        ["flake8"] = Need.PythonCheckers,
        ["mypy"] = Need.PythonCheckers,
    };

    /// <summary>Starts a process.</summary>
    public static Process Start(ProcessStartInfo start)
    {
        if (ThirdPartyPrograms.TryGetValue(Path.GetFileName(start.FileName), out var need))
        {
            Needs.Require(need);
        }

        // The dotnet command, which scripts also start, would otherwise connect to other hosts.
        start.Environment["DOTNET_CLI_TELEMETRY_OPTOUT"] = "1";
        start.Environment["DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE"] = "true";
        return Process.Start(start) ?? throw new InvalidOperationException($"{start.FileName} did not start");
    }

    /// <summary>Starts a process that shares the standard streams of the tests.</summary>
    public static Process Start(string program, IEnumerable<string> arguments) => Start(new ProcessStartInfo(program, arguments));
}
