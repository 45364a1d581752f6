using System.Diagnostics;
using System.Globalization;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Capture;

/// <summary>
/// Kills and freezes a capture, its broker and its database under random changes. Every kind of fault occurs at least once.
/// BARNABAS_CAPTURE_SECONDS sets how long faults continue (8), and BARNABAS_SEED selects their order and the statements.
/// </summary>
[Trait("Category", "Slow")]
public sealed class CaptureKillTests(ITestOutputHelper output)
{
    private const int SessionTimeoutMs = 2000;

    private static readonly Dictionary<string, string> BrokerSettings = new()
    {
        ["num.partitions"] = "3",
        ["group.min.session.timeout.ms"] = $"{SessionTimeoutMs}",
    };

    private enum Fault
    {
        KillCapture,
        FreezeCapture,
        StopCapture,
        KillBroker,
        FreezeBroker,
        KillDatabase,
        FreezeDatabase,
    }

    [ProgramTheory]
    [InlineData(TestDatabase.MariaDb)]
    [InlineData(TestDatabase.MySql)]
    [InlineData(TestDatabase.PostgreSql)]
    public Task Replaying_the_topics_equals_the_tables_after_kills_and_freezes(string kind) =>
        RunAsync(kind, BrokerKind.Barnabas, Enum.GetValues<Fault>());

    // A restart of Kafka would take as long as the rest of the test.
    [ProgramFact(Need.LongRun)]
    public Task Replaying_the_topics_of_Apache_Kafka_equals_the_tables() =>
        RunAsync(TestDatabase.MariaDb, BrokerKind.Kafka, [.. Enum.GetValues<Fault>().Where(fault => fault != Fault.KillBroker)]);

    private async Task RunAsync(string kind, BrokerKind brokerKind, Fault[] faults)
    {
        var seed = ReadOption("BARNABAS_SEED") ?? Random.Shared.Next(int.MaxValue - 2);
        using var database = new TestDatabase(kind);
        output.WriteLine($"BARNABAS_SEED={seed}");
        using var broker = BrokerProcess.Start(brokerKind, BrokerSettings);
        using var capture = new TestCapture(
            broker,
            [.. database.Settings, $"kafka.session.timeout.ms={SessionTimeoutMs}", "kafka.heartbeat.interval.ms=200"]
        );
        using var stopping = new CancellationTokenSource();
        RandomWorkload.Prepare(database);
        RandomWorkload[] workloads = [new(database, seed + 1, changesSchema: true), new(database, seed + 2, changesSchema: false)];
        var writing = Task.WhenAll(
            workloads.Select(workload => Task.Factory.StartNew(() => workload.Run(stopping.Token), TaskCreationOptions.LongRunning))
        );
        try
        {
            CaptureInstance[] instances = [capture.Start(), capture.Start()];
            InjectFaults(new Random(seed), faults, database, broker, capture, instances);
            await stopping.CancelAsync();
            await writing;

            var lastSequence = WaitUntilCaughtUp(database, capture);
            Array.ForEach(instances, instance => instance.Stop());
            capture.WaitForStatus(status => (string)status["state"]! == "stopped");

            // The deletion also aborts a transaction that an instance may have left open.
            capture.RunWithFile("delete", "--execute").Succeeded();
            var replay = await TopicReplay.ReadAsync(broker.Bootstrap, lastSequence);
            output.WriteLine($"{replay.Sequences.Count} records from {workloads.Sum(workload => workload.Batches)} batches");
            Assert.InRange(lastSequence, 1, replay.Sequences.Count);
            Assert.Equal(Enumerable.Range(1, replay.Sequences.Count).Select(number => (long)number), replay.Sequences.Order());
            foreach (var table in RandomWorkload.ReadSchema(database))
            {
                var values = table.Select(column => $"COALESCE(CAST({column} AS {(database.IsPostgreSql ? "TEXT" : "CHAR")}), '-')");
                var expected = database.Query($"SELECT {string.Join(',', values)} FROM shop.{table.Key}");
                var actual = replay.GetRows(table.Key, table).ToList();
                Assert.Empty(expected.Except(actual).Select(row => $"missing from {table.Key}: {row}"));
                Assert.Empty(actual.Except(expected).Select(row => $"surplus in {table.Key}: {row}"));
                Assert.Equal(expected.Length, actual.Count);
            }
        }
        catch
        {
            output.WriteLine($"{capture.Log}\nbroker:\n{broker.Process.Output}{broker.Process.Errors}");
            throw;
        }
        finally
        {
            await stopping.CancelAsync();
        }
    }

    private static int? ReadOption(string name) =>
        Environment.GetEnvironmentVariable(name) is { } text ? int.Parse(text, CultureInfo.InvariantCulture) : null;

    /// <summary>Returns a <c>barnabas.seq</c> at which the topics have every change and every snapshot.</summary>
    private static long WaitUntilCaughtUp(TestDatabase database, TestCapture capture)
    {
        // The capture finds this table only after every other one. It has to be read by a snapshot, because it arrives by a rename.
        var outside = database.IsPostgreSql ? "public" : "mysql";
        database.Query($"CREATE TABLE {outside}.last (id BIGINT PRIMARY KEY, version INT); INSERT INTO {outside}.last VALUES (1, 0)");
        database.Query(database.IsPostgreSql ? "ALTER TABLE public.last SET SCHEMA shop" : "RENAME TABLE mysql.last TO shop.last");
        Polling.Until(() =>
        {
            capture.ThrowIfFailed();
            return capture.Log.Contains("The snapshot of shop.last is complete", StringComparison.Ordinal)
                && capture.Run("snapshot", "shop", "shop.last").ExitCode == 0;
        });
        return (long)capture.WaitForStatus(status => (int)status["snapshotTablesPending"]! == 0)["sequence"]!;
    }

    /// <summary>Returns the index of an instance that commits records.</summary>
    private static int WaitForProgress(TestCapture capture, CaptureInstance[] instances)
    {
        var before = Array.ConvertAll(instances, instance => instance.GetMetric("bytes_total"));
        var active = -1;
        Polling.Until(() =>
        {
            capture.ThrowIfFailed();
            Thread.Sleep(20);
            active = (active + 1) % instances.Length;
            return instances[active].GetMetric("bytes_total") > before[active];
        });
        return active;
    }

    // The pauses are inputs of the test. They do not wait for a condition.
    private void InjectFaults(
        Random random,
        Fault[] faults,
        TestDatabase database,
        BrokerProcess broker,
        TestCapture capture,
        CaptureInstance[] instances
    )
    {
        var duration = TimeSpan.FromSeconds(ReadOption("BARNABAS_CAPTURE_SECONDS") ?? 8);
        var active = 0;
        var watch = Stopwatch.StartNew();
        for (var count = 0; count < faults.Length || watch.Elapsed < duration; count++)
        {
            if (count % faults.Length == 0)
            {
                random.Shuffle(faults);
            }

            // Some faults strike while the capture is still recovering from the previous one.
            if (count == 0 || random.Next(3) > 0)
            {
                active = WaitForProgress(capture, instances);
                if (random.Next(3) == 0)
                {
                    capture.Run("snapshot", "shop", "shop.orders", $"shop.{RandomWorkload.Events}");
                }
            }

            Thread.Sleep(random.Next(200));
            capture.ThrowIfFailed();
            var (fault, pause) = (faults[count % faults.Length], TimeSpan.FromMilliseconds(random.Next(200, 800)));
            output.WriteLine($"{DateTime.UtcNow:HH:mm:ss.fff} {fault}, with instance {instances[active].Process.Id}");
            switch (fault)
            {
                case Fault.KillCapture or Fault.StopCapture:
                    instances[active].Stop(fault == Fault.KillCapture ? ChildProcess.SigKill : ChildProcess.SigTerm);
                    instances[active] = capture.Start();
                    break;
                case Fault.FreezeCapture:
                    // The standby takes over, and the frozen instance resumes in the belief that it is still active.
                    Freeze(instances[active].Process, pause + TimeSpan.FromMilliseconds(SessionTimeoutMs));
                    break;
                case Fault.KillBroker:
                    broker.Kill();
                    broker.Start();
                    break;
                case Fault.FreezeBroker:
                    Freeze(broker.Process, pause);
                    break;
                case Fault.KillDatabase:
                    database.Crash();
                    break;
                case Fault.FreezeDatabase:
                    database.Freeze(pause);
                    break;
            }
        }

        WaitForProgress(capture, instances);

        static void Freeze(ChildProcess process, TimeSpan duration)
        {
            process.Signal(ChildProcess.SigStop);
            Thread.Sleep(duration);
            process.Signal(ChildProcess.SigContinue);
        }
    }
}
