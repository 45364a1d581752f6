using System.Text;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Clusters;

/// <summary>Tests a single node that other brokers join later.</summary>
public sealed class ClusterExpansionTests
{
    [ConfigKey("offsets.topic.replication.factor")]
    [BrokerFact(Need.Kafka, Need.Kcat)]
    public void Offsets_topic_is_replicated_to_new_brokers_while_a_group_consumes()
    {
        using var folder = new TempFolder();
        int controllerPort;
        using (var singleNode = BrokerProcess.Start(dataFolder: folder.At("data")))
        {
            controllerPort = singleNode.ControllerPort;
            Assert.Equal("a b", ProduceAndConsumeInGroup(singleNode, "a\nb\n"));
            singleNode.Terminate();
        }

        Dictionary<string, string> overrides = new() { ["offsets.topic.replication.factor"] = "3" };
        using var first = BrokerProcess.Start(BrokerKind.Barnabas, overrides, folder.At("data"), controllerPort);
        using var second = BrokerProcess.Join(first, 2, changes: overrides);
        using var third = BrokerProcess.Join(first, 3, changes: overrides);
        using var tools = new KafkaTools();
        string Describe() => tools.Run("topics", "--bootstrap-server", first.Bootstrap, "--describe", "--topic", "__consumer_offsets");
        Assert.Equal("c", ProduceAndConsumeInGroup(first, "c\n"));
        Polling.Until(() =>
            Describe().Split('\n').Count(line => line.Contains("Isr: ") && line.Split("Isr: ")[1].Split('\t')[0].Count(c => c == ',') == 2)
            == 5
        );
        Assert.Equal("d", ProduceAndConsumeInGroup(second, "d\n"));
    }

    private static string ProduceAndConsumeInGroup(BrokerProcess broker, string lines)
    {
        Kcat.Produce(broker, "t", Encoding.ASCII.GetBytes(lines)).Succeeded();
        string[] group = ["-b", broker.Bootstrap, "-G", "readers", "-X", "auto.offset.reset=earliest", "-e", "-q", "t"];
        return Command.Run("kcat", group).Succeeded().Text.Trim().Replace('\n', ' ');
    }
}
