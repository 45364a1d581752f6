using System.Text.Json.Nodes;
using Barnabas.Base;
using Barnabas.Conformance.Groups;
using Barnabas.Conformance.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Conformance.Shares;

/// <summary>
/// Compares the responses of Barnabas and Kafka 4.4 to the APIs of consumer, share, streams and classic groups, and then has each program
/// continue with the other's stored state.
/// </summary>
public sealed class ShareComparisonTests
{
    private static readonly Dictionary<string, string> Settings = new()
    {
        ["offsets.topic.num.partitions"] = "1",
        ["group.max.size"] = "3",
        ["group.consumer.max.size"] = "3",
        ["group.min.session.timeout.ms"] = "100",
        ["group.consumer.assignment.interval.ms"] = "0",
        ["group.share.assignment.interval.ms"] = "0",
        ["group.streams.assignment.interval.ms"] = "0",
        ["group.consumer.max.assignment.interval.ms"] = "3600000",
        ["group.streams.max.assignment.interval.ms"] = "3600000",
        ["group.streams.initial.rebalance.delay.ms"] = "0",

        // No lock or session may expire on a slow machine.
        ["group.share.record.lock.duration.ms"] = "3600000",
        ["group.share.max.record.lock.duration.ms"] = "3600000",
        ["group.consumer.session.timeout.ms"] = "3600000",
        ["group.consumer.max.session.timeout.ms"] = "3600000",
        ["group.share.session.timeout.ms"] = "3600000",
        ["group.share.max.session.timeout.ms"] = "3600000",
        ["group.streams.session.timeout.ms"] = "3600000",
        ["group.streams.max.session.timeout.ms"] = "3600000",
        ["share.coordinator.state.topic.num.partitions"] = "3",
        ["share.coordinator.snapshot.update.records.per.snapshot"] = "5",
    };

    [BrokerFact(Need.Kafka44)]
    [Trait("Category", "Slow")]
    public async Task Responses_equal_those_of_Kafka_also_after_exchanging_the_data_directories()
    {
        var kafka = Task.Run(() => Run(BrokerKind.Kafka44, BrokerKind.Barnabas));
        var barnabas = Run(BrokerKind.Barnabas, BrokerKind.Kafka44);
        var expected = await kafka;
        Assert.Equal(expected.Select(line => line.Step), barnabas.Select(line => line.Step));
        ExpectRepeatedAssignment(expected, barnabas);
        var differences = expected
            .Zip(barnabas)
            .Where(pair => pair.First != pair.Second)
            .Select(pair => $"{pair.First.Step}\n  Kafka first    {pair.First.Response}\n  Barnabas first {pair.Second.Response}")
            .ToList();
        Assert.True(differences.Count == 0, $"{differences.Count} of {expected.Count} steps differ:\n{string.Join('\n', differences)}");
    }

    // In this step, a streams member omits an assigned standby task from its report. Only Barnabas then repeats the assignment.
    private static void ExpectRepeatedAssignment(List<(string Step, string Response)> kafka, List<(string Step, string Response)> barnabas)
    {
        var step = barnabas.FindIndex(line => line.Step == "the task is reported as revoked");
        var assignment = JsonNode.Parse(barnabas.FindLast(line => line.Step == "revocation").Response)!;
        var response = JsonNode.Parse(kafka[step].Response)!;
        foreach (var tasks in (string[])["activeTasks", "standbyTasks", "warmupTasks"])
        {
            Assert.Null(response[tasks]);
            response[tasks] = assignment[tasks]!.DeepClone();
        }

        kafka[step] = (kafka[step].Step, response.ToJsonString());
    }

    private static List<(string Step, string Response)> Run(BrokerKind first, BrokerKind second)
    {
        using var folder = new TempFolder();
        var (transcript, controllerPort) = (new Transcript(), Ports.Take());
        using (var broker = BrokerProcess.Start(first, Settings, folder.At("data"), controllerPort))
        {
            using var connection = new WireClient(broker.Port);
            EnableDeadLetters(connection);
            using var script = new ShareScript(broker.Port, transcript);
            script.RunFirstPart();
            new ShareGroupScript(broker.Port, connection, transcript).RunFirstPart();
            new StreamsGroupScript(broker.Port, connection, transcript).RunFirstPart();
            new ConsumerGroupScript(connection, transcript).Run();
            new TopologyScript(connection, transcript).Run();
            new ClassicGroupScript(broker.Port, transcript).RunFirstPart();
            broker.KillForExchange();
        }

        using var successor = BrokerProcess.Start(second, Settings, folder.At("data"), controllerPort);
        using var reconnected = new WireClient(successor.Port);
        using var rest = new ShareScript(successor.Port, transcript);
        rest.RunSecondPart();
        new ShareGroupScript(successor.Port, reconnected, transcript).RunSecondPart();
        new StreamsGroupScript(successor.Port, reconnected, transcript).RunSecondPart();
        new ClassicGroupScript(successor.Port, transcript).RunSecondPart();
        return transcript.Steps;
    }

    private static void EnableDeadLetters(WireClient connection)
    {
        var request = new UpdateFeaturesRequest
        {
            TimeoutMs = 30_000,
            FeatureUpdates =
            [
                new()
                {
                    Feature = "share.version",
                    MaxVersionLevel = 2,
                    UpgradeType = 1,
                },
            ],
        };
        var response = connection.Call<UpdateFeaturesResponse>(request, 2);
        Assert.True(response.ErrorCode == ErrorCode.None, response.ErrorMessage);
    }
}
