using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text;
using Barnabas.Shared;

namespace Barnabas.Conformance.Support;

/// <summary>
/// Apache Kafka's own command line tools, run one after the other in one virtual machine (clients/java/ToolHost.java), since the start
/// of one costs more than most tools do. Owned by a fixture or a test, which leaves the virtual machine to the next one.
/// </summary>
public sealed class KafkaTools : IDisposable
{
    private const string Tools = "org.apache.kafka.tools.";

    private static readonly Dictionary<string, string> Classes = new()
    {
        ["acls"] = $"{Tools}AclCommand",
        ["broker-api-versions"] = $"{Tools}BrokerApiVersionsCommand",
        ["cluster"] = $"{Tools}ClusterTool",
        ["configs"] = "kafka.admin.ConfigCommand",
        ["console-consumer"] = $"{Tools}consumer.ConsoleConsumer",
        ["console-producer"] = $"{Tools}ConsoleProducer",
        ["consumer-groups"] = $"{Tools}consumer.group.ConsumerGroupCommand",
        ["consumer-perf-test"] = $"{Tools}ConsumerPerformance",
        ["delegation-tokens"] = $"{Tools}DelegationTokenCommand",
        ["delete-records"] = $"{Tools}DeleteRecordsCommand",
        ["dump-log"] = $"{Tools}DumpLogSegments",
        ["e2e-latency"] = $"{Tools}EndToEndLatency",
        ["features"] = $"{Tools}FeatureCommand",
        ["get-offsets"] = $"{Tools}GetOffsetShell",
        ["groups"] = $"{Tools}GroupsCommand",
        ["leader-election"] = $"{Tools}LeaderElectionCommand",
        ["log-dirs"] = $"{Tools}LogDirsCommand",
        ["metadata-quorum"] = $"{Tools}MetadataQuorumCommand",
        ["reassign-partitions"] = $"{Tools}reassign.ReassignPartitionsCommand",
        ["producer-perf-test"] = $"{Tools}ProducerPerformance",
        ["metadata-shell"] = "org.apache.kafka.shell.MetadataShell",
        ["storage"] = "kafka.tools.StorageTool",
        ["topics"] = $"{Tools}TopicCommand",
        ["transactions"] = $"{Tools}TransactionsCommand",
    };

    /// <summary>A tool gets a tenth of a core beside other tests.</summary>
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(5);

    private static readonly ConcurrentStack<Process> Idle = new();

    private Process? host;

    static KafkaTools() => AppDomain.CurrentDomain.ProcessExit += (_, _) =>
    {
        while (Idle.TryPop(out var left))
        {
            End(left);
        }
    };

    /// <summary>The folder of Apache Kafka.</summary>
    public static string Home => Path.Combine(Checkout.Shared, "peers", "kafka");

    /// <summary>The program that starts Apache Kafka's broker, and each tool in a virtual machine of its own.</summary>
    public static string Launcher => Path.Combine(Home, "bin", "kafka");

    /// <summary>Runs a tool by its name (as in kafka-NAME.sh) with the given standard input.</summary>
    internal CommandResult RunWithInput(string input, string name, params string[] arguments)
    {
        var line = string.Join(' ', [Classes[name], Encode(input), .. arguments.Select(Encode)]);
        host ??= Idle.TryPop(out var idle) ? idle : StartHost();
        host.StandardInput.WriteLine(line);
        host.StandardInput.Flush();
        var reading = host.StandardOutput.ReadLineAsync();
        var inTime = reading.Wait(Limit);
        if (!inTime || reading.Result is null)
        {
            End(host);
            host = null; // the next tool gets another one
            var what = inTime ? "ended its virtual machine" : "does not end";
            throw new InvalidOperationException($"{name} {string.Join(' ', arguments)} {what}");
        }

        var answer = reading.Result.Split(' ');
        return new CommandResult($"{name} {string.Join(' ', arguments)}", int.Parse(answer[0]), Convert.FromBase64String(answer[1]),
            Encoding.UTF8.GetString(Convert.FromBase64String(answer[2])));
    }

    /// <summary>Runs a tool that must succeed, and gives what it printed.</summary>
    internal string Run(string name, params string[] arguments) => RunWithInput("", name, arguments).Succeeded().Text;

    public void Dispose()
    {
        if (host is not null)
        {
            Idle.Push(host);
        }

        host = null;
    }

    private static void End(Process ended)
    {
        ended.Kill();
        ended.Dispose();
    }

    private static Process StartHost()
    {
        var start = new ProcessStartInfo("java",
        [
            "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
            $"-Dlog4j2.configurationFile={Path.Combine(Home, "config", "log4j2-tools.properties")}",
            "-cp", Path.Combine(Home, "libs", "*"), Checkout.At("tests/Barnabas.Conformance/clients/java/ToolHost.java"),
        ])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            WorkingDirectory = Path.GetTempPath(),
        };
        return Process.Start(start) ?? throw new InvalidOperationException("java did not start");
    }

    private static string Encode(string text) => Convert.ToBase64String(Encoding.UTF8.GetBytes(text));
}
