using System.ComponentModel;
using System.Diagnostics;
using System.Net.Sockets;
using Barnabas.Compare.Reports;
using Barnabas.Compare.Workloads;

namespace Barnabas.Compare;

/// <summary>
/// Runs the selected workloads on the brokers in turn, and removes their processes and data afterwards. Owned by the main thread; any
/// thread may call <see cref="Interrupt"/>.
/// </summary>
internal sealed class Comparison(Options options) : IDisposable
{
    private const long MiB = 1 << 20;
    private const int LimitedKafkaHeapMiB = 512,
        JvmWarmUpFactor = 3,
        MaxWarmUpRuns = 20,
        SettleStepMs = 50,
        MaxSettleSteps = 40;

    // Deleted topics must not fill the disk, or be removed during a later measurement.
    private const string CommonSettings = "log.segment.delete.delay.ms=0 log.initial.task.delay.ms=0 auto.create.topics.enable=false";

    private readonly string _folder = Path.Combine(options.Data, $"compare-{Environment.ProcessId}");
    private readonly List<Contender> _running = [];
    private readonly List<MemoryLimit> _limits = [];
    private BrokerSetup? _setup;
    private volatile bool _isInterrupted;

    /// <summary>The results of the workloads that have completed.</summary>
    public Results Results { get; } = Results.Empty();

    /// <summary>Returns whether an exception comes from a broker, the disk or the system, rather than from a bug.</summary>
    public static bool IsEnvironmentFailure(Exception error) =>
        error is InvalidOperationException or IOException or SocketException or UnauthorizedAccessException or Win32Exception;

    /// <summary>Runs the workloads, and saves the results after each. A failed workload does not stop the others.</summary>
    /// <returns>The exit code.</returns>
    public int Run()
    {
        var saved = File.Exists(options.Output) ? Results.Load(options.Output) : Results.Empty();
        Directory.CreateDirectory(_folder);
        var (watch, failed) = (Stopwatch.StartNew(), new List<string>());
        foreach (var workload in options.Workloads.TakeWhile(_ => !_isInterrupted))
        {
            try
            {
                Console.Error.WriteLine($"[{watch.Elapsed:mm\\:ss}] {workload.Name}: {workload.Title}");
                var result = Measure(workload);
                Results.Workloads[workload.Name] = saved.Workloads[workload.Name] = result;
                ConsoleReport.Print(workload.Name, result);
                saved.Save(options.Output);
            }
            catch (NotSupportedException reason)
            {
                Console.Error.WriteLine($"compare: skipped {workload.Name}: {reason.Message}");
            }
            catch (Exception error) when (IsEnvironmentFailure(error))
            {
                if (!_isInterrupted)
                {
                    failed.Add(workload.Name);
                    Console.Error.WriteLine($"compare: {workload.Name} failed: {error.Message}");
                }

                StopBrokers();
            }
        }

        var outcome =
            _isInterrupted ? "interrupted"
            : failed.Count > 0 ? $"{string.Join(", ", failed)} failed"
            : "done";
        Console.Error.WriteLine($"[{watch.Elapsed:mm\\:ss}] {outcome}{(Results.Workloads.Count > 0 ? $"; see {options.Output}" : "")}");
        return _isInterrupted ? 130 : Math.Min(failed.Count, 1);
    }

    /// <summary>Kills the brokers, so that the current workload fails and <see cref="Run"/> returns.</summary>
    public void Interrupt()
    {
        lock (_running)
        {
            _isInterrupted = true;
            _running.ForEach(contender => contender.Broker.Kill());
        }
    }

    public void Dispose()
    {
        StopBrokers();
        if (Directory.Exists(_folder))
        {
            Directory.Delete(_folder, recursive: true);
        }
    }

    private WorkloadResult Measure(Workload workload)
    {
        string?[] candidates =
        [
            Contender.Barnabas,
            options.Baseline is null ? null : Contender.Baseline,
            options.UsesKafka && workload.Setup.IncludesKafka ? Contender.Kafka : null,
        ];
        var names = candidates.OfType<string>().ToArray();
        if (workload.Setup != _setup)
        {
            StopBrokers();
        }

        // Kafka's heap and code do not fit in less than 1 GiB.
        var limitBytes = (long)(workload.Setup.MemoryLimitBytes * options.Scale);
        limitBytes = limitBytes == 0 ? 0 : Math.Max(limitBytes, names.Contains(Contender.Kafka) ? 1024 * MiB : 256 * MiB);
        RequireSpace(names.Length * workload.GetDiskBytes(options.Scale, limitBytes));
        if (_setup is null)
        {
            Array.ForEach(names, name => StartBroker(name, workload.Setup, limitBytes));
            _setup = workload.Setup;
            _running.FindAll(contender => contender.Name == Contender.Kafka && contender.Broker.IsRunning).ForEach(WarmUpJvm);
        }

        _running.ForEach(contender => Attribute(contender, () => workload.Prepare(contender)));
        _running.ForEach(contender => WarmUp(workload, contender));
        var result = new WorkloadResult
        {
            Machine = Linux.DescribeMachine(),
            Scale = options.Scale,
            Kafka = names.Contains(Contender.Kafka) ? BrokerProgram.GetKafkaVersion() : null,
        };
        for (var round = 0; round < options.Rounds; round++)
        {
            // The order rotates, so that no broker always runs after the same one.
            for (var turn = 0; turn < _running.Count; turn++)
            {
                var contender = _running[(round + turn) % _running.Count];
                Settle();
                Attribute(contender, () => result.Add(contender.Name, workload.Run(contender)));
            }
        }

        _running.ForEach(contender => Attribute(contender, () => workload.CleanUp(contender)));
        return result;
    }

    // The JVM compiles a method fully only after thousands of calls, which a workload with large requests takes minutes to reach.
    private void WarmUpJvm(Contender kafka)
    {
        for (var watch = Stopwatch.StartNew(); watch.Elapsed.TotalSeconds < JvmWarmUpFactor * options.WarmUpSeconds; )
        {
            Attribute(kafka, () => Catalog.JvmWarmUp.Run(kafka));
        }
    }

    private void WarmUp(Workload workload, Contender contender)
    {
        var watch = Stopwatch.StartNew();
        for (var runs = 0; workload.NeedsWarmUp && runs < MaxWarmUpRuns; runs++)
        {
            Attribute(contender, () => workload.Run(contender));
            if (contender.Name != Contender.Kafka || watch.Elapsed.TotalSeconds >= options.WarmUpSeconds)
            {
                return;
            }
        }
    }

    // Waits until the previous run has no more effect: its data is written back, and the brokers are idle.
    private void Settle()
    {
        Linux.SyncFileSystem(_folder);
        double GetCpuMs() => _running.Where(contender => contender.Broker.IsRunning).Sum(other => other.Broker.CpuSeconds() * 1000);
        for (var step = 0; step < MaxSettleSteps; step++)
        {
            var beforeMs = GetCpuMs();
            Thread.Sleep(SettleStepMs);
            if (GetCpuMs() - beforeMs < SettleStepMs / 10.0)
            {
                return;
            }
        }
    }

    private void StartBroker(string name, BrokerSetup setup, long limitBytes)
    {
        var program = name switch
        {
            Contender.Kafka => limitBytes > 0 ? BrokerProgram.Kafka(LimitedKafkaHeapMiB) : BrokerProgram.Kafka(),
            Contender.Baseline => BrokerProgram.Barnabas(options.Baseline),
            _ => BrokerProgram.Barnabas(options.Program),
        };
        if (limitBytes > 0)
        {
            _limits.Add(new MemoryLimit($"barnabas-compare-{Environment.ProcessId}-{name}", limitBytes));
            program = program with { Server = [.. _limits[^1].Launcher, .. program.Server] };
        }

        var settings = $"{CommonSettings} {(name == Contender.Kafka ? setup.KafkaSettings : setup.BarnabasSettings)}";
        var contender = new Contender(name, new BenchBroker(program, Path.Combine(_folder, name), settings), options.Scale, limitBytes);
        lock (_running)
        {
            _running.Add(contender);
            if (_isInterrupted)
            {
                contender.Broker.Kill();
            }
        }

        if (setup.IsStarted)
        {
            Attribute(contender, () => contender.Broker.Start());
        }
    }

    private void StopBrokers()
    {
        lock (_running)
        {
            _running.ForEach(contender => contender.Broker.Dispose());
            _running
                .Where(contender => Directory.Exists(contender.Broker.Data))
                .ToList()
                .ForEach(contender => Directory.Delete(contender.Broker.Data, recursive: true));
            _running.Clear();
        }

        _limits.ForEach(limit => limit.Dispose());
        _limits.Clear();
        _setup = null;
    }

    private void RequireSpace(long bytes)
    {
        if (new DriveInfo(_folder).AvailableFreeSpace is var free && free < bytes)
        {
            throw new IOException(
                $"it needs {bytes / MiB:N0} MiB in {options.Data}, but {free / MiB:N0} MiB are free. Lower --scale, or pass --data."
            );
        }
    }

    // Adds the broker's name and output to a failure.
    private void Attribute(Contender contender, Action action)
    {
        try
        {
            action();
        }
        catch (Exception error) when (IsEnvironmentFailure(error))
        {
            var free = new DriveInfo(_folder).AvailableFreeSpace / MiB;
            var space = free < 1024 ? $" (only {free} MiB are free in {options.Data})" : "";
            var output = contender.Broker.RecentOutput is { Length: > 0 } lines ? $". Its last output:\n{lines}" : "";
            throw new InvalidOperationException($"{contender.Name}: {error.Message}{space}{output}", error);
        }
    }
}
