using System.Diagnostics;
using Barnabas.App.LocalCluster;
using Barnabas.Broker.Config;
using Barnabas.Broker.LocalCluster;
using Barnabas.Broker.Logging;
using Barnabas.Shared;

namespace Barnabas.Tests.App.LocalCluster;

public sealed class NodeProcessTests
{
    [PeerFact(Need.Linux)]
    public async Task Node_that_keeps_exiting_is_not_restarted_after_five_attempts()
    {
        var (node, output) = CreateNode("""echo '{"level":"info","source":"program","message":"ready"}'; exit 3""");
        await node.RunAsync().WaitAsync(TimeSpan.FromSeconds(60));
        var lines = output().Split('\n', StringSplitOptions.RemoveEmptyEntries).Where(line => line.Contains("exited")).ToList();
        Assert.Equal(5, lines.Count);
        Assert.Contains("node 2 exited 5 times in a row, last with exit code 3, and will not be restarted", lines[^1]);
    }

    [PeerFact(Need.Linux)]
    public async Task Node_that_fails_its_first_start_is_not_restarted()
    {
        var (node, output) = CreateNode("echo 'barnabas: the disk is gone' >&2; exit 1");
        await node.RunAsync().WaitAsync(TimeSpan.FromSeconds(60));
        Assert.Equal(("the disk is gone", ""), (node.StartupError, output()));
        Assert.False(node.Ready.IsCompleted);
    }

    [PeerFact(Need.Linux)]
    public async Task Node_log_is_forwarded_with_the_node_id()
    {
        var (node, output) = CreateNode(
            """
            echo '{"level":"warn","source":"storage","message":"the disk is slow","fault":"it waits"}'; echo 'no json'; exit 1
            """
        );
        await node.RunAsync().WaitAsync(TimeSpan.FromSeconds(60));
        Assert.Contains("warn  node 2, storage: the disk is slow: it waits\n", output());
        Assert.Contains("warn  node 2, output: no json\n", output());
    }

    [PeerFact(Need.Linux)]
    public async Task Error_during_a_requested_shutdown_is_reported()
    {
        var (node, _) = CreateNode("""echo '{"level":"info","source":"program","message":"ready"}'; cat >/dev/null; exit 1""");
        var run = node.RunAsync();
        await node.Ready.WaitAsync(TimeSpan.FromSeconds(60));
        node.Leave();
        node.Close();
        await run.WaitAsync(TimeSpan.FromSeconds(60));
        Assert.True(node.HasFailedToStop);
    }

    private static (NodeProcess CreateNode, Func<string> Output) CreateNode(string script)
    {
        var output = new MemoryStream();
        var launch = new ProcessStartInfo("/bin/sh", ["-c", script])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        var node = new LocalClusterNode(2, new HostAndPort("127.0.0.1", 1), 2, new Dictionary<string, string>());
        var log = new OperatorLog(output, isJson: false, LogLevel.Info);
        return (new NodeProcess(node, launch, log) { RestartDelay = TimeSpan.FromMilliseconds(1) }, () =>
            System.Text.Encoding.UTF8.GetString(output.ToArray())
        );
    }
}
