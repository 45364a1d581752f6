using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Shared;

namespace Barnabas.Tests.App.Commands;

/// <summary>Runs the introductory commands of the manual, each test in a separate shell.</summary>
[Trait("Category", "Slow")]
public sealed class CommandTests : IAsyncLifetime
{
    private readonly CommandShell _shell = new();

    public ValueTask InitializeAsync() => _shell.InitializeAsync();

    public ValueTask DisposeAsync() => _shell.DisposeAsync();

    [PeerFact(Need.Linux)]
    public async Task Topic_produce_consume_and_group_commands_work_together()
    {
        var (code, output, errors) = await _shell.RunAsync(
            """
            barnabas topic create orders --partitions 3
            printf 'k1\tone\nk2\ttwo\n' | barnabas produce orders -f '%k\t%v'
            barnabas consume orders --from start -n 2 -o jsonl > saved.jsonl
            barnabas produce copies -i jsonl < saved.jsonl
            barnabas consume orders --group billing --from start -n 1 > first
            barnabas group lag billing -o jsonl
            barnabas group seek billing --topic orders --to start --execute > moved
            barnabas consume copies --from start --exit -o '%k=%v' | sort
            barnabas group lag billing -o jsonl | grep -o '"lag":[01]' | sort
            barnabas topic delete copies
            """
        );
        Assert.True(code == 0, errors);
        var lines = output.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Single(lines[..3], line => line.Contains("\"lag\":1", StringComparison.Ordinal));
        Assert.Equal(
            ["k1=one", "k2=two", "\"lag\":0", "\"lag\":1", "\"lag\":1", "TOPIC   PARTITIONS  RECORDS", "copies           1        2"],
            lines[3..]
        );
        Assert.Contains("Nothing was changed. Add --execute to apply this plan.", errors);
    }

    [PeerFact(Need.Linux)]
    public async Task Group_resumes_after_printed_records_and_warns_about_other_members()
    {
        const string Consume = "barnabas consume orders --group billing --from start -n 2";
        var alone = await _shell.RunAsync($"seq 10 | barnabas produce orders\n{Consume}");
        Assert.Equal(["1", "2"], alone.Lines);
        Assert.DoesNotContain("member", alone.Errors);

        // The other member subscribes to a different topic, so that the command receives all records.
        await using var admin = new Admin(new AdminOptions { BootstrapServers = _shell.Broker.BootstrapServers });
        await admin.Topics.CreateAsync(new NewTopic("others"));
        await using var member = new Consumer<string, string>(
            new ConsumerOptions
            {
                BootstrapServers = _shell.Broker.BootstrapServers,
                GroupId = "billing",
                HeartbeatIntervalMs = 100,
            }
        );
        member.Subscribe("others");
        var reading = member.HandleAsync((_, _) => default, concurrency: 1);
        Polling.Until(() => member.Assignment.Count > 0);

        var withMember = await _shell.RunAsync(Consume);
        Assert.Equal(["3", "4"], withMember.Lines);
        Assert.Contains("billing already has 1 member", withMember.Errors);
        await member.DisposeAsync();
        await reading;
    }

    [PeerTheory(Need.Linux)]
    [InlineData("barnabas consume ordres", "there is no topic 'ordres'; did you mean 'orders'?")]
    [InlineData("barnabas topic list --internla", "list has no option --internla; did you mean --internal?")]
    [InlineData("barnabas produce orders --partitoin 1", "produce has no option --partitoin; did you mean --partition?")]
    [InlineData("echo x | barnabas produce orders -f '%k %v'", "standard input, line 1: the line does not match -f: expected ' ' after %k")]
    [InlineData("barnabas topic list --brokers $CLOSED", "(connection refused); start a broker with 'barnabas start'")]
    [InlineData("barnabas consume orders --from yesterday", "'yesterday' is not a position")]
    public async Task Error_is_reported_in_one_line(string line, string message)
    {
        await _shell.RunAsync("barnabas topic create orders");
        var (code, output, errors) = await _shell.RunAsync(line);
        Assert.Equal((1, ""), (code, output));
        Assert.Contains(message, Assert.Single(errors.Split('\n', StringSplitOptions.RemoveEmptyEntries)));
    }
}
