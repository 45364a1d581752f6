using System.Collections.Concurrent;
using Barnabas.Client.Tests.Support;
using Barnabas.Extensions.Hosting;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Barnabas.Client.Tests.Hosting;

/// <summary>Tests records that a handler rejects, and large records on their way to the dead-letter topic.</summary>
[Collection(BrokersCollection.Name)]
public sealed class PermanentFailureTests(BrokersFixture brokers)
{
    private readonly int _port = brokers.Port(BrokerKind.Barnabas);
    private readonly string _topic = brokers.NewTopic(BrokerKind.Barnabas);
    private readonly ConcurrentQueue<string> _seen = new(),
        _log = new();

    [Theory, InlineData(false), InlineData(true)]
    public async Task Rejected_record_skips_its_attempts_and_the_retry_topics(bool isBatch)
    {
        var (retry, dead) = (brokers.NewTopic(BrokerKind.Barnabas), brokers.NewTopic(BrokerKind.Barnabas));
        await Hosts.WriteAsync(_port, _topic, ("k", "a"), ("k", "bad"), ("k", "c"), ("k", "d"));
        var host = await StartAsync(isBatch, options =>
        {
            (options.DeadLetterTopic, options.Consumer.HeartbeatIntervalMs) = (dead, 50);
            options.RetryTopics.Add(new(retry, TimeSpan.Zero));
        });
        await Polling.Until(() => _seen.Any(call => call is "d" or "c d"), () => Task.Delay(10));
        await Hosts.StopAsync(host);

        Assert.Equal(isBatch ? ["a bad c d", "a bad", "a", "bad", "c d"] : ["a", "bad", "c", "d"], _seen);
        var letter = Assert.Single(TopicReader.ReadAll(_port, dead));
        Assert.Matches("RejectRecordException: no such product.*attempts=1", letter.Headers);
        Assert.Empty(TopicReader.ReadAll(_port, retry));
        Assert.Equal(4, await Hosts.GetCommittedOffsetAsync(_port, _topic, _topic));
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Rejected_record_without_a_dead_letter_topic_stays_and_degrades_the_health_after_one_attempt(bool isBatch)
    {
        await Hosts.WriteAsync(_port, _topic, ("k", "bad"), ("k", "b"), ("k", "c"), ("k", "d"));
        var host = await StartAsync(isBatch, _ => { });
        Assert.Contains("rejected it, but DeadLetterTopic is not set", await HostLog.WaitForHealthAsync(host, HealthStatus.Degraded));
        await Hosts.StopAsync(host);

        Assert.Single(_seen);
        Assert.Single(_log, line => line.Contains("Set HandlingOptions.DeadLetterTopic"));
        Assert.Equal(0, await Hosts.GetCommittedOffsetAsync(_port, _topic, _topic) ?? 0);
    }

    [Fact]
    public async Task Rejected_record_without_a_dead_letter_topic_is_retried()
    {
        await Hosts.WriteAsync(_port, _topic, ("k", "bad"));
        var host = await StartAsync(isBatch: false, options => options.MinRetryDelayMs = options.MaxRetryDelayMs = 1);
        await Polling.Until(() => _seen.Count > 6, () => Task.Delay(10));
        await Hosts.StopAsync(host);
        Assert.All(_seen, call => Assert.Equal("bad", call));
    }

    [Fact]
    public async Task Rejection_in_a_batch_costs_the_other_records_no_attempt()
    {
        var dead = brokers.NewTopic(BrokerKind.Barnabas);
        await Hosts.WriteAsync(_port, _topic, ("k", "bad"), ("k", "flaky"), ("k", "c"), ("k", "d"));
        var host = await StartAsync(isBatch: true, options => (options.DeadLetterTopic, options.MaxAttempts) = (dead, 2));
        await Polling.Until(() => _log.Any(line => line.Contains("at offset 1 has failed")), () => Task.Delay(10));
        await Hosts.StopAsync(host);
        Assert.Equal("bad", Assert.Single(TopicReader.ReadAll(_port, dead)).Value);
    }

    [Fact]
    public async Task Large_record_that_arrived_compressed_is_forwarded_despite_the_limits_of_the_producer_section()
    {
        var value = new byte[1_500_000];
        var headers = await ForwardAsync(
            value,
            limit: 1_000_000,
            ("Producer:max.request.size", "100000"),
            ("Producer:buffer.memory", "500000")
        );
        Assert.Contains("barnabas.failed.error", headers);
    }

    /// <summary>The value and the error message are random, so compression does not help.</summary>
    [Theory, InlineData(20_400, true), InlineData(20_080, false)]
    public async Task Record_that_is_too_large_only_with_the_added_headers_is_forwarded_with_fewer(int limit, bool keepsPosition)
    {
        var value = new byte[20_000];
        new Random(1).NextBytes(value);
        var headers = await ForwardAsync(value, limit);
        Assert.DoesNotContain("barnabas.failed.error", headers);
        Assert.Equal(keepsPosition, headers.Contains("barnabas.failed.offset"));
        Assert.Single(_log, line => line.Contains($"{_topic}-0 at offset 0 was forwarded without some"));
    }

    /// <summary>Returns the names of the dead letter's headers.</summary>
    private async Task<string[]> ForwardAsync(byte[] value, int limit, params (string, string)[] settings)
    {
        var dead = brokers.NewTopic(BrokerKind.Barnabas, config: new() { ["max.message.bytes"] = $"{limit}" });
        await using var producer = new Producer<string, byte[]>(
            new() { BootstrapServers = $"127.0.0.1:{_port}", Compression = CompressionType.Zstd }
        );
        await producer.SendAsync(_topic, "k", value);
        var message = new Random(2).GetHexString(1000);
        var host = await Hosts.StartAsync(
            _port,
            (services, barnabas) =>
            {
                new HostLog { Lines = _log }.AddTo(services);
                barnabas.AddConsumer<string, byte[]>(
                    _topic,
                    _topic,
                    (_, _) => throw new RejectRecordException(message),
                    options => options.DeadLetterTopic = dead
                );
            },
            settings
        );
        var letter = await Hosts.ReadFirstAsync(_port, dead).WaitAsync(Polling.Limit);
        await Hosts.StopAsync(host);
        Assert.True(value.AsSpan().SequenceEqual(letter.Value));
        return [.. letter.Headers.Select(header => header.Key)];
    }

    /// <summary>Starts a consumer that waits for a day before it retries.</summary>
    private Task<IHost> StartAsync(bool isBatch, Action<HandlingOptions> configure)
    {
        return Hosts.StartAsync(_port, (services, barnabas) =>
        {
            new HostLog { Lines = _log }.AddTo(services);
            _ = isBatch
                ? barnabas.AddBatchConsumer<string, string>(_topic, _topic, (records, _) => HandleAsync(records), Configure)
                : barnabas.AddConsumer<string, string>(_topic, _topic, (record, _) => HandleAsync([record]), Configure);
        });

        void Configure(HandlingOptions options)
        {
            options.MaxBatchSize = 4;
            options.MinRetryDelay = options.MaxRetryDelay = options.MaxBatchWait = TimeSpan.FromDays(1);
            configure(options);
        }

        ValueTask HandleAsync(IReadOnlyList<ConsumeRecord<string, string>> records)
        {
            _seen.Enqueue(string.Join(' ', records.Select(record => record.Value)));
            return records.Any(record => record.Value == "bad") ? throw new RejectRecordException("no such product")
                : records.Any(record => record.Value == "flaky") ? throw new IOException("the database is down")
                : default;
        }
    }
}
