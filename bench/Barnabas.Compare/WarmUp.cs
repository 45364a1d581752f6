using System.Diagnostics;
using Barnabas.Compare.Workloads;

namespace Barnabas.Compare;

/// <summary>The unmeasured runs of a workload on one contender. Immutable.</summary>
/// <param name="Seconds">Their total duration.</param>
/// <param name="IsCutShort">Whether the time limit ended them before the CPU time had stopped falling.</param>
internal sealed record WarmUp(int Seconds, bool IsCutShort)
{
    private const int FlatRuns = 2;
    private const double MinGain = 0.03;

    /// <summary>
    /// Repeats a workload until two runs in a row fail to lower its CPU cost by 3%, or until the limit. A workload that reports no CPU cost
    /// runs once.
    /// </summary>
    public static WarmUp Run(Workload workload, Contender contender, double limitSeconds)
    {
        var (watch, lowest, flatRuns) = (Stopwatch.StartNew(), double.MaxValue, 0);
        do
        {
            var (metric, cost) = workload.Run(contender).FirstOrDefault(value => value.Metric.IsCpuCost);
            if (metric is null)
            {
                return new WarmUp((int)watch.Elapsed.TotalSeconds, IsCutShort: false);
            }

            (lowest, flatRuns) = cost < lowest * (1 - MinGain) ? (cost, 0) : (lowest, flatRuns + 1);
        } while (flatRuns < FlatRuns && watch.Elapsed.TotalSeconds < limitSeconds);
        return new WarmUp((int)watch.Elapsed.TotalSeconds, flatRuns < FlatRuns);
    }

    public override string ToString() => $"{Seconds} s{(IsCutShort ? ", cut short" : "")}";
}
