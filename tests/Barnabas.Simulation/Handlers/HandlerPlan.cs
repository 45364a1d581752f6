using Barnabas.Base.Seams;
using Barnabas.Client;

namespace Barnabas.Simulation.Handlers;

/// <summary>How a simulated service consumes.</summary>
internal enum ConsumerKind
{
    KeyOrder,
    PartitionOrder,
    OneHandler,
    Batches,
    Share,
}

/// <summary>A record, and what its handler does. Immutable.</summary>
/// <param name="Key">The key, or null.</param>
/// <param name="Bytes">The size of the value.</param>
/// <param name="DurationMs">How long each attempt takes.</param>
/// <param name="Failures">The number of attempts that fail. The attempts of <see cref="Poison"/> fail until the faults stop.</param>
internal sealed record PlannedRecord(string? Key, int Bytes, int DurationMs, int Failures)
{
    public const int Poison = int.MaxValue;
}

/// <summary>The settings and the records that a seed draws. Owned by the simulator's thread.</summary>
internal sealed class HandlerPlan
{
    public const int MaxRetryDelayMs = 400,
        MaxAttempts = 3,
        MaxRecordBytes = 600,
        DefaultBufferBytes = 64 << 20;

    private readonly Randomness _random;
    private readonly (Skew Skew, int MaxDurationMs)[] _partitions;
    private int _uniqueKeys;

    public HandlerPlan(ulong seed)
    {
        Seed = seed;
        _random = new Randomness(~seed);
        Kind = (ConsumerKind)(seed % 5);
        IsCalm = seed / 5 % 2 == 0;
        Concurrency = Kind is ConsumerKind.OneHandler or ConsumerKind.Batches ? 1 : Pick(2, 4, 16);
        Groups = Pick(1, 1, 2, 3);
        BufferBytes = Pick(32 << 10, 256 << 10, DefaultBufferBytes);
        FetchBytes = Pick(2 << 10, 16 << 10, 1 << 20);
        Protocol = Pick(GroupProtocol.Classic, GroupProtocol.Classic, GroupProtocol.Consumer);
        Assignor = Pick(GroupAssignor.Range, GroupAssignor.CooperativeSticky);
        Compression = Pick("none", "none", "lz4");
        _partitions = [.. Enumerable.Range(0, 2 + _random.Next(5)).Select(_ => ((Skew)_random.Next(5), Pick(2, 20, 20, 200)))];
        PoisonedPartition = !IsCalm && _random.Chance(0.7) ? _random.Next(Partitions) : -1;
    }

    private enum Skew
    {
        UniqueKeys,
        FewKeys,
        EveryFifthIsHot,
        OneKey,
        NoKeys,
    }

    public ulong Seed { get; }

    public ConsumerKind Kind { get; }

    /// <summary>Whether no handler fails and every instance gets enough time to stop, so that no record may be repeated.</summary>
    public bool IsCalm { get; }

    public int Concurrency { get; }

    /// <summary>The number of hosted consumers in each instance. Each has a separate group.</summary>
    public int Groups { get; }

    public int Partitions => _partitions.Length;

    public int BufferBytes { get; }

    public int FetchBytes { get; }

    public GroupProtocol Protocol { get; }

    public GroupAssignor Assignor { get; }

    public string Compression { get; }

    public int PoisonedPartition { get; }

    public int MaxDurationMs => _partitions.Max(partition => partition.MaxDurationMs);

    /// <summary>Draws the number of records that a partition has at the start.</summary>
    public int DrawBacklog(int partition) =>
        Kind != ConsumerKind.Share && Groups == 1 && partition == 0 && _random.Chance(0.5) ? 3000 : Pick(0, 30, 400);

    public PlannedRecord DrawRecord(int partition, int offset)
    {
        var (skew, maxDurationMs) = _partitions[partition];
        var key = skew switch
        {
            Skew.FewKeys => $"few{_random.Next(1 + _random.Next(8))}",
            Skew.EveryFifthIsHot when offset % 5 == 0 => "hot",
            Skew.OneKey => "hot",
            Skew.NoKeys => null,
            _ => $"unique{_uniqueKeys++}",
        };
        var failures =
            partition == PoisonedPartition && offset == 10 ? PlannedRecord.Poison
            : !IsCalm && _random.Chance(0.01) ? Pick(1, 2, 4)
            : 0;
        return new PlannedRecord(key, 1 + _random.Next(MaxRecordBytes), (maxDurationMs / 2) + _random.Next(maxDurationMs / 2), failures);
    }

    public override string ToString() =>
        $"{Kind}, {(IsCalm ? "calm" : "faulty")}, {Groups} groups, {Concurrency} handlers, {Protocol}, {Assignor}, {Compression}, "
        + $"buffer {BufferBytes}, fetch {FetchBytes}, poisoned {PoisonedPartition}, {string.Join(' ', _partitions)}";

    private T Pick<T>(params T[] choices) => choices[_random.Next(choices.Length)];
}
