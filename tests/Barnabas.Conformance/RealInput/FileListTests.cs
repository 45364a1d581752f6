using System.Collections.Concurrent;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.RealInput;

/// <summary>Produces the file lists of all installed Debian packages, with one record per line.</summary>
public sealed class FileListTests
{
    private const int MinBytes = 1_000_000;

    [BrokerFact(Need.Kcat, Need.DpkgQuery)]
    [Trait("Category", "Slow")]
    public void File_lists_survive_every_codec_and_kill_9()
    {
        var lines = FileLists();
        var sent = new ConcurrentDictionary<(uint Crc, int Attributes), bool>();
        using var proxy = new Proxy { OnRequest = frame => Record(frame, sent) };
        using var broker = BrokerProcess.Start(
            new Dictionary<string, string> { ["advertised.listeners"] = $"PLAINTEXT://127.0.0.1:{proxy.Port}" }
        );
        proxy.Start(broker.Port);

        foreach (var codec in Kcat.Codecs)
        {
            Kcat.Produce(broker, codec, lines, "-z", codec, "-p", "0").Succeeded();
            AssertSame(lines, codec, Kcat.Consume(broker, codec).Succeeded().Output);
        }

        broker.Kill();
        broker.Start();
        foreach (var codec in Kcat.Codecs)
        {
            AssertSame(lines, $"{codec} after kill -9", Kcat.Consume(broker, codec).Succeeded().Output);
        }

        broker.Terminate();
        for (var bits = 0; bits < Kcat.Codecs.Length; bits++)
        {
            var batches = Batch.ReadFromFolder(broker.PartitionFolders(Kcat.Codecs[bits]).Single());
            Assert.Contains(batches, batch => batch.Codec == bits);
            Assert.Equal(lines.Count(b => b == '\n'), batches.Sum(batch => batch.Records));
            Assert.DoesNotContain(batches, batch => batch.Codec != bits && batch.Codec != 0);

            // An uncompressed batch must have been sent that way by the client, because the broker stores every batch unchanged.
            Assert.DoesNotContain(batches, batch => !sent.ContainsKey((batch.Crc, batch.Attributes)));
        }
    }

    private static ProxyAction Record(byte[] frame, ConcurrentDictionary<(uint Crc, int Attributes), bool> sent)
    {
        if (frame[0] == 0 && frame[1] == (int)Barnabas.Messages.ApiKey.Produce)
        {
            foreach (var batch in Batch.FindInFrame(frame))
            {
                sent[(batch.Crc, batch.Attributes)] = true;
            }
        }

        return ProxyAction.Forward;
    }

    /// <summary>Returns the lines of all file lists, except for empty lines, which kcat drops.</summary>
    private static byte[] FileLists()
    {
        var packages = Command.Run("dpkg-query", ["-f", "${binary:Package}\\n", "-W"]).Succeeded().Text.Split('\n');
        var lists = Command.Run("dpkg-query", ["-L", .. packages.Where(name => name.Length > 0)]).Succeeded().Output;
        var lines = new MemoryStream(lists.Length);
        var last = (byte)'\n';
        foreach (var current in lists)
        {
            if (current != '\n' || last != '\n')
            {
                lines.WriteByte(current);
            }

            last = current;
        }

        Assert.True(lines.Length > MinBytes, $"only {lines.Length} bytes of file lists");
        return lines.ToArray();
    }

    /// <summary>Like Assert.Equal, which is too slow at reporting a difference in megabytes of data.</summary>
    private static void AssertSame(byte[] expected, string label, byte[] actual)
    {
        var at = expected.AsSpan().CommonPrefixLength(actual);
        Assert.True(
            at == expected.Length && at == actual.Length,
            $"{label}: {actual.Length} of {expected.Length} bytes were consumed, and they match up to byte {at}"
        );
    }
}
