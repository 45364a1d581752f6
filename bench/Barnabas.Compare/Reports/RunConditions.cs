using Barnabas.Compare.Workloads;

namespace Barnabas.Compare.Reports;

/// <summary>The conditions that decide whether a planned or completed run may be published. Immutable.</summary>
internal sealed record RunConditions(double Scale, int Rounds, double? Seconds, int? HeapMiB, string? Settings)
{
    public required bool HasPeer { get; init; }

    public required bool HasWarmUp { get; init; }

    public required bool IsNative { get; init; }

    /// <summary>Returns why the run cannot be published, or null if it can.</summary>
    public string? FindObstacle(Workload workload)
    {
        (bool IsMet, string Need)[] rules =
        [
            (HasPeer || workload.Setup.Peer is null, $"the figures of {workload.Setup.Peer}, which --no-kafka omits"),
            (
                Rounds >= workload.Rounds && (!workload.IsTimed || Seconds >= workload.MinSeconds),
                $"at least {workload.Rounds} rounds{(workload.IsTimed ? $" of {workload.MinSeconds} s" : "")}"
            ),
            (Scale == 1, "--scale 1"),
            (Settings is null, "a run without --settings"),
            (HasWarmUp, "a --warm-up above 0"),
            (!workload.SetsPeerHeap || HeapMiB >= workload.Setup.HeapMiB, $"a --kafka-heap of at least {workload.Setup.HeapMiB} MiB"),
            (IsNative, "the native Barnabas executable"),
        ];
        return rules.Where(rule => !rule.IsMet).Select(rule => $"cannot publish {workload.Name}: it needs {rule.Need}").FirstOrDefault();
    }
}
