using System.Diagnostics;
using Barnabas.Client.Tests.Support;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Telemetry;

/// <summary>Tests the OpenTelemetry spans and metrics. The allocation tests check that nothing is allocated without a listener.</summary>
[Collection(BrokersCollection.Name)]
public sealed class TelemetryTests(BrokersFixture brokers)
{
    private ProducerOptions Options => new() { BootstrapServers = $"127.0.0.1:{brokers.Port(BrokerKind.Barnabas)}", ClientId = "shop" };

    [Fact]
    public async Task Trace_context_propagates_from_the_producer_to_the_handler()
    {
        var topic = brokers.NewTopic(BrokerKind.Barnabas);
        using var listener = new Listener(topic);
        using var caller = new Activity("order").Start();
        await using (var producer = new Producer<string, string>(Options))
        {
            _ = producer.SendAsync(topic, "42", "a book");
            Assert.Same(caller, Activity.Current);
        }

        await using var consumer = Subscribed(topic);
        ActivitySpanId inHandler = default;
        var handling = consumer.HandleAsync(
            (record, _) =>
            {
                inHandler = Activity.Current!.SpanId;
                return default;
            },
            concurrency: 1
        );
        Polling.Until(() => listener.Spans.Count == 2);
        await consumer.DisposeAsync();
        await handling;
        var (sent, processed) = (listener.Spans.First(), listener.Spans.Last());
        Assert.Equal(("send " + topic, ActivityKind.Producer, caller.SpanId), (sent.DisplayName, sent.Kind, sent.ParentSpanId));
        Assert.Equal(
            ("process " + topic, ActivityKind.Consumer, sent.SpanId),
            (processed.DisplayName, processed.Kind, processed.ParentSpanId)
        );
        Assert.Equal((caller.TraceId, inHandler), (processed.TraceId, processed.SpanId));
        Assert.Equal(
            ("kafka", "42", "0", 0L),
            (
                sent.GetTagItem("messaging.system.name"),
                sent.GetTagItem("kafka.message.key"),
                sent.GetTagItem("messaging.destination.partition.id"),
                sent.GetTagItem("kafka.offset")
            )
        );
        Assert.Equal(("g-" + topic, 0L), (processed.GetTagItem("messaging.consumer.group.name"), processed.GetTagItem("kafka.offset")));
    }

    [Fact]
    public async Task Forwarded_record_stays_in_its_original_trace()
    {
        var topic = brokers.NewTopic(BrokerKind.Barnabas);
        using var listener = new Listener(topic);
        await using var producer = new Producer<string, string>(Options);
        await producer.SendAsync(topic, "42", "a book");
        await using var consumer = Subscribed(topic);
        await foreach (var record in consumer.ReadAsync())
        {
            Assert.Equal(listener.Spans.First().Context.SpanId, record.TraceContext.SpanId);
            if (record.Offset == 1)
            {
                break;
            }

            await producer.SendAsync(
                new ProduceRecord<string, string>(topic, record.Key, record.Value) { Headers = record.Headers.ToArray() }
            );
        }

        Assert.Equal(listener.Spans.First().Context.SpanId, Assert.Single(listener.Spans.Last().Links).Context.SpanId);
    }

    [Fact]
    public async Task Failed_send_ends_its_span_with_the_error()
    {
        using var listener = new Listener("nowhere");
        var options = Options;
        (options.BootstrapServers, options.MaxBlockMs) = ($"127.0.0.1:{Ports.Take()}", 1);
        await using var producer = new Producer<string, string>(options);
        var error = await Assert.ThrowsAsync<BarnabasException>(async () => await producer.SendAsync("nowhere", "42", "a book"));
        var span = Assert.Single(listener.Spans);
        Assert.Equal((ActivityStatusCode.Error, error.Message), (span.Status, span.StatusDescription));
        Assert.NotNull(span.GetTagItem("error.type"));
    }

    [Fact]
    public async Task Only_the_final_attempt_of_a_postponed_record_is_recorded()
    {
        var topic = brokers.NewTopic(BrokerKind.Barnabas);
        await Hosting.Hosts.WriteAsync(brokers.Port(BrokerKind.Barnabas), topic, ("42", "a book"));
        using var listener = new Listener(topic);
        await using var consumer = Subscribed(topic);
        var times = 0;
        var handling = consumer.HandleAsync(
            (_, _) => ++times < 3 ? throw new PostponeException(TimeSpan.FromMilliseconds(1)) : default,
            concurrency: 1
        );
        Polling.Until(() => listener.Spans.Count == 3);
        await consumer.DisposeAsync();
        await handling;
        Assert.Equal([false, false, true], listener.Spans.Select(span => span.Recorded));
        Assert.Null(Assert.Single(listener.Measured, measurement => measurement.Name == "messaging.process.duration").Error);
    }

    [Fact]
    public async Task Record_counts_and_durations_are_measured()
    {
        var topic = brokers.NewTopic(BrokerKind.Barnabas);
        using var listener = new Listener(topic);
        await Hosting.Hosts.WriteAsync(brokers.Port(BrokerKind.Barnabas), topic, ("42", "good"), ("42", "bad"));
        await using (var consumer = Subscribed(topic))
        {
            await Assert.ThrowsAsync<InvalidOperationException>(() =>
                consumer.HandleAsync((record, _) => record.Value == "bad" ? throw new InvalidOperationException() : default, concurrency: 1)
            );
        }

        double Sum(string name) => listener.Measured.Where(measurement => measurement.Name == name).Sum(measurement => measurement.Value);
        Assert.Equal((2, 2), (Sum("messaging.client.sent.messages"), Sum("messaging.client.consumed.messages")));
        Assert.InRange(Sum("messaging.client.operation.duration"), 1e-6, Polling.Limit.TotalSeconds);
        Assert.Equal(
            [null, "System.InvalidOperationException"],
            listener
                .Measured.Where(measurement => measurement.Name == "messaging.process.duration")
                .Select(measurement => measurement.Error)
        );
    }

    private Consumer<string, string> Subscribed(string topic)
    {
        var consumer = new Consumer<string, string>(brokers.Connect(BrokerKind.Barnabas), Reader.Member("g-" + topic));
        consumer.Subscribe(topic);
        return consumer;
    }
}
