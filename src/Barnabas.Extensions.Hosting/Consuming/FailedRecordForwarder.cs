using System.Globalization;
using System.Text;
using Barnabas.Client;

namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>
/// Forwards failed records unchanged, with added headers that describe their origin and their failure. Safe on any thread.
/// </summary>
internal sealed class FailedRecordForwarder(ProducerOptions options, string groupId) : IAsyncDisposable
{
    private const string Prefix = "barnabas.failed.", Topic = Prefix + "topic";
    private const int MaxMessageChars = 1000;

    private readonly Lazy<Producer<byte[]?, byte[]?>> _producer = new(() => new Producer<byte[]?, byte[]?>(options));

    /// <summary>Sends a record to a retry or dead-letter topic, partitioned by its key, and waits for the acknowledgement.</summary>
    public async Task SendAsync(RawRecord record, string topic, Exception error, int failures, CancellationToken cancellationToken)
    {
        var headers = record.Headers.ToArray().ToList();
        if (!headers.Exists(header => header.Key == Topic))
        {
            // A record from a retry topic keeps the headers that name its original position.
            headers.Add(CreateHeader(Topic, record.Topic));
            headers.Add(CreateHeader(Prefix + "partition", record.Partition.Partition));
            headers.Add(CreateHeader(Prefix + "offset", record.Offset));
            headers.Add(CreateHeader(Prefix + "timestamp", record.TimestampMs));
            headers.Add(CreateHeader(Prefix + "group", groupId));
        }

        headers.RemoveAll(header => header.Key is Prefix + "error" or Prefix + "attempts");
        headers.Add(CreateHeader(
            Prefix + "error", $"{error.GetType().FullName}: {error.Message[..Math.Min(error.Message.Length, MaxMessageChars)]}"));
        headers.Add(CreateHeader(Prefix + "attempts", failures));
        await _producer.Value.SendAsync(new ProduceRecord<byte[]?, byte[]?>(topic, record.Key, record.Value) { Headers = headers },
            cancellationToken).ConfigureAwait(false);
    }

    public ValueTask DisposeAsync() => _producer.IsValueCreated ? _producer.Value.DisposeAsync() : default;

    private static KeyValuePair<string, byte[]?> CreateHeader(string name, IFormattable number) =>
        CreateHeader(name, number.ToString(null, CultureInfo.InvariantCulture));

    private static KeyValuePair<string, byte[]?> CreateHeader(string name, string text) => new(name, Encoding.UTF8.GetBytes(text));
}
