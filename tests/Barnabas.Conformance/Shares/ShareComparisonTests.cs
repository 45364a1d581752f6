using Barnabas.Base;
using Barnabas.Conformance.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Conformance.Shares;

/// <summary>
/// Compares the responses of Barnabas and Kafka 4.4 to ShareFetch, ShareAcknowledge and the share state APIs, and then has each program
/// continue with the other's stored state.
/// </summary>
public sealed class ShareComparisonTests
{
    private static readonly Dictionary<string, string> Settings = new()
    {
        ["share.coordinator.state.topic.replication.factor"] = "1",
        ["share.coordinator.state.topic.min.isr"] = "1",
        ["share.coordinator.state.topic.num.partitions"] = "3",
        ["share.coordinator.snapshot.update.records.per.snapshot"] = "5",
    };

    [BrokerFact(Need.Kafka44)]
    [Trait("Category", "Slow")]
    public async Task Share_responses_equal_those_of_Kafka_also_after_exchanging_the_data_directories()
    {
        var kafka = Task.Run(() => Run(BrokerKind.Kafka44, BrokerKind.Barnabas));
        var barnabas = Run(BrokerKind.Barnabas, BrokerKind.Kafka44);
        var expected = await kafka;
        Assert.Equal(expected.Select(line => line.Step), barnabas.Select(line => line.Step));
        var differences = expected.Zip(barnabas).Where(pair => pair.First != pair.Second)
            .Select(pair => $"{pair.First.Step}\n  Kafka first    {pair.First.Response}\n  Barnabas first {pair.Second.Response}").ToList();
        Assert.True(differences.Count == 0, $"{differences.Count} of {expected.Count} steps differ:\n{string.Join('\n', differences)}");
    }

    private static List<(string Step, string Response)> Run(BrokerKind first, BrokerKind second)
    {
        using var folder = new TemporaryFolder();
        var (topics, controllerPort) = (new Dictionary<string, Uuid>(), Ports.Take());
        List<(string, string)> transcript;
        using (var broker = BrokerProcess.Start(first, Settings, folder.At("data"), controllerPort))
        {
            EnableDeadLetters(broker.Port);
            using var script = new ShareScript(broker.Port, topics);
            script.RunFirstPart();
            transcript = script.Transcript;
            broker.Kill();
        }

        using var successor = BrokerProcess.Start(second, Settings, folder.At("data"), controllerPort);
        using var rest = new ShareScript(successor.Port, topics);
        rest.RunSecondPart();
        return [.. transcript, .. rest.Transcript];
    }

    private static void EnableDeadLetters(int port)
    {
        using var connection = new WireClient(port);
        var request = new UpdateFeaturesRequest
        {
            TimeoutMs = 30_000,
            FeatureUpdates = [new() { Feature = "share.version", MaxVersionLevel = 2, UpgradeType = 1 }],
        };
        var response = connection.Call<UpdateFeaturesResponse>(request, 2);
        Assert.True(response.ErrorCode == ErrorCode.None, response.ErrorMessage);
    }
}
