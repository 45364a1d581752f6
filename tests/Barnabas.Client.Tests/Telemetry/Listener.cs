using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;

namespace Barnabas.Client.Tests.Telemetry;

/// <summary>Collects the client's spans and metrics for one topic. Thread-safe; owned by its test.</summary>
internal sealed class Listener : IDisposable
{
    private readonly ActivityListener _spans;
    private readonly MeterListener _meters = new();

    public Listener(string topic)
    {
        _spans = new ActivityListener
        {
            ShouldListenTo = source => source.Name == "Barnabas.Client",

            // A listener applies to the whole process, and a span would add a header to the records of other tests.
            Sample = (ref ActivityCreationOptions<ActivityContext> span) =>
                IsOwn(span.Name) ? ActivitySamplingResult.AllDataAndRecorded : ActivitySamplingResult.None,
            ActivityStopped = span =>
            {
                if (IsOwn(span.DisplayName))
                {
                    Spans.Enqueue(span);
                }
            },
        };
        ActivitySource.AddActivityListener(_spans);
        _meters.InstrumentPublished = (instrument, listener) =>
        {
            if (instrument.Meter.Name == "Barnabas.Client")
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        _meters.SetMeasurementEventCallback<long>((instrument, value, tags, _) => Add(instrument, value, tags));
        _meters.SetMeasurementEventCallback<double>((instrument, value, tags, _) => Add(instrument, value, tags));
        _meters.Start();

        bool IsOwn(string spanName) => spanName.EndsWith(" " + topic, StringComparison.Ordinal);

        void Add(Instrument instrument, double value, ReadOnlySpan<KeyValuePair<string, object?>> tags)
        {
            var named = tags.ToArray().ToDictionary(tag => tag.Key, tag => tag.Value?.ToString());
            if (named["messaging.destination.name"] == topic)
            {
                Measured.Enqueue((instrument.Name, value, named.GetValueOrDefault("error.type")));
            }
        }
    }

    /// <summary>The completed spans.</summary>
    public ConcurrentQueue<Activity> Spans { get; } = new();

    public ConcurrentQueue<(string Name, double Value, string? Error)> Measured { get; } = new();

    /// <summary>Returns the current values of the lag metric.</summary>
    public double[] ObserveLags()
    {
        Measured.Clear();
        _meters.RecordObservableInstruments();
        return [.. Measured.Where(each => each.Name == "barnabas.client.consumer.lag").Select(each => each.Value)];
    }

    public void Dispose()
    {
        _spans.Dispose();
        _meters.Dispose();
    }
}
