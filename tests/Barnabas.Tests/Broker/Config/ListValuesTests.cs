using Barnabas.Broker.Config;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Config;

public sealed class ListValuesTests
{
    [Fact]
    public void List_values_are_rejected_where_Kafka_rejects_them()
    {
        var mismatches = new List<string>();
        foreach (var row in File.ReadLines(Checkout.At("tests/Barnabas.Tests/Broker/Config/kafka-lists.tsv")).Skip(1))
        {
            var fields = row.Split('\t');
            var table = fields[0] switch
            {
                "broker" => ConfigTable.Broker,
                "topic" => ConfigTable.Topic,
                "group" => ConfigTable.Group,
                _ => ConfigTable.ClientMetrics,
            };
            var problem = ConfigRules.Validate(table.Find(fields[1])!, fields[2][1..^1]);
            var expected = fields[3] == "ok" ? null : fields[4];
            if (expected is null ? problem is not null : string.IsNullOrEmpty(problem))
            {
                mismatches.Add($"{fields[0]} {fields[1]}={fields[2]}: {problem ?? "taken"}, not {expected ?? "taken"}");
            }
        }

        Assert.Empty(mismatches);
    }

    [Theory]
    [InlineData("log.dirs", "/a,")]
    [InlineData("log.dirs", ",/a")]
    [InlineData("log.dirs", "/a, ,/b")]
    [InlineData("listeners", "PLAINTEXT://:9092,")]
    [InlineData("cordoned.log.dirs", ",")]
    [InlineData("log.cleanup.policy", "delete,")]
    public void Extra_comma_is_reported_at_startup(string key, string value) =>
        Assert.Equal(
            $"--config: {key} has an empty item; remove the extra comma",
            Assert.Throws<StartupException>(() => BrokerConfig.FromSettings(KeyValuePair.Create(key, value))).Message
        );
}
