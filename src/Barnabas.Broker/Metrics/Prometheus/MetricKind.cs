namespace Barnabas.Broker.Metrics.Prometheus;

/// <summary>The Prometheus metric types.</summary>
internal enum MetricKind
{
    /// <summary>A value that only increases, except when the broker restarts.</summary>
    Counter,

    /// <summary>A value that can increase and decrease.</summary>
    Gauge,

    /// <summary>Quantiles, with separate <c>_sum</c> and <c>_count</c> samples.</summary>
    Summary,
}
