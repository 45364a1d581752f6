namespace Barnabas.Compare.Workloads.Tools;

/// <summary>Times a command and Kafka's equivalent tool, against a Barnabas broker with 100 topics. Owned by the main thread.</summary>
internal sealed class CommandWorkload(string name, string command, string kafkaCommand, string expected)
    : Workload(name, $"barnabas {command}", new BrokerSetup("commands") { Peer = "Kafka's tool" })
{
    public static CommandWorkload[] All { get; } =
    [
        new("command-help", "--help", "TopicCommand --help", "topic"),
        new("command-topics", "topic list", "TopicCommand --list", "topic-99"),
        new("command-lag", "group lag readers", "consumer.group.ConsumerGroupCommand --describe --group readers", "topic-0"),
        new("command-config", "config get topic topic-0", "ConfigCommand --describe --topic topic-0", "retention.ms"),
    ];

    /// <inheritdoc/>
    public override bool IsTimed => false;

    /// <inheritdoc/>
    public override int Rounds => 11;

    /// <inheritdoc/>
    public override string DescribeWarmUp(WorkloadResult run) => "None (new JVM)";

    /// <inheritdoc/>
    public override void RequirePeer() => BrokerProgram.RequireJar("kafka-tools");

    /// <inheritdoc/>
    public override void Prepare(Contender contender)
    {
        new TopicSet("topic-", Topics: 100, PartitionsPerTopic: 1).Create(contender.Port);
        using var client = new LoadClient(contender.Port);
        client.SetConfig(LoadClient.TopicResource, "topic-0", "retention.ms", "3600000");
        contender.RunCommand("produce topic-0", input: "one\ntwo\n");
        contender.RunCommand("consume topic-0 --group readers --from start -n 1");
    }

    /// <inheritdoc/>
    public override (Metric, double)[] Run(Contender contender)
    {
        var isHelp = command == "--help";
        string[] words = contender.IsPeer ? GetKafkaCommand() : [contender.Program, .. command.Split(' ')];
        string[] address = isHelp ? [] : [contender.IsPeer ? "--bootstrap-server" : "--brokers", contender.Broker.Address];
        var (lines, startNs) = (new List<string>(), Linux.NowNs);
        using var process = new ChildProcess([.. words, .. address], contender.Broker.Folder, lines.Add, mayExit: true);

        // Kafka's tools print their help as an error.
        var hasSucceeded = process.WaitForExit() == 0 || isHelp;
        var elapsedMs = (Linux.NowNs - startNs) / 1e6;
        return hasSucceeded && lines.Append(process.RecentOutput).Any(line => line.Contains(expected, StringComparison.Ordinal))
            ? [(Metric.Exit, elapsedMs)]
            : throw new InvalidOperationException($"the command failed, or did not print '{expected}':\n{process.RecentOutput}");
    }

    private string[] GetKafkaCommand()
    {
        var isInCore =
            kafkaCommand.StartsWith("ConfigCommand", StringComparison.Ordinal)
            && Version.Parse(BrokerProgram.GetKafkaVersion().Split('-')[0]) < new Version(4, 4);
        return
        [
            .. BrokerProgram.GetJava(),
            "-Xmx512m",
            .. $"{(isInCore ? "kafka.admin" : "org.apache.kafka.tools")}.{kafkaCommand}".Split(' '),
        ];
    }
}
