using System.Runtime.InteropServices;
using Barnabas.App.Commands;
using Barnabas.App.Output;

namespace Barnabas.App.KafkaScripts;

/// <summary>
/// Runs the program as one of Kafka's scripts, selected by a link such as <c>kafka-topics.sh</c> or by the first argument. The options,
/// output and exit codes match Kafka's. Stateless.
/// </summary>
internal static class KafkaScriptRunner
{
    private const string Prefix = "kafka-",
        Suffix = ".sh";

    /// <summary>Runs the selected script and returns its exit code; null if the command line does not select a script.</summary>
    public static int? Run(string[] args)
    {
        var isFirstWord = args is [var first, ..] && first.StartsWith(Prefix, StringComparison.Ordinal);
        var name = isFirstWord ? args[0] : Path.GetFileName(Environment.GetCommandLineArgs()[0]);
        if (!name.StartsWith(Prefix, StringComparison.Ordinal))
        {
            return null;
        }

        name = name.EndsWith(Suffix, StringComparison.Ordinal) ? name[..^Suffix.Length] : name;
        return Find(name) is { } tool ? Run(tool, isFirstWord ? args[1..] : args) : ErrorOutput.Report(DescribeUnsupported(name));
    }

    /// <summary>Returns the tool with the given name, or null.</summary>
    public static KafkaTool? Find(string name) =>
        name switch
        {
            "kafka-topics" => TopicsTool.Create(),
            "kafka-console-consumer" => ConsoleConsumerTool.Create(),
            "kafka-console-producer" => ConsoleProducerTool.Create(),
            "kafka-consumer-groups" => ConsumerGroupsTool.Create(),
            "kafka-configs" => ConfigsTool.Create(),
            "kafka-broker-api-versions" => ApiVersionsTool.Create(),
            "kafka-acls" => AclsTool.Create(),
            "kafka-delegation-tokens" => DelegationTokensTool.Create(),
            "kafka-storage" => StorageTool.Create(),
            "kafka-reassign-partitions" => ReassignPartitionsTool.Create(),
            "kafka-leader-election" => LeaderElectionTool.Create(),
            "kafka-metadata-quorum" => MetadataQuorumTool.Create(),
            "kafka-features" => FeaturesTool.Create(),
            "kafka-cluster" => ClusterTool.Create(),
            "kafka-get-offsets" => GetOffsetsTool.Create(),
            "kafka-delete-records" => DeleteRecordsTool.Create(),
            "kafka-log-dirs" => LogDirsTool.Create(),
            _ => null,
        };

    private static string DescribeUnsupported(string name) =>
        $"{name} is not supported; "
        + name switch
        {
            "kafka-server-start" => "'barnabas start server.properties' starts a broker",
            "kafka-transactions" => "use 'barnabas txn'",
            "kafka-dump-log" => "use 'barnabas log dump'",
            "kafka-producer-perf-test" or "kafka-consumer-perf-test" or "kafka-e2e-latency" => "use 'barnabas bench'",
            _ => "see 'barnabas help', or use Kafka's script against a running broker",
        };

    private static int Run(KafkaTool tool, string[] args)
    {
        // The output is buffered, and uses Kafka's line endings.
        using var output = StandardOutput.OpenText(autoFlush: false);
        output.NewLine = "\n";
        using var cancellation = new CancellationTokenSource();
        PosixSignal? signal = null;

        // After a signal, this timer forces the exit, because a write to a full pipe cannot be cancelled.
        using var deadline = new Timer(_ =>
            Environment.Exit(signal == PosixSignal.SIGTERM ? CommandRunner.Terminated : CommandRunner.Interrupted)
        );
        void Stop(PosixSignalContext context)
        {
            signal = signal ?? context.Signal;
            context.Cancel = true;
            deadline.Change(CommandRunner.ShutdownTimeout, Timeout.InfiniteTimeSpan);
            cancellation.Cancel();
        }

        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
        using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
        var code = tool.RunAsync(args, output, cancellation.Token).GetAwaiter().GetResult();
        return signal == PosixSignal.SIGTERM ? CommandRunner.Terminated : code;
    }
}
