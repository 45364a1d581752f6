namespace Barnabas.Broker.Config;

/// <summary>Kafka's window for measuring rates: a number of samples of fixed length, of which the last is incomplete. Immutable.</summary>
/// <param name="Samples"><c>quota.window.num</c>, at least 1.</param>
/// <param name="SampleSeconds"><c>quota.window.size.seconds</c>, at least 1.</param>
public readonly record struct QuotaWindow(int Samples, int SampleSeconds)
{
    private const long SecondUs = 1_000_000;

    /// <summary>The duration of the completed samples, which determines the allowed burst.</summary>
    public long BurstUs => Math.Max(1, Samples - 1) * SampleUs;

    /// <summary>The duration of all samples.</summary>
    public long TotalUs => Samples * SampleUs;

    /// <summary>The duration of one sample.</summary>
    public long SampleUs => SampleSeconds * SecondUs;

    /// <summary>Reads the window for client quotas or, with the prefix <c>controller.</c>, for controller mutations.</summary>
    public static QuotaWindow FromConfig(BrokerConfig config, string prefix = "") =>
        new(config.Int($"{prefix}quota.window.num"), config.Int($"{prefix}quota.window.size.seconds"));
}
