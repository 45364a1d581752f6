using System.Text;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Packages;

[Trait("Category", "Slow")]
public sealed class SystemCallFilterTests
{
    [BrokerFact(Need.Linux, Need.SystemCallFilter)]
    public async Task Broker_serves_warm_and_cold_reads_under_the_systemd_unit_filter()
    {
        var lines = Encoding.ASCII.GetBytes(string.Concat(Enumerable.Range(0, 40_000).Select(i => $"{i, 999}\n")));
        var httpPort = Ports.Take();
        using var broker = BrokerProcess.Start(
            BrokerKind.Barnabas,
            new Dictionary<string, string>
            {
                ["log.segment.bytes"] = "4194304",
                ["log.segment.delete.delay.ms"] = "0",
                ["barnabas.http.listen"] = $"{httpPort}",
            }
        );
        CommandResult Run(byte[]? input, params string[] arguments) =>
            Command.Run(Checkout.Program, [.. arguments, "--brokers", broker.Bootstrap], input).Succeeded();
        void StartFiltered()
        {
            SystemCallFilter.Run(Checkout.At("packaging/barnabas.service"), broker.Start);
            Assert.Contains("Seccomp:\t2", File.ReadLines($"/proc/{broker.Process.Id}/status"));
        }

        broker.Terminate();
        StartFiltered();
        Run(null, "topic", "create", "t");
        Run(lines, "produce", "t");
        Assert.True(lines.SequenceEqual(Run(null, "consume", "t", "--group", "warm", "--from", "start", "-e").Output));

        broker.Kill();
        StartFiltered();
        foreach (var segment in Directory.GetFiles(broker.PartitionFolders("t").Single(), "*.log"))
        {
            // Flush the segment and evict it from the page cache.
            Command.Run("dd", [$"of={segment}", "oflag=nocache", "conv=notrunc,fdatasync", "count=0"]).Succeeded();
        }

        Assert.True(lines.SequenceEqual(Run(null, "consume", "t", "--group", "cold", "--from", "start", "-e").Output));
        using var http = new HttpClient();
        Assert.Contains("kafka_consumergroup_lag{", await http.GetStringAsync(new Uri($"http://127.0.0.1:{httpPort}/metrics")));
        Run(null, "topic", "delete", "t", "--execute");
        Polling.Until(() => Directory.GetDirectories(broker.DataFolder, "t-0*").Length == 0);
        Assert.Equal(0, broker.Terminate());
    }
}
