using Barnabas.Base.Seams;

namespace Barnabas.Simulation.Replicas;

/// <summary>
/// The fault rates of a run, drawn from the seed. Each run omits some faults, so that rare combinations occur. Means are in steps, and 0
/// disables a fault. Immutable.
/// </summary>
internal sealed record ReplicationScenario
{
    public const int Steps = 10_000;

    /// <summary>The maximum length of a run that is extended because too little has happened.</summary>
    public const int MaxSteps = 60_000;

    /// <summary>Whether appends are flushed before they are acknowledged, so that any power loss is tolerable.</summary>
    public bool FlushesOnAck { get; init; }

    public int KillMean { get; init; }

    public int PowerLossMean { get; init; }

    public int PauseMean { get; init; }

    public int ElectionMean { get; init; }

    public int BlockedLinkMean { get; init; }

    public int DiskErrorMean { get; init; }

    public int SlowSyncMean { get; init; }

    public int DeleteRecordsMean { get; init; }

    /// <summary>The percentage of fetch responses to followers that are delayed.</summary>
    public int LateResponsePercent { get; init; }

    /// <summary>The probability that a consumer sends a request to a random node instead of the leader.</summary>
    public double WrongNodeChance { get; init; } = 0.1;

    /// <summary>The probability that a consumer requests the latest offset before it fetches.</summary>
    public double ListOffsetsChance { get; init; } = 0.3;

    /// <summary>Draws random fault rates.</summary>
    public static ReplicationScenario Draw(Randomness random) =>
        new()
        {
            FlushesOnAck = random.Chance(0.4),
            KillMean = Mean(700, random),
            PowerLossMean = Mean(900, random),
            PauseMean = Mean(700, random),
            ElectionMean = 150 + random.Next(400),
            BlockedLinkMean = Mean(500, random),
            DiskErrorMean = Mean(2_500, random),
            DeleteRecordsMean = Mean(600, random),
            LateResponsePercent = random.Chance(0.5) ? random.Next(20) : 0,
            SlowSyncMean = Mean(700, random),
        };

    private static int Mean(int steps, Randomness random) => random.Chance(0.3) ? 0 : (steps / 2) + random.Next(steps);
}
