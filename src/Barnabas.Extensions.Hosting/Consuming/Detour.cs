using System.Globalization;
using System.Text;
using Barnabas.Client;

namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>Sends failed records on as they came, with headers that say where they came from and why. Safe from any thread.</summary>
internal sealed class Detour(ProducerOptions options, string groupId) : IAsyncDisposable
{
    private const string Prefix = "barnabas.failed.", Topic = Prefix + "topic";
    private const int MessageCharsMax = 1000;

    private readonly Lazy<Producer<byte[]?, byte[]?>> _producer = new(() => new Producer<byte[]?, byte[]?>(options));

    /// <summary>Completes when the record is written. Its key chooses the partition.</summary>
    public async Task SendAsync(RawRecord record, string topic, Exception error, int failures, CancellationToken cancel)
    {
        var headers = record.Headers.ToArray().ToList();
        if (!headers.Exists(header => header.Key == Topic))
        {
            // What comes from a retry topic has these of its first place.
            headers.Add(Text(Topic, record.Topic));
            headers.Add(Text(Prefix + "partition", record.Partition.Partition));
            headers.Add(Text(Prefix + "offset", record.Offset));
            headers.Add(Text(Prefix + "timestamp", record.TimestampMs));
            headers.Add(Text(Prefix + "group", groupId));
        }

        headers.RemoveAll(header => header.Key is Prefix + "error" or Prefix + "attempts");
        headers.Add(Text(Prefix + "error", $"{error.GetType().FullName}: {error.Message[..Math.Min(error.Message.Length, MessageCharsMax)]}"));
        headers.Add(Text(Prefix + "attempts", failures));
        await _producer.Value.SendAsync(new ProduceRecord<byte[]?, byte[]?>(topic, record.Key, record.Value) { Headers = headers }, cancel).ConfigureAwait(false);
    }

    public ValueTask DisposeAsync() => _producer.IsValueCreated ? _producer.Value.DisposeAsync() : default;

    private static KeyValuePair<string, byte[]?> Text(string name, IFormattable number) => Text(name, number.ToString(null, CultureInfo.InvariantCulture));

    private static KeyValuePair<string, byte[]?> Text(string name, string text) => new(name, Encoding.UTF8.GetBytes(text));
}
