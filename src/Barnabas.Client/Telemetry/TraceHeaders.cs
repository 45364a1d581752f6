using System.Diagnostics;
using System.Text;
using Barnabas.Client.Producing;

namespace Barnabas.Client.Telemetry;

/// <summary>Reads and writes W3C trace context headers. Stateless.</summary>
internal static class TraceHeaders
{
    private const string Parent = "traceparent",
        State = "tracestate";

    /// <summary>Returns the trace context of a consumed record, or the default value.</summary>
    public static ActivityContext Read(in ConsumeHeaders headers) =>
        headers.TryGetLast(Parent, out var parent) && parent.HasValue
            ? Parse(
                Encoding.UTF8.GetString(parent.Span),
                headers.TryGetLast(State, out var state) ? Encoding.UTF8.GetString(state.Span) : null
            )
            : default;

    /// <summary>Returns the trace context that an outgoing record already has, such as a forwarded one, or the default value.</summary>
    public static ActivityContext Find(IReadOnlyList<KeyValuePair<string, byte[]?>>? headers) =>
        Last(headers, Parent) is { } parent ? Parse(parent, Last(headers, State)) : default;

    /// <summary>Adds the context of a span, and returns the number of headers added.</summary>
    public static int Write(Activity? span, ProducerScratch scratch)
    {
        if (span is not { IdFormat: ActivityIdFormat.W3C, Id: { } id })
        {
            return 0;
        }

        scratch.AddHeader(Parent, Encoding.UTF8.GetBytes(id));
        if (string.IsNullOrEmpty(span.TraceStateString))
        {
            return 1;
        }

        scratch.AddHeader(State, Encoding.UTF8.GetBytes(span.TraceStateString));
        return 2;
    }

    private static string? Last(IReadOnlyList<KeyValuePair<string, byte[]?>>? headers, string name) =>
        headers?.LastOrDefault(header => header.Key == name).Value is { } value ? Encoding.UTF8.GetString(value) : null;

    private static ActivityContext Parse(string parent, string? state) =>
        ActivityContext.TryParse(parent, state, isRemote: true, out var context) ? context : default;
}
