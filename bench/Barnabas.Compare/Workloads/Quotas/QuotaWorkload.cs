namespace Barnabas.Compare.Workloads.Quotas;

/// <summary>Repeats a client's request, and returns what it achieved, in the unit of its quota times seconds.</summary>
internal delegate double QuotaStep(LoadClient client);

/// <summary>
/// Measures the rate that clients achieve under a quota after their initial burst. Only the broker slows them down. Owned by the main
/// thread.
/// </summary>
/// <param name="name">The workload's name, which is also the client ID.</param>
/// <param name="title">The label in tables.</param>
/// <param name="quota">The quota.</param>
/// <param name="createStep">Prepares a new topic, and returns the step of a client.</param>
/// <param name="clients">The number of clients.</param>
internal sealed class QuotaWorkload(string name, string title, Quota quota, Func<Contender, string, QuotaStep> createStep, int clients = 1)
    : Workload(name, title, new BrokerSetup("quotas"))
{
    // Kafka's rate swings within its window of 11 s, so the default round of 20 s becomes two windows and then six.
    private const double BurstFactor = 1.1,
        MeasuredFactor = 3.3;

    /// <inheritdoc/>
    public override int Rounds => 1;

    /// <inheritdoc/>
    public override int MinSeconds => Options.DefaultSeconds;

    /// <inheritdoc/>
    public override bool NeedsWarmUp => false;

    /// <inheritdoc/>
    public override string DescribeRound(double seconds) => $"{seconds * MeasuredFactor:0.#} s";

    /// <inheritdoc/>
    public override (Metric, double)[] Run(Contender contender) => WithNewTopic<(Metric, double)[]>(contender, partitions: 1, topic =>
        {
            using var admin = new LoadClient(contender.Port);
            var step = createStep(contender, topic.GetName(0));
            quota.Apply(admin, Name);
            var rate = Measure(contender, step);
            (quota with { Limit = int.MaxValue }).Apply(admin, Name);
            return [(Metric.QuotaUse, 100 * rate / quota.Limit)];
        });

    private double Measure(Contender contender, QuotaStep step)
    {
        var startNs = Linux.NowNs + (long)(contender.Seconds * BurstFactor * 1e9);
        var endNs = startNs + (long)(contender.Seconds * MeasuredFactor * 1e9);
        var steps = new List<(long TimeNs, double Amount)>();
        bool Record(double amount)
        {
            lock (steps)
            {
                if (amount > 0 && Linux.NowNs >= startNs)
                {
                    steps.Add((Linux.NowNs, amount));
                }

                return Linux.NowNs < endNs || steps.Count < 2;
            }
        }

        Loads.RunAll(clients, _ =>
        {
            using var client = new LoadClient(contender.Port) { ClientId = Name };
            while (Record(step(client)))
            {
                Wait.For(0);
            }

            return 0;
        });

        // A throttle follows the step that caused it, so the last step has not been paid for.
        return steps.SkipLast(1).Sum(each => each.Amount) / ((steps[^1].TimeNs - steps[0].TimeNs) / 1e9);
    }
}
