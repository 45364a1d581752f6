using System.Collections.Concurrent;
using System.Diagnostics;
using Barnabas.Client.Tests.Support;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Page;

/// <summary>
/// Runs the order service of the half messages page as a process, on a real PostgreSQL. A record must be delivered if and only if its row
/// exists. The broker publishes checks only when a test advances its clock.
/// </summary>
[Trait("Category", "Slow")]
public sealed class OrderServiceTests(HalfMessagePage page) : IClassFixture<HalfMessagePage>, IAsyncLifetime
{
    private const string Schedule = "orders.held",
        Database = "shop";

    private readonly TempFolder _pauses = new();
    private ConcurrentQueue<string> _output = new();
    private PostgreSqlServer? _database;
    private ScheduleBroker _broker = null!;
    private string _connectionString = "";
    private Process? _service;

    [Fact]
    public void Example_compiles() => Assert.True(page.Errors.Length == 0, page.Errors);

    [PeerFact(Need.PostgreSql)]
    public async Task Record_is_delivered_if_and_only_if_its_row_exists_after_a_kill_at_every_step()
    {
        foreach (var (step, _) in HalfMessagePage.OrderSteps)
        {
            StartService();
            PlaceOrderUntil(step, item: step);
            Kill();
            Resume(step);
        }

        Assert.Equal(["sent"], await _broker.ReadDeliveredAsync(Schedule));
        Assert.Equal(5, (await _broker.ListUnresolvedAsync(Schedule)).Count);

        // Each record gets one check, which must survive the checker's own crashes.
        _broker.Time.Advance(ScheduleBroker.CheckAfter);
        foreach (var (step, _) in HalfMessagePage.CheckSteps)
        {
            Pause(step);
            StartService();
            WaitFor($"paused: {step}");
            Kill();
            Resume(step);
        }

        StartService();
        await AssertRowsAndRecordsAsync("committed", "sent");
    }

    [PeerFact(Need.PostgreSql)]
    public async Task Slow_transaction_and_checker_agree_whichever_is_first()
    {
        StartService();
        _service!.StandardInput.WriteLine("a book");
        WaitFor("a book: Commit");

        // The checker rolls the record back before the transaction has inserted its ID, so the transaction must not commit.
        PlaceOrderUntil("begun", "too slow");
        _broker.Time.Advance(ScheduleBroker.CheckAfter);
        await _broker.WaitUntilResolvedAsync(Schedule);
        Resume("begun");
        WaitFor("too slow: ");

        // The transaction has inserted its ID but has not committed, so the checker must wait for it.
        Pause("committed");
        PlaceOrderUntil("inserted", "slow");
        _broker.Time.Advance(ScheduleBroker.CheckAfter);
        Polling.Until(() =>
            _output.Count(line => line == "passed: check decided") > 1
            || _database!.Query("SELECT 1 FROM pg_stat_activity WHERE wait_event_type = 'Lock'").Length > 0
        );
        Resume("inserted");
        await _broker.WaitUntilResolvedAsync(Schedule);

        // The service's own outcome arrives after the checker's.
        Resume("committed");
        WaitFor("slow: ");
        await AssertRowsAndRecordsAsync("a book", "slow");
        Assert.Contains("too slow: Rollback", _output);

        _service.StandardInput.Close();
        await _service.WaitForExitAsync().WaitAsync(Polling.Limit);
        Assert.Equal(0, _service.ExitCode);
    }

    public async ValueTask InitializeAsync() => _broker = await ScheduleBroker.StartAsync(partitions: 0, ("num.partitions", "2"));

    public async ValueTask DisposeAsync()
    {
        Kill();
        _database?.Dispose();
        await _broker.DisposeAsync();
        _pauses.Dispose();
    }

    private void StartService()
    {
        if (_database is null)
        {
            _database = new PostgreSqlServer();

            // A command that waits for a paused transaction must outlast a stalled machine.
            _connectionString = _database.CreateDatabase(Database) + ";Command Timeout=0";
        }

        _service = page.Run("SaveOrderAsync", _broker.Port, start =>
        {
            (start.RedirectStandardInput, start.RedirectStandardError) = (true, true);
            (start.Environment["ORDERS_DATABASE"], start.Environment["PAUSES"]) = (_connectionString, _pauses.Path);
        });
        var output = _output = new ConcurrentQueue<string>();
        _service.OutputDataReceived += (_, line) => output.Enqueue(line.Data ?? "");
        _service.ErrorDataReceived += (_, line) => output.Enqueue(line.Data ?? "");
        _service.BeginOutputReadLine();
        _service.BeginErrorReadLine();
    }

    private void Kill()
    {
        _service?.Kill();
        _service?.WaitForExit();
        _service?.Dispose();
        _service = null;
    }

    private void Pause(string step) => File.WriteAllText(Path.Join(_pauses.Path, step), "");

    private void Resume(string step) => File.Delete(Path.Join(_pauses.Path, step));

    private void PlaceOrderUntil(string step, string item)
    {
        Pause(step);
        _service!.StandardInput.WriteLine(item);
        WaitFor($"paused: {step}");
    }

    private void WaitFor(string start)
    {
        Polling.Until(() => _service!.HasExited || _output.Any(line => line.StartsWith(start, StringComparison.Ordinal)), start);
        Assert.False(_service!.HasExited, string.Join('\n', _output));
    }

    private async Task AssertRowsAndRecordsAsync(params string[] items)
    {
        await _broker.WaitUntilResolvedAsync(Schedule);
        var rows = _database!.Query("SELECT item FROM orders ORDER BY item", Database);
        Assert.Equal(rows, (await _broker.ReadDeliveredAsync(Schedule)).Order());
        Assert.Equal(items, rows);
    }
}
