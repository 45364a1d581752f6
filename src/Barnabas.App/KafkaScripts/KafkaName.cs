using System.Runtime.InteropServices;
using System.Text;
using Barnabas.App.Commands;
using Barnabas.App.Output;

namespace Barnabas.App.KafkaScripts;

/// <summary>
/// Runs the program as one of Kafka's scripts, selected by a link such as <c>kafka-topics.sh</c> or by the first argument. The options,
/// output and exit codes match Kafka's. Stateless.
/// </summary>
internal static class KafkaName
{
    private const string Prefix = "kafka-", Suffix = ".sh";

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
        return Find(name) is { } tool ? Run(tool, isFirstWord ? args[1..] : args) : WrongCall.Tell(Missing(name));
    }

    /// <summary>The tool with a name, or null.</summary>
    public static KafkaTool? Find(string name) => name switch
    {
        "kafka-topics" => TopicsTool.New(),
        "kafka-console-consumer" => ConsoleConsumerTool.New(),
        "kafka-console-producer" => ConsoleProducerTool.New(),
        "kafka-consumer-groups" => ConsumerGroupsTool.New(),
        "kafka-configs" => ConfigsTool.New(),
        "kafka-broker-api-versions" => ApiVersionsTool.New(),
        "kafka-acls" => AclsTool.New(),
        "kafka-delegation-tokens" => DelegationTokensTool.New(),
        "kafka-storage" => StorageTool.New(),
        _ => null,
    };

    private static string Missing(string name) => $"{name} is not supported; " + name switch
    {
        "kafka-server-start" => "'barnabas start server.properties' starts a broker",
        "kafka-transactions" => "use 'barnabas txn'",
        "kafka-dump-log" => "use 'barnabas log dump'",
        "kafka-producer-perf-test" or "kafka-consumer-perf-test" or "kafka-e2e-latency" => "use 'barnabas bench'",
        "kafka-get-offsets" or "kafka-log-dirs" => "'barnabas topic describe TOPIC' shows the start and end offsets",
        _ => "see 'barnabas help', or use Kafka's script against a running broker",
    };

    private static int Run(KafkaTool tool, string[] args)
    {
        // The output is buffered, and uses Kafka's line endings.
        using var output = StandardOutput.OpenText(autoFlush: false);
        output.NewLine = "\n";
        using var cancel = new CancellationTokenSource();
        PosixSignal? signal = null;

        // A write to a full pipe cannot be cancelled.
        using var deadline = new Timer(_ => Environment.Exit(signal == PosixSignal.SIGTERM ? ToolRun.Terminated : ToolRun.Interrupted));
        void Stop(PosixSignalContext context)
        {
            (signal, context.Cancel) = (signal ?? context.Signal, true);
            deadline.Change(ToolRun.ShutdownTimeout, Timeout.InfiniteTimeSpan);
            cancel.Cancel();
        }

        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
        using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
        var code = tool.RunAsync(args, output, cancel.Token).GetAwaiter().GetResult();
        return signal == PosixSignal.SIGTERM ? ToolRun.Terminated : code;
    }
}
