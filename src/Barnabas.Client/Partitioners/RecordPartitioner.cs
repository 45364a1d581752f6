using System.Runtime.CompilerServices;
using System.Text;
using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Client.Producing;
using Barnabas.Protocol.Records;

namespace Barnabas.Client.Partitioners;

/// <summary>Chooses the partition of a record by its key or its ID, with the application's partitioner or a hash. Immutable.</summary>
internal sealed class RecordPartitioner(string topic, ProducerSettings settings)
{
    private readonly KeyHash _keyHash = settings.KeyHash;
    private readonly bool _isPlain = settings is { CustomPartitioner: null, KeylessSpread: not KeylessSpread.SinglePartition };

    /// <summary>Returns the partition, or -1 if the record may go to any partition or <paramref name="failure"/> is set.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public int Choose(in SerializedRecord record, int partitions, out CallFailure? failure)
    {
        failure = null;
        if (!_isPlain || record.Id is not null)
        {
            return ChooseSpecial(record, partitions, out failure);
        }

        return record.Key.HasValue ? KeyPartitioner.GetPartition(record.Key, _keyHash, partitions) : -1;
    }

    // The stack buffer and the exception handler would slow down every record.
    private int ChooseSpecial(in SerializedRecord record, int partitions, out CallFailure? failure)
    {
        if (record.Id is not { } id)
        {
            var hashed =
                record.Key.HasValue || settings.KeylessSpread != KeylessSpread.SinglePartition ? record.Key : ReadOnlySpan<byte>.Empty;
            return CallCustom(record.Key, partitions, out failure) ?? Hash(hashed, partitions);
        }

        // A later action must reach the same partition. The ID is treated like a key, because a key can be the same name.
        var length = Encoding.UTF8.GetByteCount(id);
        var bytes = length <= 256 ? stackalloc byte[length] : new byte[length];
        Encoding.UTF8.GetBytes(id, bytes);
        OptionalBytes name = (ReadOnlySpan<byte>)bytes;
        var key = record.Key.HasValue ? record.Key : name;
        return CallCustom(key, partitions, out failure)
            ?? (
                Hash(key, partitions) is >= 0 and var chosen
                    ? chosen
                    : KeyPartitioner.GetPartition(name, settings.KeyHash == KeyHash.None ? KeyHash.Murmur2 : settings.KeyHash, partitions)
            );
    }

    // The CRC-32 of an empty key is 0.
    private int Hash(OptionalBytes key, int partitions) =>
        key.Length == 0 && settings is { KeyHash: KeyHash.Crc32, KeylessSpread: KeylessSpread.SinglePartition }
            ? 0
            : KeyPartitioner.GetPartition(key, settings.KeyHash, partitions);

    private int? CallCustom(scoped OptionalBytes key, int partitions, out CallFailure? failure)
    {
        failure = null;
        try
        {
            var chosen = settings.CustomPartitioner?.Invoke(topic, key, partitions);
            if (chosen is null || (chosen >= 0 && chosen < partitions))
            {
                return chosen;
            }

            failure = CreateFailure($"returned {chosen}; return a partition from 0 to {partitions - 1}, or null", null);
        }
        catch (Exception error)
        {
            // The first records of a topic are partitioned on the client's loop, which an exception would stop.
            failure = CreateFailure($"threw {error.GetType().Name}: {error.Message}", error);
        }

        return -1;
    }

    private CallFailure CreateFailure(string problem, Exception? cause) =>
        new(ErrorCode.InvalidRecord, $"{topic}: the record was not sent, because {nameof(settings.CustomPartitioner)} {problem}", cause);
}
