using System.Diagnostics;
using System.Globalization;
using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Client.Producing;

namespace Barnabas.Client.Telemetry;

/// <summary>The span from a send call until the record completes. Owned by the current holder of the record.</summary>
internal sealed class SendSpan
{
    private readonly Activity? _activity;

    private SendSpan(Activity? activity) => _activity = activity;

    /// <summary>Starts a span, and adds its context to the record's headers unless they already contain one.</summary>
    /// <param name="record">The record.</param>
    /// <param name="clientId">The client ID.</param>
    /// <param name="scratch">The serialized record, to which the headers are added.</param>
    /// <param name="headerCount">Is increased by the number of added headers.</param>
    public static SendSpan Begin<TKey, TValue>(
        in ProduceRecord<TKey, TValue> record,
        string clientId,
        ProducerScratch scratch,
        ref int headerCount
    )
    {
        var caller = Activity.Current;
        var origin = TraceHeaders.Find(record.Headers);
        var activity = ClientTelemetry.Spans.StartActivity(
            ActivityKind.Producer,
            name: $"{ClientTelemetry.Send} {record.Topic}",
            links: origin == default ? null : [new ActivityLink(origin)],
            tags:
            [
                new(ClientTelemetry.System, ClientTelemetry.Kafka),
                new(ClientTelemetry.Operation, ClientTelemetry.Send),
                new(ClientTelemetry.OperationType, ClientTelemetry.Send),
                new(ClientTelemetry.Topic, record.Topic),
                new(ClientTelemetry.ClientId, clientId),
            ]
        );
        if (origin == default)
        {
            headerCount += TraceHeaders.Write(activity ?? caller, scratch);
        }

        // The span ends on another thread, and the caller's subsequent work is not part of it.
        Activity.Current = caller;
        if (activity is { IsAllDataRequested: true })
        {
            activity.SetTag(
                ClientTelemetry.Key,
                record.Key as string ?? (record.Key as IFormattable)?.ToString(null, CultureInfo.InvariantCulture)
            );
        }

        return new SendSpan(activity);
    }

    /// <summary>Ends the span with the record's offset or failure.</summary>
    public void End(int? partition, long offset, CallFailure? failure)
    {
        if (_activity is null)
        {
            return;
        }

        _activity.SetTag(ClientTelemetry.Partition, partition?.ToString(CultureInfo.InvariantCulture));
        if (failure is null)
        {
            _activity.SetTag(ClientTelemetry.Offset, offset);
            Stop();
        }
        else
        {
            Fail(failure.Error.ProtocolName(), failure.Message);
        }
    }

    /// <summary>Ends the span of a record that was never appended to a batch.</summary>
    public void Fail(Exception error) => Fail(error.GetType().FullName!, error.Message);

    private void Fail(string type, string text)
    {
        _activity?.SetTag(ClientTelemetry.ErrorType, type).SetStatus(ActivityStatusCode.Error, text);
        Stop();
    }

    private void Stop()
    {
        // This can run on any thread, whose current activity must be preserved.
        var current = Activity.Current;
        _activity?.Stop();
        Activity.Current = current;
    }
}
