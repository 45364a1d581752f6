using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;
using Barnabas.Compare;
using Barnabas.Compare.Reports;

try
{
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
        results.Workloads.ToList().ForEach(workload => ConsoleReport.Print(workload.Key, workload.Value));
    }

    if (options.Publishes && exitCode == 0)
    {
        new Publication(options.Checkout).Publish(results);
        Console.WriteLine($"Updated {Publication.ResultsFile}, the tables and the charts.");
    }
    else if (options.Publishes && results.Workloads.Count > 0)
    {
        Console.Error.WriteLine($"compare: nothing was published. To publish the rest: bench/compare --from {options.Output} --publish");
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

    if (options.UsesKafka)
    {
        RequireKafka();
    }

    if (options.Program is null)
    {
        Run(Path.Combine(BrokerProgram.RepositoryRoot, "bench/build"), [], showsErrors: true);
    }

    using var comparison = new Comparison(options);
    void Interrupt(PosixSignalContext context)
    {
        context.Cancel = true;
        comparison.Interrupt();
    }

    using PosixSignalRegistration interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Interrupt),
        terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Interrupt),
        hangUp = PosixSignalRegistration.Create(PosixSignal.SIGHUP, Interrupt);
    var exitCode = comparison.Run();
    return (comparison.Results, exitCode);
}

static void RequireKafka()
{
    try
    {
        Run(BrokerProgram.Kafka().Server[0], ["-version"], showsErrors: false);
    }
    catch (InvalidOperationException error)
    {
        throw new UsageException($"{error.Message}, or pass --no-kafka.");
    }
    catch (Win32Exception)
    {
        throw new UsageException("Kafka needs Java 17 or later. Put java on the PATH, set JAVA_HOME, or pass --no-kafka.");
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
