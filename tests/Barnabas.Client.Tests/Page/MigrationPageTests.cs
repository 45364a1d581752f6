using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.InteropServices;
using Barnabas.Client.Administering;
using Barnabas.Client.Tests.Consuming;
using Barnabas.Client.Tests.Hosting;
using Barnabas.Client.Tests.Support;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Page;

/// <summary>Follows the migration from Confluent.Kafka with the page's programs, in a group that has members of both clients.</summary>
[Trait("Category", "Slow")]
public sealed class MigrationPageTests : IDisposable
{
    private const int Customers = 100;
    private const string PlainLoop = "await foreach";

    private const string Readers = """
        using System.Diagnostics;
        using System.Linq;

        abstract class Reader
        {
            protected static readonly (string, string)[] orders =
                [.. Enumerable.Range(0, 100).Select(customer => ($"customer{customer}", Environment.GetEnvironmentVariable("ROUND")!))];

            protected static readonly CancellationToken stopping = CancelAtEndOfInput();

            protected static async Task BillAsync(string customer, string order)
            {
                await Task.Delay(1);
                if (order == "slow")
                {
                    // Longer than the disposal of a consumer waits by default.
                    Console.WriteLine($"billed {customer} -1 0");
                    await Task.Delay(Timeout.Infinite, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                    await Task.Delay(3000);
                    return;
                }

                Console.WriteLine($"billed {customer} {order} {Stopwatch.GetTimestamp()}");
            }

            static CancellationToken CancelAtEndOfInput()
            {
                var source = new CancellationTokenSource();
                new Thread(() => { Console.In.ReadToEnd(); source.Cancel(); }) { IsBackground = true }.Start();
                return source.Token;
            }
        }
        """;

    private readonly BuiltPage _page = new(Snippets.In("docs/develop/migrate-from-confluent.md", "csharp"), Readers, adapt: Quickened);
    private readonly ConcurrentQueue<(Process Member, string Customer, int Round, long Time)> _billed = new();
    private readonly List<Process> _started = [];
    private int _port,
        _rounds;

    [Fact]
    public async Task Keys_keep_their_partitions_and_their_order_while_instances_switch()
    {
        await using var broker = await Consumers.StartBrokerAsync();
        await using var admin = new Admin(new AdminOptions { BootstrapServers = broker.BootstrapServers });
        _port = broker.Port;
        await admin.Topics.CreateAsync(new NewTopic("orders", 12));
        var confluent = Start("ConsumerBuilder");
        Produce("ProducerBuilder");

        var loop = Start(PlainLoop);
        await WaitForMembersAsync(admin, 2);
        Produce("SendAsync");
        Produce("ProducerBuilder");
        Assert.All([confluent, loop], member => Assert.Contains(_billed, each => each.Member == member && each.Round == 1));

        var hosted = Start("HandlerOrder.Partition");
        Stop(confluent);
        await WaitForMembersAsync(admin, 2);
        Produce("SendAsync");
        Stop(loop);
        Produce("SendAsync");
        Stop(hosted);

        Assert.All(_billed.OrderBy(each => each.Time).GroupBy(each => each.Customer), customer =>
            Assert.Equal(Enumerable.Range(0, _rounds), customer.Select(each => each.Round).Distinct())
        );
        Assert.All(await admin.Groups.GetLagAsync("billing"), partition => Assert.Equal(0, partition.Lag));
        await using var reader = Consumers.Create(_port);
        reader.Assign([.. Enumerable.Range(0, 12).Select(partition => new TopicPartition("orders", partition))]);
        var placements = await reader.ReadAsync().Take(_rounds * Customers).Select(record => (record.Key, record.Partition)).ToListAsync();
        Assert.Equal(Customers, placements.Distinct().Count());
    }

    [Fact]
    public async Task Both_loops_commit_a_slow_record_at_shutdown_and_start_no_other()
    {
        await using var broker = await Consumers.StartBrokerAsync();
        _port = broker.Port;
        BrokersFixture.CreateTopic(_port, "orders");
        WrittenRecords.Write(_port, "orders", 0, "slow", "slow", "slow");
        foreach (var (index, program) in new[] { "ConsumerBuilder", PlainLoop }.Index())
        {
            var member = Start(program);
            Polling.Until(() => _billed.Any(each => each.Member == member));
            Stop(member);
            Assert.Equal(index + 1, await Hosts.GetCommittedOffsetAsync(_port, "billing", "orders"));
        }
    }

    public void Dispose()
    {
        foreach (var process in _started)
        {
            process.Kill();
            process.WaitForExit();
            process.Dispose();
        }

        _page.Dispose();
    }

    // Members notice a rebalance at their next heartbeat.
    private static string Quickened(string snippet) => snippet.Replace("GroupId =", "HeartbeatIntervalMs = 100, GroupId =");

    private static void Stop(Process process)
    {
        process.StandardInput.Close();
        Assert.True(process.WaitForExit(Polling.Limit));
        Assert.Equal(0, process.ExitCode);
    }

    private static Task WaitForMembersAsync(Admin admin, int count) =>
        Polling.Until(async () =>
            await admin.Groups.DescribeAsync("billing") is { State: GroupState.Stable } group && group.Members.Count == count
        );

    /// <summary>Sends one order for each customer, and waits until all are billed.</summary>
    private void Produce(string program)
    {
        var round = _rounds;
        Stop(Start(program));
        _rounds++;
        Polling.Until(() => _billed.Where(each => each.Round == round).DistinctBy(each => each.Customer).Count() == Customers);
    }

    private Process Start(string program)
    {
        var process = _page.Run(program, _port, start =>
        {
            start.RedirectStandardInput = true;
            start.Environment["ROUND"] = $"{_rounds}";
            File.WriteAllText(
                Path.Join(start.WorkingDirectory, "appsettings.json"),
                $$"""{ "Kafka": { "BootstrapServers": "127.0.0.1:{{_port}}", "AutoOffsetReset": "Earliest", "HeartbeatIntervalMs": 100 } }"""
            );
            var native = Path.Join(AppContext.BaseDirectory, "runtimes", RuntimeInformation.RuntimeIdentifier, "native");
            foreach (var library in _started.Count == 0 ? Directory.GetFiles(native) : [])
            {
                File.Copy(library, Path.Join(start.WorkingDirectory, Path.GetFileName(library)), overwrite: true);
            }
        });
        _started.Add(process);
        process.OutputDataReceived += (_, line) =>
        {
            if (line.Data?.Split(' ') is ["billed", var customer, var round, var time])
            {
                _billed.Enqueue((process, customer, int.Parse(round), long.Parse(time)));
            }
        };
        process.BeginOutputReadLine();
        return process;
    }
}
