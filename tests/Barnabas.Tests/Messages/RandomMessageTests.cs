using System.Diagnostics;
using System.Text.Json;
using Barnabas.Base.Bytes;
using Barnabas.Messages;
using Barnabas.Messages.Json;
using Barnabas.Messages.Schemas;
using Barnabas.Messages.Views;
using Barnabas.Messages.Wire;
using Barnabas.Shared;

namespace Barnabas.Tests.Messages;

/// <summary>Checks random messages of every version for agreement among Barnabas's codecs, and with Kafka's own classes.</summary>
public sealed class RandomMessageTests
{
    private const int PerVersion = 100,
        FirstPrivateTag = 32_000;

    [Fact]
    public void Objects_walk_and_JSON_agree_on_random_messages()
    {
        var generator = new RandomMessage(new Random(TestSeed.Value));
        foreach (var (name, version) in EveryVersion())
        {
            for (var i = 0; i < 5; i++)
            {
                var bytes = Generate(name, version, generator, out var title);
                Assert.True(bytes.AsSpan().SequenceEqual(Reencode(name, version, bytes)), title);
                using var writer = new ByteWriter();
                MessageJson.Encode(writer, MessageTable.Find(name)!, Json(name, version, bytes), version);
                Assert.True(bytes.AsSpan().SequenceEqual(writer.Written), title);
                var walk = new ByteReader(bytes);
                MessageValidator.Validate(MessageTable.Find(name)!, ref walk, version);
                Assert.Equal(0, walk.Remaining);
            }
        }
    }

    [Fact]
    public void Views_and_objects_agree_on_random_messages()
    {
        var generator = new RandomMessage(new Random(TestSeed.Value));
        string[] viewed = ["ProduceRequest", "FetchRequest", "ProduceResponse", "FetchResponse"];
        foreach (var (name, version) in EveryVersion().Where(message => viewed.Contains(message.Name)))
        {
            for (var i = 0; i < PerVersion; i++)
            {
                var bytes = Generate(name, version, generator, out var title);
                Assert.True(bytes.AsSpan().SequenceEqual(ReencodeThroughViews(name, version, bytes)), title);
            }
        }
    }

    [PeerFact(Need.Kafka, Need.Kafka44, Need.LongRun), Trait("Category", "Slow")]
    public void Kafka_classes_agree_on_random_messages()
    {
        var start = new ProcessStartInfo("java")
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        start.ArgumentList.Add("-Xmx512m");
        start.ArgumentList.Add("-cp");
        start.ArgumentList.Add(ApacheKafka.ClassPath44);
        start.ArgumentList.Add(Checkout.At("tests/kafka/MessageOracle.java"));
        using var checker = Programs.Start(start);
        var output = checker.StandardOutput.ReadToEndAsync();
        var errors = checker.StandardError.ReadToEndAsync();
        var lines = 0;
        var generator = new RandomMessage(new Random(TestSeed.Value));
        foreach (var (name, version) in EveryVersion())
        {
            var privateFields = string.Join(',', ListPrivateFields(MessageTable.Find(name)!.Body).Select(field => $"\"{field}\""));
            for (var i = 0; i < PerVersion; i++, lines++)
            {
                var bytes = Generate(name, version, generator, out _);
                checker.StandardInput.Write($$"""{"schema":"{{name}}","version":{{version}},"private":[{{privateFields}}],""");
                checker.StandardInput.WriteLine($"\"hex\":\"{Convert.ToHexStringLower(bytes)}\",\"json\":{Json(name, version, bytes)}}}");
            }
        }

        checker.StandardInput.Close();
        checker.WaitForExit();
        var outputLines = output.Result.TrimEnd().Split('\n');
        Assert.True(
            checker.ExitCode == 0,
            $"seed {TestSeed.Value}: {string.Join('\n', outputLines.Take(5))}\n{outputLines[^1]}\n{errors.Result}"
        );
        Assert.Equal($"{lines} lines agree with Kafka, 0 do not", outputLines[^1]);
    }

    private static IEnumerable<(string Name, short Version)> EveryVersion() =>
        from name in MessageTable.Names
        let versions = MessageTable.Find(name)!.Versions
        from version in Enumerable.Range(versions.Lowest, versions.Highest - versions.Lowest + 1)
        select (name, (short)version);

    private static IEnumerable<string> ListPrivateFields(StructSchema schema) =>
        schema.Fields.SelectMany(field =>
            field.Tag >= FirstPrivateTag ? [field.Name]
            : field.Struct is { } nested ? ListPrivateFields(nested)
            : []
        );

    /// <summary>Generates a random message, and normalizes it by decoding and encoding it.</summary>
    private static byte[] Generate(string name, short version, RandomMessage generator, out string title)
    {
        var raw = generator.Next(MessageTable.Find(name)!, version);
        title = $"{name} v{version}, seed {TestSeed.Value}: {Convert.ToHexStringLower(raw)}";
        return Reencode(name, version, raw);
    }

    private static byte[] Reencode(string name, short version, byte[] bytes)
    {
        var reader = new ByteReader(bytes);
        var message = MessageTable.Read(name, ref reader, version);
        Assert.Equal(0, reader.Remaining);
        return MessageCodec.Encode(message, version);
    }

    private static JsonElement Json(string name, short version, byte[] bytes)
    {
        using var stream = new MemoryStream();
        using (var json = new Utf8JsonWriter(stream))
        {
            MessageJson.Write(json, MessageTable.Find(name)!, bytes, version);
        }

        return JsonDocument.Parse(stream.ToArray()).RootElement;
    }

    private static byte[] ReencodeThroughViews(string name, short version, byte[] bytes)
    {
        using var writer = new ByteWriter();
        switch (name)
        {
            case "ProduceRequest":
                return MessageCodec.Encode(ViewObjects.ToRequest(ProduceRequestView.Parse(bytes, 0, version), bytes), version);
            case "FetchRequest":
                return MessageCodec.Encode(ViewObjects.ToRequest(FetchRequestView.Parse(bytes, 0, version)), version);
            case "FetchResponse":
                return ViewObjects.Serialize(MessageCodec.Decode<FetchResponse>(bytes, version), version);
            default:
                ViewObjects.Write(writer, MessageCodec.Decode<ProduceResponse>(bytes, version), version);
                return writer.Written.ToArray();
        }
    }
}
