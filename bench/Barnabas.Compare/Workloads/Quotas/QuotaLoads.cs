using System.Net.Sockets;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages;
using Barnabas.Protocol.Records;

namespace Barnabas.Compare.Workloads.Quotas;

/// <summary>The clients whose quotas are measured. Stateless.</summary>
internal static class QuotaLoads
{
    private const int MaxValueBytes = 900_000,
        EmptyResponseBytes = 1000;

    private static readonly Quota Writing = new("producer_byte_rate", 1_000_000),
        Fetching = new("consumer_byte_rate", 1_000_000),
        Time = new("request_percentage", 2),
        Mutations = new("controller_mutation_rate", 5);

    public static QuotaWorkload[] Workloads { get; } =
    [
        new("quota-produce", "Produce 1 MB/s, 100 kB per request", Writing, (_, topic) => Produce(topic, 100_000)),
        new("quota-produce-large", "Produce 1 MB/s, 900 kB per request", Writing, (_, topic) => Produce(topic, MaxValueBytes)),
        new(
            "quota-produce-small",
            "Produce 100 kB/s, 1 kB per request, 4 connections",
            Writing with
            {
                Limit = 100_000,
            },
            (_, topic) => Produce(topic, 1000),
            clients: 4
        ),
        new("quota-fetch", "Fetch 1 MB/s, 100 kB per request", Fetching, Fetch(100_000)),
        new("quota-fetch-shared", "Fetch 1 MB/s, 100 kB per request, 4 connections", Fetching, Fetch(100_000), clients: 4),
        new("quota-fetch-large", "Fetch 1 MB/s, 50 MB requested", Fetching, Fetch(50_000_000)),
        new("quota-time-small", "2% of a thread, 100 B per request", Time, UseTime(100, CompressionType.None, requests: 100)),
        new("quota-time", "2% of a thread, 100 kB per request", Time, UseTime(100_000, CompressionType.None, requests: 100)),
        new(
            "quota-time-gzip",
            "2% of a thread, 900 kB of gzip per request",
            Time,
            UseTime(MaxValueBytes, CompressionType.Gzip, requests: 1)
        ),
        new("quota-create", "Create 5 partitions/s", Mutations, (_, _) => client => CreateTopic(client, version: 7)),
        new("quota-create-old", "Create 5 partitions/s with an old client", Mutations, (_, _) => client => CreateTopic(client, version: 5)),
        new("quota-address", "20 connections/s from one address", new(Quota.AddressConnections, 20), Connect, clients: 4),
        new("quota-broker", "20 connections/s to the broker", new(Quota.BrokerConnections, 20), Connect, clients: 4),
    ];

    private static QuotaStep Produce(string topic, int valueBytes, CompressionType codec = CompressionType.None)
    {
        using var output = new ByteWriter();
        using var builder = new RecordBatchBuilder(output);
        builder.Begin(new BatchOptions { Compression = codec });
        builder.Append(
            DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(),
            OptionalBytes.Null,
            new Random(1).GetItems("0123456789abcdef"u8, valueBytes)
        );
        builder.End();
        var batch = output.Written.ToArray();
        return client =>
        {
            client.Produce(topic, 0, batch);
            return client.LastRequestBytes;
        };
    }

    private static Func<Contender, string, QuotaStep> Fetch(int maxBytes) =>
        (contender, topic) =>
        {
            using var writer = new LoadClient(contender.Port);
            var write = Produce(topic, Math.Min(maxBytes, MaxValueBytes) - EmptyResponseBytes);
            for (var stored = 0; stored < maxBytes; stored += MaxValueBytes)
            {
                write(writer);
            }

            var request = new FetchRequest
            {
                MaxWaitMs = 500,
                MinBytes = 1,
                MaxBytes = maxBytes,
                Topics = [new() { Topic = topic, Partitions = [new() { PartitionMaxBytes = maxBytes }] }],
            };
            return client =>
            {
                client.Send(request, 11);
                client.Flush();
                return client.ReceiveFrame().Length is > EmptyResponseBytes and var bytes ? bytes : 0;
            };
        };

    // The brokers need different times for a request, so the step returns their CPU time. Kafka's compiler and collector do not count.
    private static Func<Contender, string, QuotaStep> UseTime(int valueBytes, CompressionType codec, int requests) =>
        (contender, topic) =>
        {
            var getSeconds = contender.IsPeer ? Linux.CreateThreadClock(contender.Broker.Process.Id, "data-plane") : contender.CpuSeconds;
            var (produce, usedSeconds) = (Produce(topic, valueBytes, codec), getSeconds());
            return client =>
            {
                for (var request = 0; request < requests; request++)
                {
                    produce(client);
                }

                (var beforeSeconds, usedSeconds) = (usedSeconds, getSeconds());
                return 100 * (usedSeconds - beforeSeconds);
            };
        };

    // From version 6, the broker rejects a request beyond the quota, and the client backs off.
    private static double CreateTopic(LoadClient client, short version)
    {
        var request = new CreateTopicsRequest
        {
            TimeoutMs = 30_000,
            Topics =
            [
                new()
                {
                    Name = $"{Guid.NewGuid()}",
                    NumPartitions = Mutations.Limit,
                    ReplicationFactor = 1,
                },
            ],
        };
        var response = client.Call<CreateTopicsResponse>(request, version);
        if (response.Topics[0].ErrorCode == ErrorCode.ThrottlingQuotaExceeded)
        {
            Wait.For(response.ThrottleTimeMs / 1000.0);
            return 0;
        }

        LoadClient.EnsureSuccess(response.Topics[0].ErrorCode);
        return Mutations.Limit;
    }

    private static QuotaStep Connect(Contender contender, string _) =>
        _ =>
        {
            using var client = new LoadClient(contender.Port);
            try
            {
                client.ApiVersions();
                return 1;
            }
            catch (Exception error) when (error is SocketException or EndOfStreamException)
            {
                return 0;
            }
        };
}
