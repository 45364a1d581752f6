using System.Text;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Conformance.Support;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;

namespace Barnabas.Conformance.Faults.Disks;

/// <summary>Produces to and fetches from one partition over one connection, and tracks the acknowledged records. Not thread-safe.</summary>
internal sealed class PartitionProbe(BrokerProcess broker, string topic, int index) : IDisposable
{
    private WireClient connection = new(broker.Port);
    private readonly HashSet<string> failedValues = [];
    private int next;

    public int Index => index;

    /// <summary>The acknowledged values by offset.</summary>
    public SortedDictionary<long, string> Acknowledged { get; } = [];

    /// <summary>Creates a topic and waits for its leaders.</summary>
    public static void CreateTopic(BrokerProcess broker, string topic, int partitions)
    {
        using var connection = new WireClient(broker.Port);
        var request = new CreateTopicsRequest
        {
            TimeoutMs = 30_000,
            Topics =
            [
                new()
                {
                    Name = topic,
                    NumPartitions = partitions,
                    ReplicationFactor = 1,
                },
            ],
        };
        Assert.Equal(ErrorCode.None, connection.Call<CreateTopicsResponse>(request, 7).Topics[0].ErrorCode);
    }

    /// <summary>Reconnects after a broker restart.</summary>
    public void Reconnect()
    {
        connection.Dispose();
        connection = new WireClient(broker.Port);
    }

    /// <summary>
    /// Produces one record with acks=all and tracks it if acknowledged. Otherwise the next call sends the same record again.
    /// </summary>
    public ErrorCode Produce(int valueBytes = 100)
    {
        var value = $"{index}:{next}".PadRight(valueBytes, '.');
        var request = new ProduceRequest
        {
            Acks = -1,
            TimeoutMs = 30_000,
            TopicData = [new() { Name = topic, PartitionData = [new() { Index = index, Records = BuildBatch(value) }] }],
        };
        var response = connection.Call<ProduceResponse>(request, 9).Responses[0].PartitionResponses[0];
        if (response.ErrorCode == ErrorCode.None)
        {
            Acknowledged.Add(response.BaseOffset, value);
            next++;
        }
        else
        {
            failedValues.Add(value);
        }

        return response.ErrorCode;
    }

    /// <summary>
    /// Asserts that every acknowledged record is at its offset and that the log contains nothing else, except optionally records whose
    /// produce request failed.
    /// </summary>
    public void AssertNoDataLoss(bool allowUnacknowledged = false)
    {
        var read = new SortedDictionary<long, string>();
        for (var offset = 0L; ; )
        {
            var response = Fetch(offset);
            Assert.Equal(ErrorCode.None, response.ErrorCode);
            offset = Add(response.Records ?? [], read, offset);
            if (offset >= response.HighWatermark)
            {
                break;
            }
        }

        foreach (var (offset, value) in allowUnacknowledged ? read.Where(r => !Acknowledged.ContainsKey(r.Key)).ToList() : [])
        {
            Assert.Contains(value, failedValues);
            read.Remove(offset);
        }

        Assert.Equal(Acknowledged, read);
    }

    /// <summary>Fetches from an offset.</summary>
    public FetchResponse.PartitionData Fetch(long offset)
    {
        var request = new FetchRequest
        {
            ReplicaId = -1,
            MaxWaitMs = 0,
            MinBytes = 0,
            MaxBytes = 16 << 20,
            SessionEpoch = -1,
            Topics =
            [
                new()
                {
                    Topic = topic,
                    Partitions =
                    [
                        new()
                        {
                            Partition = index,
                            FetchOffset = offset,
                            PartitionMaxBytes = 16 << 20,
                            CurrentLeaderEpoch = -1,
                            LastFetchedEpoch = -1,
                        },
                    ],
                },
            ],
        };
        return connection.Call<FetchResponse>(request, 12).Responses[0].Partitions[0];
    }

    /// <summary>Returns the leader from a Metadata response, or -1.</summary>
    public int GetLeader() =>
        connection
            .Call<MetadataResponse>(new MetadataRequest { Topics = [new() { Name = topic }] }, 12)
            .Topics[0]
            .Partitions.Single(p => p.PartitionIndex == index)
            .LeaderId;

    public void Dispose() => connection.Dispose();

    private static long Add(byte[] bytes, SortedDictionary<long, string> read, long next)
    {
        for (var position = 0; position < bytes.Length; )
        {
            Assert.True(RecordBatchHeader.TryRead(bytes.AsSpan(position), out var header));
            var records = bytes.AsSpan(position + RecordBatchHeader.HeaderBytes, (int)header.SizeBytes - RecordBatchHeader.HeaderBytes);
            var reader = new RecordReader(records, header.RecordCount);
            while (reader.TryRead(out var record))
            {
                read.Add(header.BaseOffset + record.OffsetDelta, Encoding.ASCII.GetString(record.Value.Span));
            }

            position += (int)header.SizeBytes;
            next = header.LastOffset + 1;
        }

        return next;
    }

    private static byte[] BuildBatch(string value)
    {
        using var writer = new ByteWriter();
        using var builder = new RecordBatchBuilder(writer);
        builder.Begin(new BatchOptions());
        builder.Append(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), OptionalBytes.Null, Encoding.ASCII.GetBytes(value));
        builder.End();
        return writer.Written.ToArray();
    }
}
