using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Tiering;

/// <summary>Compares the tiered storage of Barnabas with that of Kafka 4.4, which uses the plugin in clients/java/tiering.</summary>
public sealed class TieringComparisonTests
{
    [BrokerFact(Need.Kafka44)]
    [Trait("Category", "Slow")]
    public async Task Offsets_fetches_validation_and_metadata_records_equal_those_of_Kafka()
    {
        using var plugin = new JavaProgram("tiering", ApacheKafka.ClassPath44);
        var nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        var pluginSettings = new Dictionary<string, string>
        {
            ["remote.log.storage.manager.class.name"] = "DirectoryStorage",
            ["remote.log.storage.manager.class.path"] = plugin.ClassFolder,
            ["remote.log.metadata.manager.listener.name"] = "PLAINTEXT",
        };

        var results = await Task.WhenAll(
            Task.Run(() => Run(BrokerKind.Kafka44, pluginSettings, nowMs)),
            Task.Run(() => Run(BrokerKind.Barnabas, [], nowMs))
        );

        var (kafka, barnabas) = (results[0], results[1]);

        // docs/reference/differences.md lists these differences.
        RemoveDifference(TieringScript.RemoteMaximumStep, "9", "4");
        RemoveDifference("nothing local: ListOffsets -3", "(None, -1, -1, -1)", $"(None, 54, 0, {nowMs - TieringScript.HourMs + 4})");
        RemoveDifference("nothing local: ListOffsets -6", "(None, -1, -1, -1)", "(None, 55, 0, -1)");
        RemoveDifference("deleted below 52: ListOffsets -5", "(None, 49, -1, -1)", "(None, -1, -1, -1)");

        var differences = kafka
            .Where(step => step.Value != barnabas[step.Key])
            .Select(step => $"{step.Key}\n  Kafka    {step.Value}\n  Barnabas {barnabas[step.Key]}")
            .ToList();
        Assert.True(differences.Count == 0, $"{differences.Count} of {kafka.Count} steps differ:\n{string.Join('\n', differences)}");

        void RemoveDifference(string step, string inKafka, string inBarnabas)
        {
            Assert.Equal((step, inKafka, inBarnabas), (step, kafka[step], barnabas[step]));
            kafka.Remove(step);
        }
    }

    private static Dictionary<string, string> Run(BrokerKind kind, Dictionary<string, string> pluginSettings, long nowMs)
    {
        using var store = new TempFolder();
        var settings = new Dictionary<string, string>(pluginSettings)
        {
            ["remote.log.storage.system.enable"] = "true",
            ["rsm.config.storage.root"] = store.Path,
            ["rlmm.config.remote.log.metadata.topic.num.partitions"] = $"{RemoteMetadataDump.PartitionCount}",
            ["rlmm.config.remote.log.metadata.topic.replication.factor"] = "1",
            ["rlmm.config.remote.log.metadata.topic.min.isr"] = "1",
            ["barnabas.tier.deleted.topic.retention.ms"] = "0",
            ["remote.log.manager.task.interval.ms"] = "200",
            ["remote.fetch.max.wait.ms"] = "60000",
            ["log.retention.check.interval.ms"] = "200",
            ["log.initial.task.delay.ms"] = "0",
        };
        using var broker = BrokerProcess.Start(kind, settings);
        using var client = new WireClient(broker.Port);
        return new TieringScript(client, nowMs, isKafka: kind != BrokerKind.Barnabas).Run();
    }
}
