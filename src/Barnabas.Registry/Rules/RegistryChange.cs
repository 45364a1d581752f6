using Barnabas.Broker.Schemas;
using Barnabas.Cluster.Schemas;

namespace Barnabas.Registry.Rules;

/// <summary>Collects the records of one decision, and assigns IDs. Owned by its request.</summary>
internal sealed class RegistryChange
{
    // The previous writer may have assigned IDs that never arrived here. The gap is random, because two clusters can continue one history.
    private const int MinIdGap = 100_000,
        MaxIdGap = 2_000_000;
    private const int MaxRepairBytes = 256 << 10;

    private readonly List<SchemaRecord> _records = [];
    private readonly RegistryLimits _limits;
    private readonly string _writer;
    private int _highestId;
    private bool _reservesIds;

    public RegistryChange(
        SchemaSnapshot snapshot,
        string clusterId,
        string foreignIds,
        int backupId,
        RegistryLimits limits,
        CancellationToken deadline
    )
    {
        (State, Deadline, _limits) = (snapshot.State, deadline, limits);

        _writer = $"{clusterId}/{snapshot.Source?.Mirror?.PromotedMs ?? 0}{foreignIds}";

        // Mirrored records have the source's IDs, even if its schemas were not mirrored.
        _highestId = State.HighestId;
        if (backupId > State.HighestId || (State.Writer is null ? foreignIds is not "" : State.Writer != _writer))
        {
            SkipIds(backupId);
        }
    }

    public SchemaState State { get; }

    /// <summary>Ends a decision that takes too long.</summary>
    public CancellationToken Deadline { get; }

    public int NextId =>
        _highestId < int.MaxValue
            ? _highestId + 1
            : throw new RegistryException(
                RegistryError.NotPermitted,
                $"The registry has no free ID, because the ID {_highestId} was used."
            );

    /// <summary>Reserves the IDs of another registry, and a gap after its highest known one.</summary>
    public void ReserveIds(int foreignId)
    {
        SkipIds(foreignId);
        _reservesIds = true;
    }

    public void Add(SchemaRecord record) => _records.Add(record);

    /// <summary>Adds or replaces a version.</summary>
    public void Put(SchemaVersion version)
    {
        _highestId = Math.Max(_highestId, version.Id);
        _records.AddRange(CreateRecords(version));
    }

    /// <summary>Throws if the state must not grow.</summary>
    public void RequireSpace()
    {
        if (State.SizeBytes >= _limits.MaxStoredBytes)
        {
            throw new RegistryException(
                RegistryError.NotPermitted,
                $"The schemas have reached their limit of {_limits.MaxStoredBytes >> 20} MiB. Delete some permanently, "
                    + "or give the brokers more memory."
            );
        }
    }

    public void Remove(SchemaKey key) => _records.AddRange(State.CreateTombstones(key));

    /// <summary>Returns the change. It includes the highest ID, because another writer may remove the version that has that ID.</summary>
    public List<SchemaRecord> ListRecords() =>
        _reservesIds || _records is not [] ? [.. _records, SchemaRecord.CreateHighestId(_highestId, _writer)] : [];

    /// <summary>Returns the records that restore some <see cref="SchemaState.OverwrittenKeys"/>. They must precede the change.</summary>
    public List<SchemaRecord> ListRepairs()
    {
        List<SchemaRecord> repairs = [];
        var bytes = 0L;
        foreach (var key in State.OverwrittenKeys.TakeWhile(_ => bytes < MaxRepairBytes))
        {
            List<SchemaRecord> records = State.FindSetting(key) is { } setting
                ? [new(key.ToBytes(), setting)]
                : [.. CreateRecords(State.FindVersion(key.Subject!, key.Version)!)];
            bytes += records.Sum(each => (long)each.Key.Length + each.Value!.Length);
            repairs.AddRange(records);
        }

        return repairs;
    }

    // Any other schemas with the version's ID follow it, so that none of them becomes the first.
    private IEnumerable<SchemaRecord> CreateRecords(SchemaVersion version) =>
        State
            .ListById(version.Id)
            .Where(each => each.Key != version.Key && State.HasForeignId(each))
            .Prepend(version)
            .Select(each => each.ToRecord());

    private void SkipIds(int foreignId)
    {
        var highestId = Math.Max(foreignId, State.HighestId);

        // The gap must not take the last free IDs.
        _highestId = highestId + Math.Min(Random.Shared.Next(MinIdGap, MaxIdGap), (int.MaxValue - highestId) / 2);
    }
}
