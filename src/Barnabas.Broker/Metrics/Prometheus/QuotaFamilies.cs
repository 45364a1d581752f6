using Barnabas.Broker.Quotas;
using Barnabas.Cluster.Quotas;

namespace Barnabas.Broker.Metrics.Prometheus;

/// <summary>
/// What those take who are held to a quota, and how long they are told to wait. Owned by the scrapes, which take turns: all numbers are of the time
/// since the last one.
/// </summary>
internal sealed class QuotaFamilies(ClientQuotas quotas)
{
    /// <summary>Clients may give themselves any number of names: those that wait longest are shown.</summary>
    private const int AccountsMax = 1_000;

    private const double UsOfPercent = 10_000;

    private static readonly (QuotaKind Kind, string Name, string Rate, double Unit, string Help)[] Kinds =
    [
        (QuotaKind.Produced, "produce", "byte_rate", 1, "Bytes that a client produces in a second"),
        (QuotaKind.Fetched, "fetch", "byte_rate", 1, "Bytes that a client fetches in a second"),
        (QuotaKind.RequestTime, "request", "request_time", UsOfPercent, "Time of threads that a client takes, in percent of one"),
    ];

    private Dictionary<QuotaAccount, Sample> _before = [];

    /// <summary>Writes them; nothing where there are no quotas.</summary>
    public void Write(PrometheusText text, long nowUs)
    {
        var now = quotas.Accounts.ToDictionary(account => account, account => new Sample(nowUs, account.Taken, account.Waits));
        foreach (var (kind, name, rate, unit, help) in Kinds)
        {
            var shown = now.Where(pair => pair.Key.Kind == kind).OrderByDescending(pair => pair.Value.Waits.SumUs).Take(AccountsMax)
                .Select(pair => (Labels: LabelsOf(pair.Key), Passed: pair.Value.Since(_before.GetValueOrDefault(pair.Key)))).ToList();
            if (shown.Count == 0)
            {
                continue;
            }

            text.Begin($"kafka_server_{name}_{rate}", MetricKind.Gauge, help);
            shown.ForEach(each => text.Add(each.Labels, each.Passed.PerSecond / unit));
            text.Begin($"kafka_server_{name}_throttle_time", MetricKind.Gauge, "Milliseconds for which a client was told to wait, on average");
            shown.ForEach(each => text.Add(each.Labels, each.Passed.WaitMs));
        }

        _before = now;
    }

    private static MetricLabels LabelsOf(QuotaAccount account) =>
        MetricLabels.Of(("user", account.Rule.User ?? ""), ("client_id", account.Rule.ClientId ?? ""));

    /// <summary>What an account had counted at a time.</summary>
    private readonly record struct Sample(long AtUs, long Taken, (long Count, long SumUs) Waits)
    {
        /// <summary>The rate since an earlier sample, and the average wait; since nobody looked before, there is no rate.</summary>
        public (double PerSecond, double WaitMs) Since(Sample before) => (
            before.AtUs == 0 ? 0 : (Taken - before.Taken) * 1e6 / Math.Max(1, AtUs - before.AtUs),
            (Waits.SumUs - before.Waits.SumUs) / 1000.0 / Math.Max(1, Waits.Count - before.Waits.Count));
    }
}
