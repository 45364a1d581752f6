using System.Diagnostics;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Network;

namespace Barnabas.Tests.App.Start;

/// <summary>Tests that every termination signal causes a clean shutdown, whenever it arrives.</summary>
public sealed class StopSignalTests : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    /// <summary>
    /// Resets signal handling to the defaults. A test run in the background may ignore some signals, and child processes would inherit
    /// that.
    /// </summary>
    private static readonly string[] DefaultSignalCommand = ["env", "--default-signal", ProgramTests.Program];
    private readonly TempFolder _folder = new();

    private string Data => _folder.At("data");

    public void Dispose() => _folder.Dispose();

    [PeerTheory(Need.Linux), InlineData("TERM"), InlineData("INT"), InlineData("HUP"), InlineData("STOP HUP TERM CONT")]
    [Trait("Category", "Slow")]
    public async Task Running_broker_shuts_down_cleanly(string signals)
    {
        using var process = Run(
            DefaultSignalCommand[0],
            [.. DefaultSignalCommand[1..], "start", "--listen", "127.0.0.1:0", "--data", Data]
        );
        while (!(await process.StandardOutput.ReadLineAsync().WaitAsync(Timeout))!.Contains("\"ready\"", StringComparison.Ordinal)) { }

        // A closed terminal also stops accepting output.
        process.StandardOutput.Close();
        Array.ForEach(signals.Split(' '), signal => SendSignal(signal, process.Id));
        await process.WaitForExitAsync().WaitAsync(Timeout);
        Assert.Equal(0, process.ExitCode);
        Assert.True(File.Exists(Path.Combine(Data, ".kafka_cleanshutdown")));
    }

    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task SIGHUP_is_ignored_under_nohup()
    {
        using var process = Run("nohup", ProgramTests.Program, "start", "--listen", "127.0.0.1:0", "--data", Data);
        while (!(await process.StandardOutput.ReadLineAsync().WaitAsync(Timeout))!.Contains("\"ready\"", StringComparison.Ordinal)) { }

        Assert.False(HandlesSignal($"{process.Id}", signal: 1));
        SendSignal("HUP", process.Id);
        SendSignal("TERM", process.Id);
        await process.WaitForExitAsync().WaitAsync(Timeout);
        Assert.Equal(0, process.ExitCode);
    }

    // The cases run concurrently, because each waits for the grace period.
    [PeerFact(Need.Linux, Need.Root)]
    [Trait("Category", "Slow")]
    public Task Pid_1_exits_on_a_signal_during_startup() =>
        Task.WhenAll(AssertPid1ExitsAsync("TERM", 143), AssertPid1ExitsAsync("INT", 130), AssertPid1ExitsAsync("HUP", 129));

    private async Task AssertPid1ExitsAsync(string signal, int code)
    {
        // The configuration file is a pipe that is never written, so startup blocks.
        var pipe = _folder.At($"{signal}.properties");
        using (var mkfifo = Run("mkfifo", pipe))
        {
            await mkfifo.WaitForExitAsync().WaitAsync(Timeout);
        }

        using var container = Run("unshare", ["--pid", "--fork", "--kill-child", .. DefaultSignalCommand, "start", pipe]);
        try
        {
            // Opening the pipe completes when the broker opens it for reading.
            await using var open = await Task.Run(() => new FileStream(pipe, FileMode.Open, FileAccess.Write)).WaitAsync(Timeout);
            var first = File.ReadAllText($"/proc/{container.Id}/task/{container.Id}/children").Trim();
            SendSignal(signal, int.Parse(first));
            await container.WaitForExitAsync().WaitAsync(Timeout);
            Assert.Equal(code, container.ExitCode);
            Assert.Contains("during startup", await container.StandardError.ReadToEndAsync());
        }
        finally
        {
            container.Kill();
        }
    }

    [PeerFact(Need.Linux, Need.Root)]
    [Trait("Category", "Slow")]
    public async Task Launcher_loses_no_signal_before_the_broker_installs_its_handlers()
    {
        // Sets up the launcher with the executable under test, and with older sources so that it does not rebuild.
        File.Copy(Checkout.At("barnabas"), _folder.At("barnabas"));
        Directory.CreateDirectory(_folder.At("src"));
        Directory.CreateDirectory(_folder.At("artifacts"));
        Directory.CreateSymbolicLink(Path.Combine(_folder.Path, "artifacts", "barnabas"), Path.GetDirectoryName(ProgramTests.Program)!);
        foreach (var source in new[] { "global.json", "Directory.Build.props", "Directory.Packages.props", ".editorconfig" })
        {
            File.WriteAllText(_folder.At(source), "");
            File.SetLastWriteTimeUtc(_folder.At(source), DateTime.UnixEpoch);
        }

        for (var delayMs = 0; delayMs < 200; delayMs += 20)
        {
            using var container = Run(
                "unshare",
                "--pid",
                "--fork",
                "--kill-child",
                "env",
                "BARNABAS_BUILD=managed",
                _folder.At("barnabas"),
                "start",
                "--listen",
                "127.0.0.1:0",
                "--data",
                Data
            );
            try
            {
                var first = "";
                await TestServer.Until(() => (first = File.ReadAllText($"/proc/{container.Id}/task/{container.Id}/children").Trim()) != "");
                await TestServer.Until(() => HandlesSignal(first, signal: 15));
                await Task.Delay(delayMs);
                SendSignal("TERM", int.Parse(first));
                await container.WaitForExitAsync().WaitAsync(Timeout);
            }
            finally
            {
                container.Kill();
            }
        }
    }

    private static Process Run(string program, params string[] arguments) =>
        Programs.Start(
            new ProcessStartInfo(program, arguments)
            {
                RedirectStandardOutput = true,
                RedirectStandardError = true,
                RedirectStandardInput = true,
            }
        )!;

    private static bool HandlesSignal(string process, int signal)
    {
        var caught = File.ReadLines($"/proc/{process}/status").First(line => line.StartsWith("SigCgt:", StringComparison.Ordinal));
        return (Convert.ToUInt64(caught["SigCgt:".Length..].Trim(), 16) & (1UL << (signal - 1))) != 0;
    }

    private static void SendSignal(string signal, int process)
    {
        using var kill = Run("kill", $"-{signal}", process.ToString());
        kill.WaitForExit();
    }
}
