using System.Diagnostics;
using System.Net;
using System.Text;
using System.Text.Json;
using Barnabas.App.Output;
using Barnabas.App.Start;
using Barnabas.Broker.LocalCluster;
using Barnabas.Broker.Logging;

namespace Barnabas.App.LocalCluster;

/// <summary>
/// One of several nodes, in a process of its own that is started again when it dies. Owned by the task that <see cref="RunAsync"/> is; any
/// thread may ask it to stop.
/// </summary>
/// <param name="node">Which one.</param>
/// <param name="launch">What starts the process.</param>
/// <param name="log">Takes what the node logs, with its number.</param>
internal sealed class NodeProcess(FleetNode node, ProcessStartInfo launch, OperatorLog log)
{
    private const int DeathsMax = 5;
    private static readonly TimeSpan Steady = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private readonly OperatorLog _nodeLog = log.Of(node.Id);
    private readonly TaskCompletionSource<IPEndPoint?> _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _left = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _stopping = new();
    private readonly StringBuilder _complaint = new();
    private Process? _process;

    /// <summary>Before a node that died is started again.</summary>
    public TimeSpan Rest { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Completes when the node serves clients for the first time, with where it serves metrics.</summary>
    public Task<IPEndPoint?> Ready => _ready.Task;

    /// <summary>What a node has said that did not come up; read when <see cref="RunAsync"/> has ended.</summary>
    public string Complaint => _complaint.ToString().TrimEnd();

    /// <summary>Completes when the node leads nothing any more, after <see cref="Leave"/>.</summary>
    public Task Left => _left.Task;

    /// <summary>Runs the node until it is asked to end, does not come up at first, or has died too often in a row.</summary>
    public async Task RunAsync()
    {
        for (var deaths = 1; await RunOnceAsync().ConfigureAwait(false) is { } end && _ready.Task.IsCompleted; deaths++)
        {
            deaths = end.After > Steady ? 1 : deaths;
            if (deaths == DeathsMax)
            {
                log.Error("nodes", $"node {node.Id} has ended {DeathsMax} times in a row, now {end.How}, and is not started again: see why, and "
                    + "start all of them anew");
                return;
            }

            log.Warn("nodes", $"node {node.Id} has ended {end.How}; it starts again in {Rest.TotalSeconds} s, and the others go on");
            await Task.Delay(Rest, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Asks the node to have others lead in its place, and not to come again.</summary>
    public void Leave()
    {
        _stopping.Cancel();
        Tell(static input =>
        {
            input.WriteByte(0);
            input.Flush();
        });
    }

    /// <summary>Has the process end, cleanly.</summary>
    public void Close() => Tell(static input => input.Dispose());

    /// <summary>Ends the process at once.</summary>
    public void Kill()
    {
        lock (_lock)
        {
            _process?.Kill();
        }
    }

    private void Tell(Action<Stream> write)
    {
        lock (_lock)
        {
            try
            {
                write(_process?.StandardInput.BaseStream ?? Stream.Null);
            }
            catch (IOException)
            {
                // It has just ended.
            }
        }
    }

    // How the process has ended, and after what time; null where that was wanted.
    private async Task<(string How, TimeSpan After)?> RunOnceAsync()
    {
        var since = Stopwatch.GetTimestamp();
        Process process;
        lock (_lock)
        {
            if (_stopping.IsCancellationRequested)
            {
                return null;
            }

            process = _process = Process.Start(launch)!;
        }

        await Task.WhenAll(ReadLogAsync(process.StandardOutput), ReadErrorsAsync(process.StandardError), process.WaitForExitAsync())
            .ConfigureAwait(false);
        lock (_lock)
        {
            var code = process.ExitCode;
            _process = null;
            process.Dispose();
            return _stopping.IsCancellationRequested ? null
                : (code > 128 ? $"by signal {code - 128}" : $"with exit code {code}", Stopwatch.GetElapsedTime(since));
        }
    }

    private async Task ReadLogAsync(StreamReader lines)
    {
        while (await lines.ReadLineAsync().ConfigureAwait(false) is { } line)
        {
            try
            {
                using var json = JsonDocument.Parse(line);
                Take(json.RootElement);
            }
            catch (Exception fault) when (fault is JsonException or KeyNotFoundException or InvalidOperationException)
            {
                _nodeLog.Warn("output", line);
            }
        }
    }

    private void Take(JsonElement line)
    {
        var (source, message) = (line.GetProperty("source").GetString()!, line.GetProperty("message").GetString()!);
        if (source == "program" && message == ReadyCard.Ready)
        {
            var metrics = line.TryGetProperty("metrics", out var at) ? IPEndPoint.Parse(new Uri(at.GetString()!).Authority) : null;
            if (!_ready.TrySetResult(metrics))
            {
                log.Info("nodes", $"node {node.Id} serves clients again");
            }
        }
        else if (source == "program" && message == ParentPipe.Left)
        {
            if (_stopping.IsCancellationRequested)
            {
                _left.TrySetResult();
            }
            else
            {
                // Somebody has asked this node alone to end: it waits for no other.
                Close();
            }
        }
        else if (source != StartCommand.ConfigurationSource)
        {
            _nodeLog.HandOn(Enum.Parse<LogLevel>(line.GetProperty("level").GetString()!, ignoreCase: true), source, message,
                line.TryGetProperty("fault", out var fault) ? fault.GetString() : null);
        }
    }

    private async Task ReadErrorsAsync(StreamReader lines)
    {
        const string Program = "barnabas: ";
        while (await lines.ReadLineAsync().ConfigureAwait(false) is { } line)
        {
            var text = line.StartsWith(Program, StringComparison.Ordinal) ? line[Program.Length..] : line;
            if (_ready.Task.IsCompleted)
            {
                await Console.Error.WriteLineAsync($"{Program}node {node.Id}: {text}").ConfigureAwait(false);
            }
            else
            {
                // Others may say the same: the first one is heard.
                _complaint.Append(text).Append('\n');
            }
        }
    }
}
