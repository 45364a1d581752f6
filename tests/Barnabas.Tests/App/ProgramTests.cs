using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Barnabas.Shared;

namespace Barnabas.Tests.App;

/// <summary>Runs the executable in separate processes.</summary>
public sealed class ProgramTests : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Version_and_help_are_printed()
    {
        Assert.Equal((0, $"barnabas {Barnabas.App.ProgramVersion.Text}\n", ""), await Run("version"));
        Assert.Contains("--insecure-allow-public", (await Run("help", "start")).Output);
        Assert.Contains("start", (await Run("help")).Output);
    }

    [Theory]
    [InlineData("start has no option --port; did you mean --listen?", "start", "--port", "9092")]
    [InlineData("unknown command 'topics'; did you mean 'topic'?", "help", "topics")]
    [InlineData("unknown command 'teleport'; the commands are start, console, topic, produce, consume, ", "teleport")]
    [InlineData("unknown command 'strat'; did you mean 'start'?", "strat")]
    [InlineData("--bogus", "version", "--bogus")]
    [InlineData("is a directory; specify a properties file, or use --data", "start", "/")]
    [InlineData("file 9092 does not exist; to listen on that address, use --listen 9092", "start", "9092")]
    [InlineData("does not exist; specify a properties file", "start", "no-such.properties")]
    public async Task Usage_error_is_reported_in_one_line(string explanation, params string[] arguments)
    {
        var (code, output, errors) = await Run(arguments);
        Assert.Equal((1, ""), (code, output));
        Assert.Contains(explanation, Assert.Single(errors.TrimEnd('\n').Split('\n')));
    }

    [Fact]
    public async Task Configuration_error_is_one_line_with_exit_code_1()
    {
        var file = _folder.At("server.properties");
        File.WriteAllText(file, "\nlog.retension.ms=5");
        var (code, output, errors) = await Run("start", file, "--strict");
        Assert.Equal((1, ""), (code, output));
        Assert.Equal($"barnabas: {file}, line 2: unknown key 'log.retension.ms' has no effect; did you mean 'log.retention.ms'?\n", errors);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task CLUSTER_ID_applies_only_to_a_new_cluster()
    {
        var data = _folder.At("d");
        string[] arguments = ["start", "--listen", "0", "--data", data, "--config", "foo.bar=1"];
        foreach (var (id, warnings) in new[] { ("MkU3OEVBNTcwNTJENDM2Qk", 1), ("MkU3OEVBNTcwNTJENDM2Qk", 1), ("another", 2) })
        {
            using var process = Start([new("CLUSTER_ID", id)], arguments);
            var messages = new List<string>();
            await WaitUntilReady(process, messages.Add);
            process.Kill();
            await process.WaitForExitAsync().WaitAsync(Timeout);
            Assert.Contains("--config: unknown key 'foo.bar' has no effect", messages);
            Assert.Equal(
                warnings - 1,
                messages.Count(message =>
                    message.StartsWith($"CLUSTER_ID is another, but {data} belongs to cluster MkU3OEVBNTcwNTJENDM2Qk and keeps that ID")
                )
            );
            Assert.Contains("cluster.id=MkU3OEVBNTcwNTJENDM2Qk\n", File.ReadAllText(Path.Combine(data, "meta.properties")));
        }
    }

    [Fact]
    public async Task Port_in_use_is_one_line_with_a_stack_trace_only_if_verbose()
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        string[] arguments = ["start", "--listen", taken.LocalEndpoint.ToString()!, "--data", _folder.At("d")];
        var (code, _, errors) = await Run(arguments);
        Assert.Equal(1, code);
        Assert.Contains("the port is in use; stop the process that uses the port", errors);
        Assert.Single(errors.TrimEnd('\n').Split('\n'));
        Assert.Contains("   at ", (await Run([.. arguments, "--verbose"])).Errors);
    }

    [Fact]
    public async Task Broker_logs_ready_as_json_accepts_connections_and_stops_on_SIGTERM()
    {
        using var process = Start("start", "--listen", "127.0.0.1:0", "--data", _folder.At("d"));
        var address = await WaitUntilReady(process);
        using (var client = new TcpClient())
        {
            await client.ConnectAsync(address).WaitAsync(Timeout);
        }

        using var kill = Programs.Start("kill", ["-TERM", process.Id.ToString()]);
        await process.WaitForExitAsync().WaitAsync(Timeout);
        Assert.Equal(0, process.ExitCode);
        Assert.Equal("", await process.StandardError.ReadToEndAsync());
    }

    [Theory]
    [InlineData("epoll", true)]
    [InlineData("sockets", false)]
    [ConfigKey("barnabas.network.transport")]
    [Trait("Category", "Slow")]
    public async Task Network_threads_wait_in_epoll_only_with_the_epoll_transport(string transport, bool waitsInEpoll)
    {
        using var process = Start(
            "start",
            "--listen",
            "127.0.0.1:0",
            "--data",
            _folder.At("d"),
            "--config",
            $"barnabas.network.transport={transport}"
        );
        var address = await WaitUntilReady(process);
        using var client = new TcpClient();
        await client.ConnectAsync(address).WaitAsync(Timeout);
        var thread = ProcessThreads.Read(process.Id, "comm").First(t => t.Text == "io-0\n").Directory;

        // The thread may be about to wait, or briefly blocked on a lock.
        var waiting = Polling.Retry(
            () => File.ReadAllText(Path.Combine(thread, "wchan")),
            channel => channel == "0" || (waitsInEpoll && !channel.Contains("epoll", StringComparison.Ordinal))
        );
        Assert.Equal(waitsInEpoll, waiting.Contains("epoll", StringComparison.Ordinal));
        process.Kill();
        await process.WaitForExitAsync().WaitAsync(Timeout);
    }

    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task Startup_time_excludes_the_time_before_exec()
    {
        const int BeforeMs = 4000;
        var clock = Stopwatch.StartNew();
        using var process = Launch(
            "/bin/sh",
            ["-c", $"sleep {BeforeMs / 1000}; exec \"$0\" \"$@\"", Program, "start", "--listen", "127.0.0.1:0", "--data", _folder.At("d")]
        );
        var readyMs = (await ReadReadyLine(process)).GetProperty("readyMs").GetInt64();
        Assert.InRange(readyMs, 0, clock.ElapsedMilliseconds - BeforeMs + 20); // The kernel counts in steps of 10 ms.
        process.Kill();
        await process.WaitForExitAsync().WaitAsync(Timeout);
    }

    private static async Task<IPEndPoint> WaitUntilReady(Process process, Action<string>? onMessage = null) =>
        IPEndPoint.Parse((await ReadReadyLine(process, onMessage)).GetProperty("clients")[0].GetString()!);

    private static async Task<JsonElement> ReadReadyLine(Process process, Action<string>? onMessage = null)
    {
        while (true)
        {
            var line = JsonDocument.Parse((await process.StandardOutput.ReadLineAsync().WaitAsync(Timeout))!).RootElement;
            onMessage?.Invoke(line.GetProperty("message").GetString()!);
            if (line.GetProperty("message").GetString() == "ready")
            {
                return line;
            }
        }
    }

    /// <summary>
    /// The executable under test: BARNABAS_PROGRAM if set (the native build in a full run of ./test), otherwise the managed build.
    /// </summary>
    internal static string Program { get; } =
        Environment.GetEnvironmentVariable("BARNABAS_PROGRAM")
        ?? Path.Combine(AppContext.BaseDirectory, OperatingSystem.IsWindows() ? "barnabas.exe" : "barnabas");

    internal static Process Start(params string[] arguments) => Start([], arguments);

    private static Process Start(KeyValuePair<string, string>[] environment, string[] arguments) => Launch(Program, arguments, environment);

    private static Process Launch(string program, string[] arguments, params KeyValuePair<string, string>[] environment)
    {
        var info = new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true, RedirectStandardError = true };
        foreach (var name in info.Environment.Keys.Where(name => name.StartsWith("KAFKA_", StringComparison.Ordinal)).ToList())
        {
            info.Environment.Remove(name);
        }

        info.Environment.Remove("CLUSTER_ID");
        foreach (var (name, value) in environment)
        {
            info.Environment[name] = value;
        }

        return Programs.Start(info);
    }

    private static async Task<(int Code, string Output, string Errors)> Run(params string[] arguments)
    {
        using var process = Start(arguments);
        var output = process.StandardOutput.ReadToEndAsync();
        var errors = process.StandardError.ReadToEndAsync();
        await process.WaitForExitAsync().WaitAsync(Timeout);
        return (process.ExitCode, await output, await errors);
    }
}
