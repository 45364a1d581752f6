using System.Text.Json;
using Barnabas.Broker.Features;
using Barnabas.Messages;

namespace Barnabas.Broker.Metrics.Prometheus;

/// <summary>The current conditions of a broker. Prometheus itself keeps the history of those that have ended. Stateless.</summary>
internal static class ConditionFamily
{
    public static void Write(PrometheusText text, ConditionHistory history)
    {
        text.Begin("barnabas_condition", MetricKind.Gauge, "1 for each current fault of the broker, and 0 for each kind without one");
        var current = history.Describe().Conditions.Where(each => each.EndedMs < 0).ToLookup(each => (ConditionKind)each.Kind);
        foreach (var kind in Enum.GetValues<ConditionKind>())
        {
            var name = JsonNamingPolicy.SnakeCaseLower.ConvertName(kind.ToString());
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
    }
}
