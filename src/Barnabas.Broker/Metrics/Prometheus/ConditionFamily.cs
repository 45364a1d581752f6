using System.Text.Json;
using Barnabas.Broker.Features;
using Barnabas.Messages;

namespace Barnabas.Broker.Metrics.Prometheus;

/// <summary>The current conditions of a broker, and when the last one of each kind ended. Stateless.</summary>
internal static class ConditionFamily
{
    public static void Write(PrometheusText text, ConditionHistory history)
    {
        text.Begin("barnabas_condition", MetricKind.Gauge, "1 for each current fault of the broker, and 0 for each kind without one");
        var all = history.Describe().Conditions;
        var current = all.Where(each => each.EndedMs < 0).ToLookup(each => (ConditionKind)each.Kind);
        foreach (var kind in Enum.GetValues<ConditionKind>())
        {
            var name = GetName(kind);
            if (!current.Contains(kind))
            {
                text.Add(MetricLabels.Create(("kind", name)), 0);
            }

            foreach (var each in current[kind])
            {
                var severity = each.Severity == (sbyte)ConditionSeverity.Critical ? "critical" : "warning";
                text.Add(
                    MetricLabels.Create(
                        ("kind", name),
                        ("severity", severity),
                        ("subject", each.Subject),
                        ("action", each.Action),
                        ("remedy", each.Remedy)
                    ),
                    1
                );
            }
        }

        // A repair usually begins and ends between two scrapes.
        text.Begin("barnabas_last_condition_end_timestamp_seconds", MetricKind.Gauge, "Time when a fault of this kind last ended, or 0");
        foreach (var kind in Enum.GetValues<ConditionKind>())
        {
            var endedMs = all.Where(each => each.Kind == (sbyte)kind).Select(each => each.EndedMs).Append(0).Max();
            text.Add(MetricLabels.Create(("kind", GetName(kind))), endedMs / 1000);
        }
    }

    private static string GetName(ConditionKind kind) => JsonNamingPolicy.SnakeCaseLower.ConvertName(kind.ToString());
}
