using System.Text;
using Barnabas.Client.Consuming.Fetching;
using Barnabas.Client.Producing;
using Barnabas.Protocol.Records;

namespace Barnabas.Client;

/// <summary>The headers of a consumed record, in order. Names may repeat.</summary>
/// <remarks>In a loop over single records, headers are read in place and are valid until the next record is requested.
/// <see cref="ToArray"/> copies them.</remarks>
public readonly struct ConsumeHeaders
{
    private readonly RecordCursor? _cursor;
    private readonly ReadOnlyMemory<byte> _record;
    private readonly int _batch,
        _recordAt;

    internal ConsumeHeaders(RecordCursor cursor, int batch, int recordAt, int count)
    {
        _cursor = cursor;
        _batch = batch;
        _recordAt = recordAt;
        Count = count;
    }

    /// <summary>Creates headers for a record in a test. They are copied and stay readable.</summary>
    /// <param name="headers">Names and values, in order. A name may repeat, and a value may be null.</param>
    public ConsumeHeaders(IEnumerable<KeyValuePair<string, byte[]?>> headers)
    {
        ArgumentNullException.ThrowIfNull(headers);
        var scratch = ProducerScratch.Take();
        try
        {
            var count = 0;
            foreach (var (name, value) in headers)
            {
                scratch.AddHeader(name, value);
                count++;
            }

            this = new ConsumeHeaders(scratch.Headers.Written, count);
        }
        finally
        {
            scratch.Return();
        }
    }

    /// <summary>Copies encoded headers into a record without key and value.</summary>
    internal unsafe ConsumeHeaders(ReadOnlySpan<byte> encoded, int count)
    {
        var record = new SerializedRecord
        {
            Key = OptionalBytes.Null,
            Value = OptionalBytes.Null,
            Headers = encoded,
            HeaderCount = count,
        };
        var bytes = new byte[record.MaxSize];
        fixed (byte* start = bytes)
        {
            _record = bytes.AsMemory(0, (int)(RecordEncoder.Write(start, 0, 0, record) - start));
        }

        Count = count;
    }

    private ConsumeHeaders(int count, ReadOnlyMemory<byte> record)
    {
        _record = record;
        Count = count;
    }

    /// <summary>The number of headers.</summary>
    public int Count { get; }

    /// <summary>Refers to the headers of an encoded record whose bytes never change.</summary>
    internal static ConsumeHeaders FromRecord(ReadOnlyMemory<byte> record, int count) => count == 0 ? default : new(count, record);

    /// <summary>Gets the value of the last header with a name. Returns false if there is none.</summary>
    /// <exception cref="InvalidOperationException">The headers are no longer valid.</exception>
    public bool TryGetLast(string name, out OptionalBytes value)
    {
        value = default;
        if (Count == 0)
        {
            return false;
        }

        var found = false;
        var utf8 = Encoding.UTF8.GetBytes(name);
        for (var headers = Read(); headers.TryRead(out var key, out var each); )
        {
            if (key.SequenceEqual(utf8))
            {
                found = true;
                value = each;
            }
        }

        return found;
    }

    /// <summary>Returns a reader that enumerates the headers without allocating.</summary>
    /// <exception cref="InvalidOperationException">The headers are no longer valid.</exception>
    public RecordHeaderReader Read()
    {
        if (_record.IsEmpty)
        {
            return Count == 0 ? default : _cursor!.Reread(_batch, _recordAt).Headers;
        }

        new RecordReader(_record.Span, 1).TryRead(out var record);
        return record.Headers;
    }

    /// <summary>Copies the headers to an array.</summary>
    /// <exception cref="InvalidOperationException">The headers are no longer valid.</exception>
    public KeyValuePair<string, byte[]?>[] ToArray()
    {
        var copy = new KeyValuePair<string, byte[]?>[Count];
        var headers = Read();
        for (var i = 0; headers.TryRead(out var key, out var value); i++)
        {
            copy[i] = new(Encoding.UTF8.GetString(key), value.ToArray());
        }

        return copy;
    }
}
