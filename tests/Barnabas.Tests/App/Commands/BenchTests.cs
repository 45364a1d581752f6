using System.Text.Json;
using Barnabas.Shared;

namespace Barnabas.Tests.App.Commands;

[Collection(CommandsCollection.Name)]
public sealed class BenchTests(CommandShell shell)
{
    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task Bench_reports_each_step_and_deletes_its_topic()
    {
        var result = await shell.RunAsync("barnabas bench --seconds 1 --partitions 2 --size 100 -o jsonl; barnabas topic list");
        var steps = result.Lines[..4].Select(line => JsonDocument.Parse(line).RootElement).ToList();
        Assert.Equal(["write", "read", "acknowledged", "at a consumer"], steps.Select(step => step.GetProperty("step").GetString()));
        Assert.Equal(steps[0].GetProperty("records").GetInt64(), steps[1].GetProperty("records").GetInt64());
        Assert.All(steps[2..], step =>
        {
            Assert.Equal(1000, step.GetProperty("records").GetInt32());
            Assert.InRange(step.GetProperty("p50Ms").GetDouble(), 0.001, step.GetProperty("maxMs").GetDouble());
        });
        Assert.DoesNotContain("barnabas-bench", string.Concat(result.Lines[4..]));
    }

    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task Interrupted_bench_deletes_its_topic()
    {
        var result = await shell.RunAsync(
            """
            "$PROGRAM" bench --seconds 60 2> progress &
            until grep -q producing progress; do sleep 0.05; done
            kill -TERM $!
            wait $! || echo $?
            barnabas topic list
            """,
            "/bin/bash"
        );
        Assert.Equal("130", result.Lines[0]);
        Assert.DoesNotContain("barnabas-bench", result.Output);
    }
}
