using System.Buffers;
using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using System.Text.Json.Serialization;
using Barnabas.Client.Serialization;
using Barnabas.Extensions.Hosting;

namespace Barnabas.Client.Tests.Hosting;

public sealed record Order(string Name);

[JsonSerializable(typeof(Order))]
public sealed partial class OrderJson : JsonSerializerContext;

/// <summary>Adds each record that it handles to an injected queue.</summary>
public sealed class OrderHandler(ConcurrentQueue<string> seen) : IRecordHandler<string, Order>
{
    public ValueTask HandleAsync(ConsumeRecord<string, Order> record, CancellationToken cancel)
    {
        seen.Enqueue($"{record.Key}: {record.Value.Name}");
        return default;
    }
}

/// <summary>Serializes numbers as decimal text. Stateless.</summary>
public sealed class NumberText : ISerde<int>
{
    public bool Serialize(int value, IBufferWriter<byte> output)
    {
        Encoding.UTF8.GetBytes(value.ToString(CultureInfo.InvariantCulture), output);
        return true;
    }

    public int Deserialize(ReadOnlySpan<byte> bytes, bool isNull) => int.Parse(bytes, CultureInfo.InvariantCulture);
}
