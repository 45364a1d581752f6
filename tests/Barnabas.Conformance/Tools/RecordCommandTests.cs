using System.Globalization;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Tools;

/// <summary>Checks that the barnabas commands read and copy records that other clients wrote.</summary>
[Collection(ToolsCollection.Name)]
public sealed class RecordCommandTests(BrokerFixture fixture)
{
    [BrokerFact(Need.Kafka)]
    public void Consume_reads_every_codec_of_the_Java_producer()
    {
        var topic = fixture.NewName("compressed");
        string[] codecs = ["gzip", "snappy", "lz4", "zstd"];
        fixture.RunTool("topics", "--create", "--topic", topic, "--partitions", "1");
        foreach (var codec in codecs)
        {
            fixture.RunToolWithInput($"{codec}\n", "console-producer", "--topic", topic, "--compression-codec", codec);
        }

        Assert.Equal(codecs.Order(), Lines(Barnabas("consume", topic, "--from", "start", "--count", $"{codecs.Length}")).Order());
    }

    [BrokerFact(Need.Linux, Need.Kafka)]
    public void Timestamps_are_preserved_in_a_time_zone_other_than_UTC()
    {
        var (topic, copy) = (fixture.NewName("times"), fixture.NewName("times"));
        fixture.RunTool("topics", "--create", "--topic", topic, "--partitions", "1");
        fixture.RunTool("topics", "--create", "--topic", copy, "--partitions", "1");
        fixture.RunToolWithInput("one\ntwo\n", "console-producer", "--topic", topic);
        string[] all = ["--from", "start", "--count", "2"];
        var written = Barnabas("consume", [topic, .. all, "-o", "%T %v"]);

        var records = InKolkata(default, "consume", [topic, .. all, "-o", "jsonl"]);
        InKolkata(System.Text.Encoding.UTF8.GetBytes(records), "produce", copy, "--input", "jsonl");
        Assert.Equal(written, InKolkata(default, "consume", [copy, .. all, "-o", "%T %v"]));

        // A printed time includes its zone, and is accepted as a start position.
        var first = Lines(written)[0].Split(' ')[0];
        var printed = Lines(InKolkata(default, "consume", [copy, .. all, "-o", "%d"]))[0];
        Assert.Equal(
            long.Parse(first, CultureInfo.InvariantCulture),
            DateTimeOffset.Parse(printed, CultureInfo.InvariantCulture).ToUnixTimeMilliseconds()
        );
        Assert.Equal(written, InKolkata(default, "consume", copy, "--from", printed, "--count", "2", "-o", "%T %v"));
    }

    private static string[] Lines(string text) => text.TrimEnd('\n').Split('\n');

    private string Barnabas(string command, params string[] arguments) =>
        Command.Run(Checkout.Program, [command, .. arguments, "--brokers", fixture.Broker.Bootstrap]).Succeeded().Text;

    private string InKolkata(ReadOnlyMemory<byte> input, string command, params string[] arguments) =>
        Command
            .Run("env", ["TZ=Asia/Kolkata", Checkout.Program, command, .. arguments, "--brokers", fixture.Broker.Bootstrap], input)
            .Succeeded()
            .Text;
}
