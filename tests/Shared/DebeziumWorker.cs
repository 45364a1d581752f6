using System.Collections.Concurrent;
using System.Diagnostics;

namespace Barnabas.Shared;

/// <summary>
/// Debezium 3.3 in a standalone worker of Kafka Connect. Skips the test if either is absent. Owned by the test that started it.
/// </summary>
internal sealed class DebeziumWorker : IDisposable
{
    private readonly ConcurrentQueue<string?> _log = [];
    private readonly string _folder;
    private readonly Process _process;

    /// <summary>Starts the worker.</summary>
    /// <param name="bootstrap">The brokers.</param>
    /// <param name="connectors">The lines of each connector's properties file.</param>
    public DebeziumWorker(string bootstrap, IEnumerable<string[]> connectors)
    {
        Needs.Require(Need.Debezium);
        _folder = Directory.CreateTempSubdirectory("barnabas-debezium-").FullName;
        var start = new ProcessStartInfo(Checkout.At("tests/kafka/debezium"), [bootstrap, _folder])
        {
            RedirectStandardError = true,
            Environment =
            {
                ["BARNABAS_KAFKA_CLASSPATH"] = ApacheKafka.ClassPath,
                ["BARNABAS_DEBEZIUM_CLASSPATH"] = Path.Join(FindJars(), "*"),
                ["KAFKA_JVM_OPTS"] = "-Xmx512m -XX:+UseSerialGC -XX:TieredStopAtLevel=1",
            },
        };
        foreach (var (index, lines) in connectors.Index())
        {
            start.ArgumentList.Add(Path.Join(_folder, $"connector-{index}.properties"));
            File.WriteAllLines(start.ArgumentList[^1], lines);
        }

        _process = Programs.Start(start);
        _process.ErrorDataReceived += (_, line) => _log.Enqueue(line.Data);
        _process.BeginErrorReadLine();
    }

    /// <summary>True if the worker has ended, or one of its tasks has failed permanently.</summary>
    public bool HasFailed => _process.HasExited || Log.Contains("unrecoverable exception", StringComparison.Ordinal);

    /// <summary>The worker's warnings and errors.</summary>
    public string Log => string.Join('\n', _log);

    /// <summary>Returns the folder that has the jars of the MariaDB and PostgreSQL connectors, or null.</summary>
    public static string? FindJars()
    {
        if (Environment.GetEnvironmentVariable("DEBEZIUM_HOME") is not { Length: > 0 } home)
        {
            return null;
        }

        var folder = Path.GetFullPath(home, Checkout.Root);
        return Directory.Exists(folder) && Has("mariadb") && Has("postgres") ? folder : null;

        bool Has(string connector) => Directory.EnumerateFiles(folder, $"debezium-connector-{connector}-3.3.*.jar").Any();
    }

    public void Dispose()
    {
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
        Directory.Delete(_folder, recursive: true);
    }
}
