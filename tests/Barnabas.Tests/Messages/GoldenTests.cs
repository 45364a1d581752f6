using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages;
using Barnabas.Messages.Wire;

namespace Barnabas.Tests.Messages;

/// <summary>Tests every message and version against bytes that Kafka's own classes have verified.</summary>
public sealed class GoldenTests
{
    [Fact]
    public void Every_message_and_version_has_a_golden_line()
    {
        var present = GoldenLine.All.Select(line => (line.Schema, line.Version)).ToHashSet();
        var known = MessageTable.Names.SelectMany(name =>
            Enumerable
                .Range(
                    MessageTable.Find(name)!.Versions.Lowest,
                    MessageTable.Find(name)!.Versions.Highest - MessageTable.Find(name)!.Versions.Lowest + 1
                )
                .Select(v => (name, (short)v))
        );
        Assert.Equal(known.Order(), present.Order());
        Assert.Equal(2232, GoldenLine.All.Count);
    }

    [Fact]
    public void Golden_bytes_round_trip() =>
        GoldenLine.ForEach(line =>
        {
            var reader = new ByteReader(line.Bytes);
            var message = MessageTable.Read(line.Schema, ref reader, line.Version);
            Assert.Equal(0, reader.Remaining);
            Assert.Equal(Convert.ToHexStringLower(line.Bytes), Convert.ToHexStringLower(MessageCodec.Encode(message, line.Version)));
        });

    [Fact]
    public void New_object_encodes_as_the_minimal_message() =>
        GoldenLine.ForEach(line =>
        {
            if (line.Form == "minimal")
            {
                var reader = new ByteReader(line.Bytes);
                var message = (IMessage)Activator.CreateInstance(MessageTable.Read(line.Schema, ref reader, line.Version).GetType())!;
                Assert.Equal(Convert.ToHexStringLower(line.Bytes), Convert.ToHexStringLower(MessageCodec.Encode(message, line.Version)));
            }
        });

    [Fact]
    public void Walk_consumes_the_whole_message() =>
        GoldenLine.ForEach(line =>
        {
            var reader = new ByteReader(line.Bytes);
            MessageValidator.Validate(MessageTable.Find(line.Schema)!, ref reader, line.Version);
            Assert.Equal(0, reader.Remaining);
        });

    [Fact]
    [Trait("Category", "Slow")]
    public void Truncated_message_is_malformed_for_walk_and_reader() =>
        GoldenLine.ForEach(line =>
        {
            for (var length = 0; length < line.Bytes.Length; length++)
            {
                var truncated = line.Bytes.AsSpan(0, length).ToArray();
                var byWalk = Throws(() => Walk(line, truncated));
                Assert.Equal(byWalk, Throws(() => Read(line, truncated)));
                Assert.True(byWalk, $"{length} of {line.Bytes.Length} bytes");
            }
        });

    private static void Walk(GoldenLine line, byte[] bytes)
    {
        var reader = new ByteReader(bytes);
        MessageValidator.Validate(MessageTable.Find(line.Schema)!, ref reader, line.Version);
    }

    private static void Read(GoldenLine line, byte[] bytes)
    {
        var reader = new ByteReader(bytes);
        MessageTable.Read(line.Schema, ref reader, line.Version);
    }

    private static bool Throws(Action read)
    {
        try
        {
            read();
            return false;
        }
        catch (MalformedException)
        {
            return true;
        }
    }
}
