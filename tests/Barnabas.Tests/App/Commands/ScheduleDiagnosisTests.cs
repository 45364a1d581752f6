using System.Text;
using Barnabas.Broker;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.Diagnosis;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Network;

namespace Barnabas.Tests.App.Commands;

/// <summary>The broker's clock is in the past and stands still, so a waiting record is overdue by the clock of the diagnosis.</summary>
public sealed class ScheduleDiagnosisTests : IAsyncLifetime
{
    private readonly ManualTime _time = new();
    private EmbeddedBroker _broker = null!;
    private Admin _admin = null!;

    public async ValueTask InitializeAsync()
    {
        _broker = await EmbeddedBroker.StartAsync(new EmbeddedBrokerOptions { TimeProvider = _time });
        _admin = new Admin(new AdminOptions { BootstrapServers = _broker.BootstrapServers });
        await _admin.Topics.CreateAsync(new NewTopic("orders", 2));
        await _admin.Schedules.CreateAsync(new("later", "orders") { CheckTopic = "checks", CheckAttempts = 1 });
    }

    public async ValueTask DisposeAsync()
    {
        await _admin.DisposeAsync();
        await _broker.DisposeAsync();
    }

    [Fact]
    public async Task Overdue_records_are_reported_with_their_cause()
    {
        Assert.Empty(await DiagnoseAsync());
        await SendAsync("barnabas.delay.ms", "1000");
        Assert.Matches(
            @"^the releases of later-1 are \d+ days overdue, because their leader, broker 1, ",
            Assert.Single(await DiagnoseAsync())
        );

        await DeleteAsync("orders");
        Assert.EndsWith(
            "overdue, because the target orders does not exist: run 'barnabas topic create orders --partitions 2'",
            Assert.Single(await DiagnoseAsync())
        );

        await _admin.Topics.CreateAsync(new NewTopic("orders", 1));
        Assert.Matches(
            "^the releases of later-1 are .* only 1 of 2 partitions: run 'barnabas topic alter orders --partitions 2'$",
            Assert.Single(await DiagnoseAsync())
        );
    }

    [Fact]
    public async Task Missing_check_topic_is_reported_before_a_record_is_held()
    {
        await DeleteAsync("checks");
        var result = await InProcessCommands.RunAsync(["doctor", "-b", _broker.BootstrapServers]);
        Assert.Equal(1, result.Code);
        Assert.StartsWith(
            "the checks of later-0, later-1 are blocked, because the check topic checks does not exist",
            Assert.Single(await DiagnoseAsync())
        );
    }

    [Fact]
    public async Task Held_record_is_reported_when_its_check_is_overdue_and_when_it_is_parked()
    {
        await SendAsync("barnabas.action", "hold");
        Assert.StartsWith("the checks of later-1 are ", Assert.Single(await DiagnoseAsync()));

        var isParked = false;
        await Polling.Until(
            () => isParked,
            async () =>
            {
                _time.Advance(TimeSpan.FromSeconds(5));
                isParked = await _admin.Schedules.ListRecordsAsync("later", new() { State = ScheduledRecordState.Parked }).AnyAsync();
            }
        );
        Assert.Matches(
            "^later has 1 parked record, .* 'barnabas schedule list later --state parked'",
            Assert.Single(await DiagnoseAsync())
        );
    }

    [Fact]
    public async Task Unfinished_replay_is_a_note()
    {
        await SendAsync("barnabas.delay.ms", "1000");
        var finding = Assert.Single(await new ScheduleDiagnosis(_admin, default) { ReadTimeLimit = TimeSpan.Zero }.RunAsync());
        Assert.False(finding.IsProblem);
        Assert.StartsWith("overdue and parked records were not checked in later-0, later-1: reading took more than", finding.Message);
    }

    private async Task<IEnumerable<string>> DiagnoseAsync() =>
        (await new ScheduleDiagnosis(_admin, default) { ReadTimeLimit = Polling.Limit }.RunAsync()).Select(finding => finding.Message);

    private async Task DeleteAsync(string topic)
    {
        await _admin.Topics.DeleteAsync(topic);
        var exists = true;
        await Polling.Until(() => !exists, async Task () => exists = (await _admin.Topics.ListAsync()).Any(each => each.Name == topic));
    }

    private async Task SendAsync(string header, string value)
    {
        await using var producer = new Producer<string, string>(new ProducerOptions { BootstrapServers = _broker.BootstrapServers });
        await producer.SendAsync(
            new ProduceRecord<string, string>("later", "key", "value")
            {
                Partition = 1,
                Headers = [new(header, Encoding.UTF8.GetBytes(value))],
            }
        );
    }
}
