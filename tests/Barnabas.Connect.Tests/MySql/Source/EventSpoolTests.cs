using Barnabas.Connect.Capture.MySql.Streaming;

namespace Barnabas.Connect.Tests.MySql.Source;

public sealed class EventSpoolTests
{
    [Fact]
    public void Spool_returns_the_events_that_were_not_truncated_at_any_size()
    {
        var random = new Random(1);
        using var spool = new EventSpool(bufferBytes: 100);
        using var copy = new EventSpool(bufferBytes: 64);
        for (var round = 0; round < 300; round++)
        {
            var expected = new List<(string Bytes, long Position, long Start)>();
            for (var step = random.Next(30); step > 0; step--)
            {
                if (expected.Count > 0 && random.Next(6) == 0)
                {
                    var kept = random.Next(expected.Count);
                    spool.Truncate(expected[kept].Start);
                    expected.RemoveRange(kept, expected.Count - kept);
                }

                var bytes = random.GetItems<byte>([1, 2, 3], random.Next(random.Next(4) == 0 ? 250 : 30));
                expected.Add((Convert.ToHexString(bytes), random.NextInt64(), spool.Length));
                spool.Append(bytes, expected[^1].Position);
            }

            var reader = round % 2 == 0 ? spool : copy;
            foreach (var part in reader == copy ? spool.Export(random.Next(1, 200)) : [])
            {
                copy.Import(part);
            }

            var actual = new List<(string, long)>();
            while (reader.TryRead(out var bytes, out var position))
            {
                actual.Add((Convert.ToHexString(bytes.Span), position));
            }

            Assert.Equal(expected.Select(item => (item.Bytes, item.Position)), actual);
            spool.Clear();
            copy.Clear();
        }
    }
}
