using System.Buffers.Binary;
using System.IO.Hashing;
using Barnabas.Base.Bytes;
using Barnabas.Protocol.Records;

namespace Barnabas.Log.Batches;

/// <summary>The checksum of a batch of any magic, computed from consecutive pieces of its bytes. Owned by its creator.</summary>
internal struct BatchChecksum
{
    private const int LegacyCrcAt = 12;

    private readonly Crc32? _legacy;
    private readonly uint _expected;
    private uint _actual;

    /// <summary>Begins with the first piece, which has at least <see cref="StoredBatch.MinLegacyBytes"/>.</summary>
    internal BatchChecksum(ReadOnlySpan<byte> start)
    {
        _legacy = start[RecordBatchHeader.MagicAt] == RecordBatchHeader.MagicV2 ? null : new Crc32();
        var field = start[(_legacy is null ? RecordBatchHeader.CrcAt : LegacyCrcAt)..];
        _expected = BinaryPrimitives.ReadUInt32BigEndian(field);
        Append(field[sizeof(uint)..]);
    }

    /// <summary>Whether the pieces so far match the stored checksum.</summary>
    internal readonly bool IsValid => _expected == (_legacy?.GetCurrentHashAsUInt32() ?? _actual);

    internal void Append(ReadOnlySpan<byte> bytes)
    {
        if (_legacy is null)
        {
            _actual = Crc32C.Append(_actual, bytes);
        }
        else
        {
            _legacy.Append(bytes);
        }
    }
}
