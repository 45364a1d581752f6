using System.Text.RegularExpressions;
using Barnabas.Broker;
using Barnabas.Shared;

namespace Barnabas.Tests.App.Commands;

[Collection(CommandsCollection.Name)]
public sealed class DoctorTests(CommandShell shell)
{
    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task Each_finding_is_a_sentence_that_says_what_to_do()
    {
        var result = await shell.RunAsync("""
            barnabas topic create left
            echo x | barnabas produce left
            barnabas consume left --group leavers --from start -n 1
            printf 'y\nz\n' | barnabas produce left
            barnabas doctor
            """);
        Assert.Equal(1, result.Code);
        Assert.Contains("group leavers has no members and is 2 records behind: start its consumers, or delete it ('barnabas group delete leavers')", result.Output);
        Assert.Contains("there is no group 'laevers'; did you mean 'leavers'?", (await shell.RunAsync("barnabas group lag laevers")).Errors);
        Assert.Contains(@"'x\x1b[31m'", (await shell.RunAsync("barnabas group lag $'x\\x1b[31m'", "/bin/bash")).Errors);
        var healed = await shell.RunAsync("""
            barnabas group delete leavers --execute
            barnabas doctor -o jsonl || true
            """);
        Assert.DoesNotContain(healed.Lines, line => line.StartsWith('{') && line.Contains("leavers"));
    }

    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task A_node_that_is_gone_is_told_with_what_lacks_it()
    {
        await using var cluster = await EmbeddedCluster.StartAsync();
        await shell.RunAsync($"""
            export KAFKA_BOOTSTRAP_SERVERS={cluster.BootstrapServers}
            barnabas topic create wide --partitions 1 --config min.insync.replicas=3
            barnabas topic create thin --partitions 3 --replicas 1
            """);
        await cluster.StopAsync(2);
        var result = await shell.RunAsync($"""
            export KAFKA_BOOTSTRAP_SERVERS=127.0.0.1:{cluster.PortOf(1)}
            until barnabas doctor > found; grep -q '^thin' found && grep -q '^wide' found; do sleep 0.2; done
            cat found
            """);
        Assert.StartsWith("broker 2 is down", result.Lines[0]);
        Assert.Contains(result.Lines, line => Regex.IsMatch(line, "^thin-. has no leader, .* start broker 2$"));
        Assert.Contains(
            "wide is not in sync on broker 2, and takes no records from producers that wait for all replicas, as min.insync.replicas is 3: "
            + "start what is down, or wait until it has caught up",
            result.Lines);
    }

    [PeerFact(Need.Linux)]
    public async Task An_address_that_leads_nowhere_is_told_within_seconds()
    {
        var port = Ports.Take();
        await using var broker = await EmbeddedBroker.StartAsync(new EmbeddedBrokerOptions
        {
            Config = new Dictionary<string, string>
            {
                ["listeners"] = $"PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:0", ["advertised.listeners"] = "PLAINTEXT://127.0.0.1:1",
            },
        });
        var result = await shell.RunAsync($"barnabas doctor -b 127.0.0.1:{port}");
        Assert.Equal(1, result.Code);
        Assert.StartsWith("broker 1 tells clients to connect to 127.0.0.1:1 (connection refused): set advertised.listeners", Assert.Single(result.Output.TrimEnd().Split('\n')));
    }
}
