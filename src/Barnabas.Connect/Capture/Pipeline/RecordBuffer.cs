using System.Globalization;
using Barnabas.Base.Bytes;
using Barnabas.Client.Producing;
using Barnabas.Connect.Capture.Pipeline.State;
using Barnabas.Connect.Runtime;
using Barnabas.Protocol.Records;

namespace Barnabas.Connect.Capture.Pipeline;

/// <summary>
/// Holds the records of one change, so that they are validated together before the first is sent. Owned by a <see cref="Publisher"/>.
/// </summary>
internal sealed class RecordBuffer : IRecordWriter
{
    public const string SequenceHeader = "barnabas.seq";

    private const int MaxRetainedBytes = 2 << 20;

    private readonly ByteWriter _bytes = new();
    private readonly List<Entry> _entries = [];
    private bool _isOversized;

    public long NextSequence { get; private set; }

    public long NowUs { get; private set; }

    /// <summary>The bytes of all keys, values and headers.</summary>
    public int Bytes => _bytes.Written.Length;

    /// <summary>An upper bound on the encoded size of the largest record.</summary>
    public int LargestBytes { get; private set; }

    public bool HasNullKey { get; private set; }

    public void Reset(long nextSequence, bool isOversized)
    {
        _bytes.Release(MaxRetainedBytes);
        _entries.Clear();
        NextSequence = nextSequence;
        _isOversized = isOversized;
        LargestBytes = 0;
        HasNullKey = false;
        NowUs = (DateTime.UtcNow.Ticks - DateTime.UnixEpoch.Ticks) / TimeSpan.TicksPerMicrosecond;
    }

    public void Write(
        int partition,
        ReadOnlySpan<byte> key,
        ReadOnlySpan<byte> value,
        ReadOnlySpan<byte> headerName = default,
        ReadOnlySpan<byte> headerValue = default
    )
    {
        var start = Bytes;
        _bytes.WriteSpan(key);
        _bytes.WriteSpan(value);
        Span<byte> digits = stackalloc byte[20];
        NextSequence++.TryFormat(digits, out var length, default, CultureInfo.InvariantCulture);
        var headers =
            AddHeader("barnabas.seq"u8, digits[..length])
            + (headerName.IsEmpty ? 0 : AddHeader(headerName, headerValue))
            + (_isOversized ? AddHeader("barnabas.oversize"u8, "key-only"u8) : 0);
        _entries.Add(new Entry(partition, key.Length, value.Length, headers, Bytes - start));
        LargestBytes = Math.Max(LargestBytes, Bytes - start + RecordEncoder.MaxOverhead);
        HasNullKey |= key.IsEmpty;
    }

    public void SendTo(TransactionWriter writer, string topic, TailTracker tails)
    {
        var rest = _bytes.Written;
        var sequence = NextSequence - _entries.Count;
        foreach (var entry in _entries)
        {
            var sent = writer.Send(
                topic,
                entry.Partition,
                new SerializedRecord
                {
                    Key = entry.KeyBytes == 0 ? OptionalBytes.Null : rest[..entry.KeyBytes],
                    Value = entry.ValueBytes == 0 ? OptionalBytes.Null : rest.Slice(entry.KeyBytes, entry.ValueBytes),
                    Headers = rest[(entry.KeyBytes + entry.ValueBytes)..entry.Bytes],
                    HeaderCount = entry.Headers,
                    TimestampMs = NowUs / 1000,
                }
            );
            tails.OnSent(topic, entry.Partition, sent, sequence++);
            rest = rest[entry.Bytes..];
        }
    }

    private int AddHeader(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        _bytes.WriteVarInt(name.Length);
        _bytes.WriteSpan(name);
        _bytes.WriteVarInt(value.Length);
        _bytes.WriteSpan(value);
        return 1;
    }

    private readonly record struct Entry(int Partition, int KeyBytes, int ValueBytes, int Headers, int Bytes);
}
