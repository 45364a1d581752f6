using System.Text;
using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;

namespace Barnabas.Conformance.Faults.Load;

/// <summary>A record that the load wrote, identified by its writer and number.</summary>
internal readonly record struct FetchedLoadRecord(long Offset, int Writer, long Number);

/// <summary>Reads partitions with Fetch and ListOffsets. Stateless.</summary>
internal static class LogReader
{
    private const short FetchVersion = 12;
    private const int FetchBytes = 4 << 20;

    /// <summary>Returns a record value: the writer, the number, and padding whose length depends on the number.</summary>
    public static string CreateValue(int writer, long number) => $"{writer}:{number}:{new string('v', (int)(number % 97))}";

    /// <summary>Returns the start and end offsets of a partition. An offset is -1 if it is not available yet.</summary>
    public static (long Start, long End) GetBounds(WireClient connection, string topic, int partition) =>
        (Offset(connection, topic, partition, -2), Offset(connection, topic, partition, -1));

    /// <summary>Reads a partition to its end and calls <paramref name="onGap"/> for each range of missing offsets.</summary>
    public static IEnumerable<FetchedLoadRecord> Read(
        WireClient connection,
        string topic,
        int partition,
        (long From, long End) range,
        Action<long, long> onGap
    )
    {
        var (from, end) = range;
        for (var next = from; next < end; )
        {
            var bytes = Fetch(connection, topic, partition, next);
            DataLossException.ThrowUnless(bytes.Length > 0, $"{topic}-{partition}: empty fetch at {next}, but the log ends at {end}");
            for (var position = 0; position < bytes.Length; )
            {
                // The last batch may be truncated at the response size limit.
                if (!RecordBatchHeader.TryRead(bytes.AsSpan(position), out var header) || position + header.SizeBytes > bytes.Length)
                {
                    break;
                }

                if (header.BaseOffset > next)
                {
                    onGap(next, header.BaseOffset);
                }

                DataLossException.ThrowUnless(
                    header.BaseOffset >= next || (header.LastOffset >= from && next == from),
                    $"{topic}-{partition}: the batch at {header.BaseOffset} is repeated, expected offset {next}"
                );
                foreach (var record in ParseRecords(bytes.AsSpan(position, (int)header.SizeBytes), header))
                {
                    if (record.Offset >= from)
                    {
                        yield return record;
                    }
                }

                next = header.NextOffset;
                position += (int)header.SizeBytes;
            }
        }
    }

    private static List<FetchedLoadRecord> ParseRecords(ReadOnlySpan<byte> batch, in RecordBatchHeader header)
    {
        var records = new List<FetchedLoadRecord>(header.RecordCount);
        if (!header.IsControl)
        {
            var reader = new RecordReader(batch[RecordBatchHeader.HeaderBytes..], header.RecordCount);
            while (reader.TryRead(out var record))
            {
                var parts = Encoding.ASCII.GetString(record.Value.Span).Split(':');
                var (writer, number) = (int.Parse(parts[0]), long.Parse(parts[1]));
                DataLossException.ThrowUnless(
                    CreateValue(writer, number).EndsWith(parts[2], StringComparison.Ordinal),
                    $"record {number} is corrupt"
                );
                records.Add(new FetchedLoadRecord(header.BaseOffset + record.OffsetDelta, writer, number));
            }

            DataLossException.ThrowUnless(
                records.Count == header.LastOffsetDelta + 1,
                $"the batch at {header.BaseOffset} is missing records"
            );
        }

        return records;
    }

    private static byte[] Fetch(WireClient connection, string topic, int partition, long offset)
    {
        var request = new FetchRequest
        {
            ReplicaId = -1,
            MaxWaitMs = 1_000,
            MinBytes = 1,
            MaxBytes = FetchBytes,
            SessionEpoch = -1,
            Topics =
            [
                new FetchRequest.FetchTopic
                {
                    Topic = topic,
                    Partitions =
                    [
                        new()
                        {
                            Partition = partition,
                            FetchOffset = offset,
                            PartitionMaxBytes = FetchBytes,
                            CurrentLeaderEpoch = -1,
                        },
                    ],
                },
            ],
        };
        var response = connection.Call<FetchResponse>(request, FetchVersion).Responses[0].Partitions[0];
        if (response.ErrorCode == ErrorCode.OffsetOutOfRange)
        {
            throw new RecordsDeletedException($"{topic}-{partition}: offset {offset} is out of range");
        }

        DataLossException.ThrowUnless(response.ErrorCode == ErrorCode.None, $"{topic}-{partition}: {response.ErrorCode} at {offset}");
        return response.Records?.ToArray() ?? [];
    }

    private static long Offset(WireClient connection, string topic, int partition, long timestamp)
    {
        var request = new ListOffsetsRequest
        {
            ReplicaId = -1,
            Topics =
            [
                new()
                {
                    Name = topic,
                    Partitions =
                    [
                        new()
                        {
                            PartitionIndex = partition,
                            Timestamp = timestamp,
                            CurrentLeaderEpoch = -1,
                        },
                    ],
                },
            ],
        };
        var response = connection.Call<ListOffsetsResponse>(request, 7).Topics[0].Partitions[0];
        if (response.ErrorCode == ErrorCode.OffsetNotAvailable)
        {
            return -1;
        }

        BrokerUnavailableException.Check(response.ErrorCode, $"offsets of {topic}-{partition}");
        return response.Offset;
    }
}

/// <summary>Thrown when records are deleted while they are being read.</summary>
internal sealed class RecordsDeletedException(string message) : Exception(message);
