namespace Barnabas.Broker.Metrics.Prometheus;

/// <summary>A metric with one sample per item, such as the size of each partition. Immutable.</summary>
/// <typeparam name="T">The type of the items.</typeparam>
/// <param name="Name">The metric name.</param>
/// <param name="Kind">The metric type.</param>
/// <param name="Value">Returns an item's value; NaN omits the sample.</param>
/// <param name="Help">The help text.</param>
internal sealed record MetricFamily<T>(string Name, MetricKind Kind, Func<T, double> Value, string Help)
{
    /// <summary>Writes the family with one sample per item.</summary>
    public void Write(PrometheusText text, IEnumerable<T> items, Func<T, MetricLabels> getLabels)
    {
        text.Begin(Name, Kind, Help);
        foreach (var item in items)
        {
            var value = Value(item);
            if (!double.IsNaN(value))
            {
                text.Add(getLabels(item), value);
            }
        }
    }
}
