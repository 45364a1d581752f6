using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;
using Barnabas.Compare;
using Barnabas.Compare.Workloads;
using Barnabas.Compare.Workloads.DotNet;
using Barnabas.Compare.Workloads.Outages;

if (args is [ClientDriver.Command])
{
    await ClientDriver.RunAsync();
    return 0;
}

try
{
    if (args is [OutageRound.Command, var plan])
    {
        await OutageRound.RunAsync(plan);
        return 0;
    }

    if (args.Intersect(["-h", "--help"]).Any())
    {
        Console.WriteLine(Options.Usage);
        return 0;
    }

    var options = Options.Parse(args);
    if (options.Checks)
    {
        var stale = new Publication(options.Checkout).FindStaleFiles();
        stale.ForEach(file =>
            Console.Error.WriteLine(
                $"compare: {file} differs from {Publication.ResultsFile}. Run: bench/compare --from {Publication.ResultsFile} --publish"
            )
        );
        return stale.Count == 0 ? 0 : 1;
    }

    var (results, exitCode) = options.From is { } file ? (Results.Load(file), 0) : Measure(options);
    if (options.From is not null)
    {
        results
            .Workloads.Keys.Except(options.Workloads.Select(workload => workload.Name))
            .ToList()
            .ForEach(name => results.Workloads.Remove(name));
        foreach (var workload in options.Workloads.Where(workload => results.Workloads.ContainsKey(workload.Name)))
        {
            ConsoleReport.Print(workload, results.Workloads[workload.Name]);
        }
    }

    if (options.Publishes && exitCode == 0)
    {
        new Publication(options.Checkout).Publish(results);
        Console.WriteLine($"Updated {Publication.ResultsFile}, the tables and the charts.");
    }
    else if (options.Publishes && results.Workloads.Count > 0)
    {
        // The output file also has the results of earlier runs.
        var command = $"bench/compare --from {options.Output} --only {string.Join(',', results.Workloads.Keys)} --publish";
        var checkout = options.Checkout == BrokerProgram.RepositoryRoot ? "" : $" --checkout {options.Checkout}";
        Console.Error.WriteLine($"compare: nothing was published. To publish the completed workloads: {command}{checkout}");
    }

    return exitCode;
}
catch (Exception error) when (error is UsageException || Comparison.IsEnvironmentFailure(error))
{
    Console.Error.WriteLine($"compare: {error.Message}");
    return error is UsageException ? 2 : 1;
}

static (Results Results, int ExitCode) Measure(Options options)
{
    if (!OperatingSystem.IsLinux())
    {
        throw new InvalidOperationException("measuring needs Linux, which reports the brokers' CPU time and page cache");
    }

    if (options.Workloads.FirstOrDefault(workload => Catalog.GetSection(workload).UsesJavaClients) is { } first)
    {
        RequireKafka("javac", $". The workload {first.Name} uses Kafka's Java clients.");
    }
    else if (options.UsesKafka && options.Workloads.Any(workload => workload.Setup.IncludesKafka))
    {
        RequireKafka("java", ", or pass --no-kafka.");
    }

    if (options.Program is null && options.UsesBarnabas)
    {
        Run(Path.Combine(BrokerProgram.RepositoryRoot, "bench/build"), [], showsErrors: true);
    }

    static void Interrupt(PosixSignalContext context)
    {
        context.Cancel = true;
        Wait.Interrupt();
        ChildProcess.KillAll();
    }

    using PosixSignalRegistration interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Interrupt),
        terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Interrupt),
        hangUp = PosixSignalRegistration.Create(PosixSignal.SIGHUP, Interrupt);
    using var comparison = new Comparison(options);
    var exitCode = comparison.Run();
    return (comparison.Results, exitCode);
}

static void RequireKafka(string tool, string advice)
{
    try
    {
        Run(Path.Combine(Path.GetDirectoryName(BrokerProgram.GetJava()[0])!, tool), ["-version"], showsErrors: false);
    }
    catch (InvalidOperationException error)
    {
        throw new UsageException($"{error.Message}{advice}");
    }
    catch (Win32Exception)
    {
        throw new UsageException($"{tool} was not found. Put a JDK 17 or later on the PATH or in JAVA_HOME{advice}");
    }
}

static void Run(string program, string[] arguments, bool showsErrors)
{
    var start = new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true, RedirectStandardError = !showsErrors };
    using var process = Process.Start(start)!;
    process.WaitForExit();
    if (process.ExitCode != 0)
    {
        throw new InvalidOperationException($"'{program}' failed");
    }
}
