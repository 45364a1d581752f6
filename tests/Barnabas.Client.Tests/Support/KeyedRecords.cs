namespace Barnabas.Client.Tests.Support;

/// <summary>Produces records whose keys matter. Stateless.</summary>
internal static class KeyedRecords
{
    /// <summary>Appends one record with a value of this size for each key, in order.</summary>
    public static async Task WriteAsync(int port, string topic, int partition, IEnumerable<string> keys, int valueBytes = 1)
    {
        await using var producer = Producers.To(port);
        var value = new string('v', valueBytes);
        await Task.WhenAll([.. keys.Select(key => producer.SendAsync(new(topic, key, value) { Partition = partition }).AsTask())]);
    }
}
