namespace Barnabas.Conformance.Faults.Load;

/// <summary>Specifies which records must survive a broker failure.</summary>
/// <param name="RecoveryPoints">The recovery points by topic and partition, read from the checkpoint before the restart. Records below them
/// must survive, and later records may be lost. Null if every acknowledged record must survive.</param>
internal sealed record DurabilityGuarantee(IReadOnlyDictionary<string, long>? RecoveryPoints = null)
{
    /// <summary>Every acknowledged record must survive.</summary>
    public static readonly DurabilityGuarantee All = new();

    /// <summary>Whether acknowledged records may be lost.</summary>
    public bool MayLose => RecoveryPoints is not null;

    /// <summary>Reads the recovery points from a data directory. There are none before the first checkpoint.</summary>
    public static DurabilityGuarantee FromCheckpoint(string dataFolder)
    {
        var path = Path.Combine(dataFolder, "recovery-point-offset-checkpoint");
        return new DurabilityGuarantee(
            (File.Exists(path) ? File.ReadAllLines(path) : [])
                .Skip(2)
                .Select(line => line.Split(' '))
                .ToDictionary(fields => $"{fields[0]}-{fields[1]}", fields => long.Parse(fields[2]))
        );
    }

    /// <summary>
    /// Returns the offset below which records must survive, for a partition that was visible up to <paramref name="end"/>.
    /// </summary>
    public long GetDurableEndOffset(string topic, int partition, long end) =>
        RecoveryPoints is null ? end : Math.Min(end, RecoveryPoints.GetValueOrDefault($"{topic}-{partition}"));
}
