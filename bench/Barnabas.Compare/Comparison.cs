using System.Collections.Concurrent;
using System.ComponentModel;
using System.Diagnostics;
using System.Net.Sockets;
using System.Security.Authentication;
using Barnabas.Compare.Workloads;
using Barnabas.Compare.Workloads.DotNet;
using Barnabas.Compare.Workloads.Encoded;
using Barnabas.Compare.Workloads.Ordinary;

namespace Barnabas.Compare;

/// <summary>
/// Runs the selected workloads on the brokers in turn, and removes their processes and data afterwards. Owned by the main thread.
/// </summary>
/// <param name="options">The command line.</param>
/// <param name="lane">Above 0 for the additional instances that --parallel needs, each of which another thread owns.</param>
internal sealed class Comparison(Options options, int lane = 0) : IDisposable
{
    private const long MiB = 1 << 20;
    private const int SettleStepMs = 50,
        MaxSettleSteps = 40;

    private readonly string _folder = Path.Combine(options.Data, $"compare-{Environment.ProcessId}{(lane > 0 ? $"-{lane}" : "")}");
    private readonly BarnabasBuild? _build = options.UsesBarnabas ? BarnabasBuild.Read(options.Program) : null;
    private readonly List<Contender> _running = [];
    private readonly List<MemoryLimit> _limits = [];
    private BrokerSetup? _setup;
    private JavaClients? _clients;

    /// <summary>The results of the workloads that have completed.</summary>
    public Results Results { get; } = Results.Empty();

    /// <summary>Returns whether an exception comes from a broker, the disk or the system, rather than from a bug.</summary>
    public static bool IsEnvironmentFailure(Exception error) =>
        error
            is InvalidOperationException
                or IOException
                or SocketException
                or UnauthorizedAccessException
                or Win32Exception
                or HttpRequestException
                or TaskCanceledException
                or AuthenticationException
                or Client.BarnabasException;

    /// <summary>Runs the workloads, and saves the results after each. A failed workload does not stop the others.</summary>
    /// <returns>The exit code.</returns>
    public int Run()
    {
        var saved = File.Exists(options.Output) ? Results.Load(options.Output) : Results.Empty();
        var (watch, failed) = (Stopwatch.StartNew(), new ConcurrentQueue<string>());
        var waiting = new ConcurrentQueue<Workload>(options.Workloads.OrderBy(each => options.Parallelism > 1 ? -each.MaxSeconds : 0));
        void Save(Workload workload, WorkloadResult result)
        {
            lock (saved)
            {
                Results.Workloads[workload.Name] = saved.Workloads[workload.Name] = result;
                ConsoleReport.Print(workload, result);
                saved.Save(options.Output);
            }
        }

        var others = Enumerable.Range(1, options.Parallelism - 1).Select(number => new Comparison(options, number)).ToList();
        var running = others.ConvertAll(other =>
            Task.Factory.StartNew(() => other.RunLane(waiting, failed, watch, Save), TaskCreationOptions.LongRunning)
        );
        try
        {
            RunLane(waiting, failed, watch, Save);
            Task.WhenAll(running).GetAwaiter().GetResult();
        }
        finally
        {
            // A lane's folder contains mounted disks until its workload has ended.
            waiting.Clear();
            Task.WaitAny(Task.WhenAll(running));
            others.ForEach(other => other.Dispose());
        }

        var outcome =
            Wait.IsInterrupted ? "interrupted"
            : !failed.IsEmpty ? $"{string.Join(", ", failed)} failed"
            : "done";
        Console.Error.WriteLine($"[{watch.Elapsed:h\\:mm\\:ss}] {outcome}{(Results.Workloads.Count > 0 ? $"; see {options.Output}" : "")}");
        return Wait.IsInterrupted ? 130 : Math.Min(failed.Count, 1);
    }

    public void Dispose()
    {
        _clients?.Dispose();
        StopBrokers();
        ChildProcess.KillAll();
        if (Directory.Exists(_folder))
        {
            Directory.Delete(_folder, recursive: true);
        }
    }

    private void RunLane(
        ConcurrentQueue<Workload> waiting,
        ConcurrentQueue<string> failed,
        Stopwatch watch,
        Action<Workload, WorkloadResult> save
    )
    {
        Directory.CreateDirectory(_folder);
        while (!Wait.IsInterrupted && waiting.TryDequeue(out var workload))
        {
            try
            {
                Console.Error.WriteLine($"[{watch.Elapsed:h\\:mm\\:ss}] {workload.Name}: {workload.Label}");
                save(workload, Measure(workload));
            }
            catch (NotSupportedException reason)
            {
                Console.Error.WriteLine($"compare: skipped {workload.Name}: {reason.Message}");
                StopBrokers();
            }
            catch (Exception error) when (Wait.IsInterrupted || IsEnvironmentFailure(error))
            {
                if (!Wait.IsInterrupted)
                {
                    failed.Enqueue(workload.Name);
                    Console.Error.WriteLine($"compare: {workload.Name} failed: {error.Message}");
                }

                StopBrokers();
            }
        }
    }

    private WorkloadResult Measure(Workload workload)
    {
        string?[] candidates =
        [
            options.UsesBarnabas ? Contender.Barnabas : null,
            options.Baseline is not null || (options.BaselineClient is not null && workload is ClientWorkload) ? Contender.Baseline : null,
            options.UsesKafka && workload.Setup.Peer is not null ? Contender.Kafka : null,
        ];
        var (names, setup) = (candidates.OfType<string>().ToArray(), workload.Setup);
        if (names.Contains(Contender.Kafka))
        {
            workload.RequirePeer();
        }

        var hasKafka = setup.IncludesKafka && options.UsesKafka;
        var result = new WorkloadResult
        {
            Machine = Linux.DescribeMachine(),
            Barnabas = _build,
            Parallelism = workload.IsIsolated ? options.Parallelism : null,
            Scale = options.Scale,
            Seconds = workload.IsTimed ? options.Seconds : null,
            Settings = options.Settings,
            Kafka = hasKafka ? BrokerProgram.GetKafkaVersion() : null,
            HeapMiB = options.UsesKafka && workload.SetsPeerHeap ? options.GetHeapMiB(setup) : null,
            WarmUpLimitSeconds = options.WarmUpSeconds,
        };

        // Kafka's heap and code do not fit in less than 1 GiB.
        var limitBytes = (long)(setup.MemoryLimitBytes * options.Scale);
        limitBytes = limitBytes == 0 ? 0 : Math.Max(limitBytes, hasKafka ? 1024 * MiB : 256 * MiB);
        foreach (var together in names.Chunk(setup.RunsAlone ? 1 : names.Length))
        {
            if (setup != _setup || setup.RunsAlone)
            {
                StopBrokers();
            }

            RequireSpace(together.Length * setup.Nodes * workload.GetDiskBytes(options.Scale, limitBytes));
            if (_setup is null)
            {
                _setup = setup;
                Array.ForEach(together, name => StartBrokers(name, setup, limitBytes));
                ForEach(contender => WarmUpJvms(workload, contender));
            }

            ForEach(workload.Prepare);

            // The peer comes last, so the result keeps its warm-up.
            ForEach(contender => result.WarmUp = Warm(workload, contender));
            MeasureRounds(workload, result);
            ForEach(contender => CleanUp(workload, contender));
        }

        return result;
    }

    private void MeasureRounds(Workload workload, WorkloadResult result)
    {
        var (kafkaSeconds, pauseSeconds) = (0.0, 0.0);
        for (var round = 0; round < (options.Rounds ?? workload.Rounds); round++)
        {
            // The order rotates, so that no broker always runs after the same one.
            for (var turn = 0; turn < _running.Count; turn++)
            {
                var contender = _running[(round + turn) % _running.Count];
                (contender.Seconds, contender.IsWarmingUp) = (options.Seconds, false);
                Settle();
                var pausedBefore = BrokerProgram.ReadGcPauseSeconds(_folder);
                var seconds = Wait.Time(() => Attribute(contender, () => result.Add(contender.Name, workload.Run(contender))));
                if (contender.IsPeer && workload.Setup.IncludesKafka && !workload.IsIsolated)
                {
                    kafkaSeconds += seconds * contender.Nodes.Length;
                    pauseSeconds += BrokerProgram.ReadGcPauseSeconds(_folder) - pausedBefore;
                    result.GcPausePercent = Math.Round(100 * pauseSeconds / kafkaSeconds, 1);
                }
            }
        }
    }

    // A JVM compiles a method fully only after thousands of calls, which a slow load or one with large requests takes minutes to reach.
    private void WarmUpJvms(Workload next, Contender contender)
    {
        var usesJava = Catalog.GetSection(next).UsesJavaClients;
        if (next.Setup.IsStarted && (usesJava || (contender.IsPeer && next.Setup.IncludesKafka)))
        {
            var workload = usesJava ? OrdinaryCatalog.CreateJvmWarmUp(next.Setup) : EncodedCatalog.CreateJvmWarmUp(next.Setup);
            workload.Prepare(contender);
            if (Warm(workload, contender) is { Seconds: > 0 } warmUp)
            {
                Console.Error.WriteLine($"          Kafka's warm-up with small requests: {warmUp}");
            }

            // Otherwise, a contender that runs alone and first would have slower clients than the later ones.
            if (usesJava && options.WarmUpSeconds > 0 && contender.Clients.WarmUp is null)
            {
                contender.Clients.WarmUp = WarmUp.RunClients(workload, contender, options.WarmUpSeconds);
                Console.Error.WriteLine($"          The Java clients' warm-up: {contender.Clients.WarmUp}");
            }

            CleanUp(workload, contender);
        }
    }

    // Returns the warm-up of a peer. Barnabas is compiled in advance, and runs the workload once.
    private WarmUp? Warm(Workload workload, Contender contender)
    {
        (contender.Seconds, contender.IsWarmingUp) = (options.Seconds / 2, true);
        var warmUp =
            workload.NeedsWarmUp && options.WarmUpSeconds > 0
                ? WarmUp.Run(workload, contender, contender.IsPeer ? options.WarmUpSeconds : 0)
                : new WarmUp(0, IsCutShort: workload.NeedsWarmUp);
        return contender.IsPeer ? warmUp : null;
    }

    private static void CleanUp(Workload workload, Contender contender)
    {
        workload.CleanUp(contender);
        contender.EndWorkload();
    }

    // Waits until the previous run has no more effect: its data is written back, and the brokers are idle or 2 s have passed.
    private void Settle()
    {
        Linux.SyncFileSystem(_folder);
        double GetCpuMs() => _running.Sum(contender => contender.CpuSeconds() * 1000);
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

    private void StartBrokers(string name, BrokerSetup setup, long limitBytes)
    {
        var executable = (name == Contender.Baseline ? options.Baseline : null) ?? options.Program ?? BrokerProgram.BuiltProgram;
        var program =
            name == Contender.Kafka && setup.IncludesKafka
                ? BrokerProgram.Kafka(options.GetHeapMiB(setup))
                : BrokerProgram.Barnabas(executable);
        if (limitBytes > 0)
        {
            _limits.Add(new MemoryLimit($"barnabas-compare-{Environment.ProcessId}-{name}", limitBytes));
            program = program with { Server = [.. _limits[^1].Launcher, .. program.Server] };
        }

        var contender = new Contender(name, BenchBroker.CreateCluster(program, setup, Path.Combine(_folder, name)))
        {
            Program = executable,
            Commands = program,
            Settings = options.Settings ?? "",
            ClientDriver = (name == Contender.Baseline ? options.BaselineClient : null) ?? typeof(ClientDriver).Assembly.Location,
            Clients = _clients ??= new JavaClients(_folder),
            Scale = options.Scale,
            HeapMiB = options.GetHeapMiB(setup),
            MemoryLimitBytes = limitBytes,
        };
        _running.Add(contender);
        Array.ForEach(contender.Nodes, node => node.Configure(contender.Settings));
        if (setup.IsStarted)
        {
            Attribute(contender, contender.Start);
        }
    }

    private void StopBrokers()
    {
        // The client JVM stays warm, unless a failed workload has left clients in it.
        if (_clients is { IsOpen: true })
        {
            _clients.Dispose();
        }

        _running.ForEach(contender => contender.Dispose());
        _running.Clear();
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

    private void ForEach(Action<Contender> action) => _running.ForEach(contender => Attribute(contender, () => action(contender)));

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
            var suspect = contender.Nodes.FirstOrDefault(node => !node.IsRunning) ?? contender.Broker;
            var lines = suspect.RecentOutput;
            var output = error.Message.Contains(lines, StringComparison.Ordinal) ? "" : $". Its last output:\n{lines}";
            throw new InvalidOperationException($"{contender.Name}: {error.Message}{space}{output}", error);
        }
    }
}
