using System.Diagnostics;
using System.Globalization;

namespace Barnabas.Client.Telemetry;

/// <summary>The span of one handler call, in the trace in which the record was sent. Owned by the handler's caller.</summary>
internal readonly struct ProcessSpan
{
    private readonly Activity? _activity;
    private readonly TopicPartition _partition;
    private readonly string? _group;
    private readonly long _startTimestamp;

    private ProcessSpan(Activity? activity, TopicPartition partition, string? group, long startTimestamp)
    {
        _activity = activity;
        _partition = partition;
        _group = group;
        _startTimestamp = startTimestamp;
    }

    /// <summary>Starts the span. It allocates nothing without a listener.</summary>
    public static ProcessSpan Begin<TKey, TValue>(in ConsumeRecord<TKey, TValue> record, string? group, string clientId)
    {
        var activity = ClientTelemetry.Spans.HasListeners() ? Start(record, group, clientId) : null;
        return new ProcessSpan(activity, record.Partition, group, ClientTelemetry.MeasuresProcessing ? Stopwatch.GetTimestamp() : 0);
    }

    /// <summary>Ends the span, with the handler's exception if it threw.</summary>
    public void End(Exception? error)
    {
        if (error is not null)
        {
            _activity?.SetTag(ClientTelemetry.ErrorType, error.GetType().FullName).SetStatus(ActivityStatusCode.Error, error.Message);
        }

        _activity?.Stop();
        if (_startTimestamp != 0)
        {
            ClientTelemetry.RecordProcessed(_partition.Topic, _group, Stopwatch.GetElapsedTime(_startTimestamp), error);
        }
    }

    /// <summary>Discards the span of a postponed record.</summary>
    public void Discard()
    {
        if (_activity is not null)
        {
            _activity.ActivityTraceFlags &= ~ActivityTraceFlags.Recorded;
            _activity.Stop();
        }
    }

    private static Activity? Start<TKey, TValue>(in ConsumeRecord<TKey, TValue> record, string? group, string clientId)
    {
        var origin = record.TraceContext;
        return ClientTelemetry.Spans.StartActivity(
            ActivityKind.Consumer,
            origin,
            name: $"{ClientTelemetry.Process} {record.Topic}",
            links: origin == default ? null : [new ActivityLink(origin)],
            tags:
            [
                new(ClientTelemetry.System, ClientTelemetry.Kafka),
                new(ClientTelemetry.Operation, ClientTelemetry.Process),
                new(ClientTelemetry.OperationType, ClientTelemetry.Process),
                new(ClientTelemetry.Topic, record.Topic),
                new(ClientTelemetry.Partition, record.Partition.Partition.ToString(CultureInfo.InvariantCulture)),
                new(ClientTelemetry.Offset, record.Offset),
                new(ClientTelemetry.Group, group),
                new(ClientTelemetry.ClientId, clientId),
            ]
        );
    }
}
