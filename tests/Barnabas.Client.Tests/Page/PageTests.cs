using System.Collections.Concurrent;
using Barnabas.Base.Seams;
using Barnabas.Broker;
using Barnabas.Client.Tests.Support;
using Barnabas.Protocol.Records;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Page;

/// <summary>
/// Checks that the .NET client page's snippets compile, and that its programs keep their delivery guarantees when killed repeatedly.
/// </summary>
[Trait("Category", "Slow")]
public sealed class PageTests(ClientPage page) : IClassFixture<ClientPage>, IAsyncLifetime
{
    private const int Kills = 3,
        OrdersPerRound = 200;

    private readonly ConcurrentQueue<string> _output = new();
    private readonly Randomness _random = new((ulong)Environment.TickCount64);
    private EmbeddedBroker _broker = null!;
    private int _orders;

    [Fact]
    public void Every_snippet_compiles() => Assert.True(page.Errors.Length == 0, page.Errors);

    [Fact]
    public void At_most_once_program_never_duplicates_and_loses_at_most_one_record_per_kill()
    {
        RunWithKills("GroupId = \"mails\"", () => _output.Count, () => _output.Contains($"mail for {_orders - 1}"));
        Assert.Equal(_output.Distinct().Count(), _output.Count);
        Assert.InRange(_output.Count, _orders - Kills, _orders);
    }

    [Fact]
    public void At_least_once_program_loses_no_record()
    {
        RunWithKills("GroupId = \"stock\"", () => _output.Count, () => _output.Contains($"one less of {_orders - 1}"));
        Assert.Equal(Enumerable.Range(0, _orders).Select(order => $"one less of {order}"), _output.Distinct());
    }

    [Fact]
    public void Handlers_that_finish_out_of_order_lose_no_record()
    {
        RunWithKills("GroupId = \"parcels\"", () => _output.Count, () => _output.Distinct().Count() >= _orders);
        int[] shipped = [.. _output.Distinct().Select(int.Parse)];
        Assert.Equal(Enumerable.Range(0, _orders), shipped.Order());
        Assert.NotEqual(shipped.Order(), shipped);
    }

    [Fact]
    public void Exactly_once_program_writes_one_output_per_input()
    {
        BrokersFixture.CreateTopic(_broker.Port, "invoices");
        RunWithKills("GroupId = \"billing\", Gr", () => Invoices().Count, () => Invoices().Count >= _orders);
        Assert.Equal(Enumerable.Range(0, _orders).Select(order => $"invoice for {order}"), Invoices());
    }

    [Fact]
    public async Task Delay_program_cancels_both_of_its_records()
    {
        using var program = page.Run("orders.later", _broker.Port);
        await program.WaitForExitAsync().WaitAsync(Polling.Limit);
        await using var admin = Admins.To(_broker.Port);
        Assert.Equal((0, 4), (program.ExitCode, TopicReader.ReadAll(_broker.Port, "orders.later").Count));
        Assert.Empty(await admin.Schedules.ListRecordsAsync("orders.later").ToListAsync());
    }

    public async ValueTask InitializeAsync()
    {
        _broker = await EmbeddedBroker.StartAsync(new EmbeddedBrokerOptions { Config = BrokersFixture.Settings });
        BrokersFixture.CreateTopic(_broker.Port, "orders");
    }

    public async ValueTask DisposeAsync() => await _broker.DisposeAsync();

    /// <summary>Produces orders and runs the program, killing it at random points. The last run processes all remaining orders.</summary>
    private void RunWithKills(string program, Func<int> countDone, Func<bool> isDone)
    {
        for (var kill = 0; kill <= Kills; kill++)
        {
            // Use several batches, so that a kill leaves only some of them processed.
            for (var end = _orders + OrdersPerRound; _orders < end; _orders += OrdersPerRound / 10)
            {
                var orders = Enumerable.Range(_orders, OrdersPerRound / 10).Select(order => order.ToString());
                WrittenRecords.Write(_broker.Port, "orders", 0, new BatchOptions(), orders, hasOwnKeys: true);
            }

            using var running = page.Run(program, _broker.Port);
            running.OutputDataReceived += (_, line) =>
            {
                if (line.Data is not null)
                {
                    _output.Enqueue(line.Data);
                }
            };
            running.BeginOutputReadLine();
            var enough = countDone() + 1 + _random.Next(OrdersPerRound);
            try
            {
                Polling.Until(() => running.HasExited || (kill < Kills ? countDone() >= enough : isDone()));
                Assert.False(running.HasExited);
            }
            finally
            {
                running.Kill();
                running.WaitForExit();
            }
        }
    }

    private List<string> Invoices() => [.. TopicReader.ReadCommitted(_broker.Port, "invoices").Select(record => record.Value!)];
}
