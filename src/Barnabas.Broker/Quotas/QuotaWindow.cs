using Barnabas.Broker.Config;

namespace Barnabas.Broker.Quotas;

/// <summary>
/// For how long Kafka looks back when it judges a rate: so many samples of so many seconds, of which the last is not over. Immutable.
/// </summary>
/// <param name="Samples"><c>quota.window.num</c>, at least 1.</param>
/// <param name="SampleSeconds"><c>quota.window.size.seconds</c>, at least 1.</param>
public readonly record struct QuotaWindow(int Samples, int SampleSeconds)
{
    private const long SecondUs = 1_000_000;

    /// <summary>Time for which a client can pay ahead, microseconds: the samples that are over.</summary>
    public long AheadUs => Math.Max(1, Samples - 1) * SampleUs;

    /// <summary>All samples, microseconds.</summary>
    public long WholeUs => Samples * SampleUs;

    /// <summary>One sample, microseconds.</summary>
    public long SampleUs => SampleSeconds * SecondUs;

    /// <summary>The window for clients, or under <c>controller.</c> that for changes of the metadata.</summary>
    public static QuotaWindow Of(BrokerConfig config, string prefix = "") =>
        new(config.Int($"{prefix}quota.window.num"), config.Int($"{prefix}quota.window.size.seconds"));
}
