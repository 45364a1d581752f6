using Barnabas.Broker.Quotas;
using Barnabas.Cluster.Quotas;

namespace Barnabas.Broker.Metrics.Prometheus;

/// <summary>
/// The usage and throttle time of clients that have a quota, averaged since the previous scrape. Owned by the scrapes, which are
/// serialized.
/// </summary>
internal sealed class QuotaFamilies(ClientQuotas quotas)
{
    /// <summary>
    /// The maximum number of quota accounts to report per kind. Clients can choose any number of client IDs, so only the most throttled are
    /// reported.
    /// </summary>
    private const int MaxAccounts = 1_000;

    private const double UsPerPercent = 10_000;

    private static readonly (QuotaKind Kind, string Name, string Rate, double Unit, string Help)[] Kinds =
    [
        (QuotaKind.Produced, "produce", "byte_rate", 1, "Bytes per second that a client produces"),
        (QuotaKind.Fetched, "fetch", "byte_rate", 1, "Bytes per second that a client fetches"),
        (QuotaKind.RequestTime, "request", "request_time", UsPerPercent, "Thread time that a client uses, as a percentage of one thread"),
    ];

    private Dictionary<QuotaAccount, Sample> _previous = [];

    /// <summary>Writes the metrics, if any quota is in use.</summary>
    public void Write(PrometheusText text, long nowUs)
    {
        var now = quotas.Accounts.ToDictionary(account => account, account => new Sample(nowUs, account.Total, account.Waits));
        foreach (var (kind, name, rate, unit, help) in Kinds)
        {
            var shown = now.Where(pair => pair.Key.Kind == kind)
                .OrderByDescending(pair => pair.Value.Waits.SumUs)
                .Take(MaxAccounts)
                .Select(pair => (Labels: CreateLabels(pair.Key), Passed: pair.Value.Since(_previous.GetValueOrDefault(pair.Key))))
                .ToList();
            if (shown.Count == 0)
            {
                continue;
            }

            text.Begin($"kafka_server_{name}_{rate}", MetricKind.Gauge, help);
            shown.ForEach(sample => text.Add(sample.Labels, sample.Passed.PerSecond / unit));
            text.Begin($"kafka_server_{name}_throttle_time", MetricKind.Gauge, "Average throttle time of a client, in milliseconds");
            shown.ForEach(sample => text.Add(sample.Labels, sample.Passed.WaitMs));
        }

        _previous = now;
    }

    private static MetricLabels CreateLabels(QuotaAccount account) =>
        MetricLabels.Create(("user", account.Rule.User ?? ""), ("client_id", account.Rule.ClientId ?? ""));

    /// <summary>The counters of a quota account at one point in time.</summary>
    private readonly record struct Sample(long AtUs, long Taken, (long Count, long SumUs) Waits)
    {
        /// <summary>
        /// Returns the rate and the average throttle time since an earlier sample. Without an earlier sample, the rate is 0.
        /// </summary>
        public (double PerSecond, double WaitMs) Since(Sample before) =>
            (
                before.AtUs == 0 ? 0 : (Taken - before.Taken) * 1e6 / Math.Max(1, AtUs - before.AtUs),
                (Waits.SumUs - before.Waits.SumUs) / 1000.0 / Math.Max(1, Waits.Count - before.Waits.Count)
            );
    }
}
