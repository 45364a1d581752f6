using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Globalization;
using Barnabas.Base;
using Barnabas.Client.Connections;

namespace Barnabas.Client.Telemetry;

/// <summary>
/// The client's metrics and span names, following OpenTelemetry's messaging conventions 1.45. The records of a batch are counted together.
/// Safe on any thread, and allocates nothing without a listener.
/// </summary>
internal static class ClientTelemetry
{
    public const string System = "messaging.system.name",
        Topic = "messaging.destination.name",
        Partition = "messaging.destination.partition.id",
        Group = "messaging.consumer.group.name",
        Operation = "messaging.operation.name",
        OperationType = "messaging.operation.type",
        ClientId = "messaging.client.id",
        Key = "kafka.message.key",
        Tombstone = "kafka.message.tombstone",
        Offset = "kafka.offset",
        ErrorType = "error.type";

    public const string Kafka = "kafka",
        Send = "send",
        Process = "process";

    private const string Name = "Barnabas.Client",
        SchemaUrl = "https://opentelemetry.io/schemas/1.45.0";

    private static readonly string? Version = typeof(ClientTelemetry).Assembly.GetName().Version?.ToString(3);

    private static readonly Meter Meter = new(new MeterOptions(Name) { Version = Version, TelemetrySchemaUrl = SchemaUrl });

    private static readonly InstrumentAdvice<double> Seconds = new()
    {
        HistogramBucketBoundaries = [0.005, 0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 0.5, 0.75, 1, 2.5, 5, 7.5, 10],
    };

    private static readonly Counter<long> SentRecords = Meter.CreateCounter<long>(
        "messaging.client.sent.messages",
        "{message}",
        "The number of records that the producer sent or failed to send."
    );

    private static readonly Counter<long> ConsumedRecords = Meter.CreateCounter<long>(
        "messaging.client.consumed.messages",
        "{message}",
        "The number of records delivered to the application."
    );

    private static readonly Histogram<double> OperationDuration = Meter.CreateHistogram(
        "messaging.client.operation.duration",
        "s",
        "The time from the first record of a batch until its completion.",
        advice: Seconds
    );

    private static readonly Histogram<double> ProcessDuration = Meter.CreateHistogram(
        "messaging.process.duration",
        "s",
        "The time that a handler took to process a record.",
        advice: Seconds
    );

    /// <summary>The last measurements of each consumer.</summary>
    private static readonly ConcurrentDictionary<object, Measurement<long>[]> Lags = new();

    private static readonly ObservableGauge<long> Lag = Meter.CreateObservableGauge(
        "barnabas.client.consumer.lag",
        () => Lags.Values.SelectMany(measurements => measurements),
        "{message}",
        "The number of offsets from a consumer's first unprocessed record to the end of the partition."
    );

    public static ActivitySource Spans { get; } =
        new(new ActivitySourceOptions(Name) { Version = Version, TelemetrySchemaUrl = SchemaUrl });

    public static bool MeasuresProcessing => ProcessDuration.Enabled;

    public static bool MeasuresLag => Lag.Enabled;

    /// <summary>Replaces the lags that a consumer reports.</summary>
    public static void SetLags(object consumer, string? group, string clientId, IEnumerable<(TopicPartition Partition, long Lag)> lags) =>
        Lags[consumer] = [
            .. lags.Select(each => new Measurement<long>(
                each.Lag,
                new TagList
                {
                    { System, Kafka },
                    { Topic, each.Partition.Topic },
                    { Partition, each.Partition.Partition.ToString(CultureInfo.InvariantCulture) },
                    { Group, group },
                    { ClientId, clientId },
                }
            )),
        ];

    public static void RemoveLags(object consumer) => Lags.TryRemove(consumer, out _);

    /// <summary>Records a completed or failed batch.</summary>
    public static void RecordSent(string topic, int count, long durationUs, CallFailure? failure)
    {
        if (SentRecords.Enabled || OperationDuration.Enabled)
        {
            var tags = new TagList
            {
                { System, Kafka },
                { Operation, Send },
                { OperationType, Send },
                { Topic, topic },
            };
            AddError(ref tags, failure?.Error.ProtocolName());
            SentRecords.Add(count, tags);
            OperationDuration.Record(durationUs / 1e6, tags);
        }
    }

    /// <summary>Counts delivered records of one partition.</summary>
    public static void RecordConsumed(string topic, string? group, int count)
    {
        if (ConsumedRecords.Enabled)
        {
            ConsumedRecords.Add(
                count,
                new TagList
                {
                    { System, Kafka },
                    { Operation, "poll" },
                    { Topic, topic },
                    { Group, group },
                }
            );
        }
    }

    /// <summary>Records the duration of a handler call.</summary>
    public static void RecordProcessed(string topic, string? group, TimeSpan duration, Exception? error)
    {
        var tags = new TagList
        {
            { System, Kafka },
            { Operation, Process },
            { OperationType, Process },
            { Topic, topic },
            { Group, group },
        };
        AddError(ref tags, error?.GetType().FullName);
        ProcessDuration.Record(duration.TotalSeconds, tags);
    }

    private static void AddError(ref TagList tags, string? error)
    {
        if (error is not null)
        {
            tags.Add(ErrorType, error);
        }
    }
}
