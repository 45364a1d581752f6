namespace Barnabas.Broker.Config.Tables;

/// <summary>The keys of a client metrics subscription, in the row format of <see cref="ConfigTable"/>.</summary>
internal static class ClientMetricsKeys
{
    public static ReadOnlySpan<byte> Rows =>
        """
        interval.ms | int | 300000 | -
            The interval at which matching clients push their metrics.
        match | list | "" | -
            The clients that the subscription applies to, as name=pattern selectors.
        metrics | list | "" | -
            The name prefixes of the metrics to collect; * collects all metrics.
        """u8;
}
