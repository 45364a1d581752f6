using System.Globalization;
using System.Text.Json.Nodes;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Capture;

/// <summary>The capture <c>shop</c>, operated through the built program. Owned by one test.</summary>
internal sealed class TestCapture(BrokerProcess broker, params string[] settings) : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly List<CaptureInstance> _instances = [];

    /// <summary>The output of every instance so far.</summary>
    public string Log =>
        string.Join(
            '\n',
            _instances.Select(instance => $"instance {instance.Process.Id}:\n{instance.Process.Output}{instance.Process.Errors}")
        );

    /// <summary>Writes a properties file with additional lines, and returns its path.</summary>
    public string WriteFile(params string[] lines)
    {
        var path = _folder.At($"{Guid.NewGuid():N}.properties");
        File.WriteAllLines(path, ["name=shop", @"tables=shop\\..*", $"kafka.bootstrap.servers={broker.Bootstrap}", .. settings, .. lines]);
        return path;
    }

    /// <summary>Starts an instance, by default of the built program.</summary>
    public CaptureInstance Start(string? program = null)
    {
        var port = Ports.Take();
        var process = ChildProcess.Start(program ?? Checkout.Program, ["capture", "run", WriteFile($"http.listen={port}")]);
        _instances.Add(new CaptureInstance(process, port));
        return _instances[^1];
    }

    /// <summary>Runs <c>check</c>, <c>reset</c> or <c>delete</c>.</summary>
    public CommandResult RunWithFile(string command, params string[] options) =>
        Command.Run(Checkout.Program, ["capture", command, WriteFile(), .. options]);

    /// <summary>Runs <c>status</c> or <c>snapshot</c>.</summary>
    public CommandResult Run(params string[] arguments) => Command.Run(Checkout.Program, ["capture", .. arguments, "-b", broker.Bootstrap]);

    /// <summary>Polls the JSON status until it meets a condition, and returns that status.</summary>
    public JsonNode WaitForStatus(Func<JsonNode, bool> condition)
    {
        JsonNode? status = null;
        Polling.Until(() =>
        {
            ThrowIfFailed();
            var result = Run("status", "shop", "-o", "jsonl");
            return result.ExitCode == 0 && condition(status = JsonNode.Parse(result.Text)!);
        });
        return status!;
    }

    /// <summary>Fails the test if an instance has exited although the test has not stopped it.</summary>
    public void ThrowIfFailed()
    {
        foreach (var failed in _instances.Where(instance => !instance.IsExitExpected && instance.Process.HasExited))
        {
            Assert.Fail($"an instance exited with {failed.Process.WaitForExit()}: {failed.Process.Errors}");
        }
    }

    public void Dispose()
    {
        _instances.ForEach(instance => instance.Process.Dispose());
        _folder.Dispose();
    }
}

/// <summary>One process of <c>barnabas capture run</c>. Owned by one test.</summary>
internal sealed record CaptureInstance(ChildProcess Process, int HttpPort)
{
    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = Polling.Limit };

    public bool IsExitExpected { get; set; }

    public bool IsPublishing => Get("/health") is "200 streaming" or "200 snapshot";

    /// <summary>Returns the status code and the body, or null if the port is closed.</summary>
    public string? Get(string path)
    {
        try
        {
            using var response = Http.GetAsync($"http://127.0.0.1:{HttpPort}{path}").GetAwaiter().GetResult();
            return $"{(int)response.StatusCode} {response.Content.ReadAsStringAsync().GetAwaiter().GetResult().Trim()}";
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }

    /// <summary>Returns the value of a metric, named without its prefix, or 0 if it is absent.</summary>
    public double GetMetric(string name) =>
        (Get("/metrics") ?? "")
            .Split('\n')
            .Where(line => line.StartsWith($"barnabas_capture_{name}{{", StringComparison.Ordinal))
            .Sum(line => double.Parse(line.Split(' ')[^1], CultureInfo.InvariantCulture));

    /// <summary>Sends a signal, and returns the exit code.</summary>
    public int Stop(int signal = ChildProcess.SigTerm)
    {
        IsExitExpected = true;
        Process.Signal(signal);
        return Process.WaitForExit();
    }
}
