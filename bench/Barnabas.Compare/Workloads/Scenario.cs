namespace Barnabas.Compare.Workloads;

/// <summary>
/// A workload whose round is one function. If the setup does not start the broker, each round gets a new one, without a warm-up. Immutable.
/// </summary>
internal sealed class Scenario(string name, string title, BrokerSetup setup, Func<Contender, (Metric, double)[]> run)
    : Workload(name, title, setup)
{
    /// <summary>Creates what all rounds on one broker share.</summary>
    public Action<Contender>? Preparation { get; init; }

    /// <summary>Whether a round is a fixed amount of work, whatever the selected duration.</summary>
    public bool IsOnePass { get; init; }

    /// <summary>The disk space that one broker needs at scale 1, or null for the usual estimate.</summary>
    public long? DiskBytes { get; init; }

    /// <inheritdoc/>
    public override bool IsTimed => !IsOnePass;

    /// <inheritdoc/>
    public override bool NeedsWarmUp => Setup.IsStarted;

    /// <inheritdoc/>
    public override long GetDiskBytes(double scale, long memoryLimitBytes) =>
        (long?)(DiskBytes * scale) ?? base.GetDiskBytes(scale, memoryLimitBytes);

    /// <inheritdoc/>
    public override void Prepare(Contender contender) => Preparation?.Invoke(contender);

    /// <inheritdoc/>
    public override (Metric, double)[] Run(Contender contender)
    {
        if (Setup.IsStarted)
        {
            return run(contender);
        }

        contender.Start();
        var values = run(contender);
        contender.Broker.Reset();
        return values;
    }
}
