using System.Collections.Immutable;
using System.Runtime.InteropServices;
using Barnabas.Base;
using Barnabas.Cluster.Metadata;

namespace Barnabas.Cluster.Schemas;

/// <summary>
/// The replayed contents of <c>_schemas</c>. Replay checks no preconditions, because compaction removes earlier records. Immutable.
/// </summary>
public sealed record SchemaState
{
    private const int IndexBytes = 400,
        ReferenceBytes = 72;

    /// <summary>The highest ID that was ever assigned or skipped.</summary>
    public int HighestId { get; private init; }

    /// <summary>Identifies the cluster and the promotion that wrote last, or is null if only other registries have written.</summary>
    public string? Writer { get; private init; }

    /// <summary>An estimate of the memory that the versions and settings take without compression.</summary>
    public long SizeBytes { get; private init; }

    /// <summary>All versions by subject, with the latest first.</summary>
    public IEnumerable<SchemaVersion> Versions => ByKey.Values;

    /// <summary>The versions and settings whose valid record precedes an invalid one, so that Kafka's compaction loses it.</summary>
    public IEnumerable<SchemaKey> OverwrittenKeys => Overwritten.Keys;

    /// <summary>Describes the invalid record of one of the <see cref="OverwrittenKeys"/>, or is null.</summary>
    public string? OverwriteProblem => Overwritten.Values.LastOrDefault();

    private ImmutableSortedDictionary<SchemaKey, string> Overwritten { get; init; } = ImmutableSortedDictionary<SchemaKey, string>.Empty;

    // The IDs that have had two schemas at some time.
    private ImmutableSortedSet<int> ContestedIds { get; init; } = [];

    private PersistentMap<SchemaKey, SchemaVersion> ByKey { get; init; } = CreateMap<SchemaKey, SchemaVersion>();

    private PersistentMap<(int Id, long Offset), SchemaVersion> ById { get; init; } = CreateMap<(int, long), SchemaVersion>();

    // Each version is listed under its GUID and under its fingerprint.
    private PersistentMap<(Guid Guid, long Offset), SchemaVersion> ByGuid { get; init; } = CreateMap<(Guid, long), SchemaVersion>();

    private PersistentMap<SchemaKey, byte[]> Settings { get; init; } = CreateMap<SchemaKey, byte[]>();

    // Compaction compares bytes, so each other spelling of a key needs its own tombstone.
    private PersistentMap<SchemaKey, byte[][]> OtherSpellings { get; init; } = CreateMap<SchemaKey, byte[][]>();

    private bool IsLoading { get; init; }

    /// <summary>Returns why a replay would skip a record as invalid, or null. That does not depend on earlier records.</summary>
    public static string? FindProblem(SchemaRecord record)
    {
        try
        {
            if (SchemaKey.Parse(record.Key) is { } key)
            {
                new SchemaState().ApplyValue(key, record.Value, 0, _ => { });
            }

            return null;
        }
        catch (MalformedException e)
        {
            return e.Message;
        }
    }

    public SchemaVersion? FindVersion(string subject, int version) => ByKey.Find(new(SchemaKey.Schema, subject, version));

    /// <summary>Returns the subjects with a prefix in ordinal order, including the soft-deleted ones.</summary>
    public IEnumerable<string> ListSubjects(string prefix)
    {
        var from = new SchemaKey(SchemaKey.Schema, prefix, int.MaxValue);
        while (ByKey.FindFrom(from) is { } next && next.Subject.StartsWith(prefix, StringComparison.Ordinal))
        {
            yield return next.Subject;
            from = next.Key with { Version = 0 };
        }
    }

    /// <summary>Returns a subject's versions, with the latest first.</summary>
    public IEnumerable<SchemaVersion> ListVersions(string subject, bool includesDeleted) =>
        ByKey
            .ValuesFrom(new(SchemaKey.Schema, subject, int.MaxValue))
            .TakeWhile(each => each.Subject == subject)
            .Where(each => includesDeleted || !each.IsDeleted);

    /// <summary>Returns the versions with an ID, in the order of their last records.</summary>
    public IEnumerable<SchemaVersion> ListById(int id) => ById.ValuesFrom((id, 0)).TakeWhile(each => each.Id == id);

    /// <summary>Returns the version that defines an ID. If another registry has given it to several schemas, that is the first.</summary>
    public SchemaVersion? FindById(int id) => ById.FindFrom((id, 0)) is { } first && first.Id == id ? first : null;

    /// <summary>Returns the versions that have a GUID, or an equal fingerprint.</summary>
    public IEnumerable<SchemaVersion> ListByGuid(Guid guid) =>
        ByGuid.ValuesFrom((guid, 0)).TakeWhile(each => each.Guid == guid || each.Fingerprint == guid);

    /// <summary>Returns the value of a CONFIG or MODE key, or null.</summary>
    public byte[]? FindSetting(SchemaKey key) => Settings.Find(key);

    /// <summary>Returns whether a version's ID belongs to another schema.</summary>
    public bool HasForeignId(SchemaVersion version) => FindById(version.Id) is { } first && first.Fingerprint != version.Fingerprint;

    /// <summary>Describes a version whose ID belongs to another schema, or returns null.</summary>
    public string? FindConflict() =>
        ContestedIds.SelectMany(ListById).FirstOrDefault(HasForeignId) is { } second
            ? $"version {second.Version} of '{second.Subject}' at offset {second.Offset} gives the ID {second.Id} to a second schema. "
                + "Lookups by that ID return the first"
            : null;

    public IEnumerable<SchemaRecord> CreateTombstones(SchemaKey key) =>
        (OtherSpellings.Find(key) ?? []).Append(key.ToBytes()).Select(bytes => new SchemaRecord(bytes, null));

    /// <summary>Returns records that rebuild this state with another <see cref="Writer"/>. It decompresses one at a time.</summary>
    public IEnumerable<SchemaRecord> ToRecords(string writer, int minHighestId = 0) =>
        Settings
            .Entries.Select(entry => new SchemaRecord(entry.Key.ToBytes(), entry.Value))
            .Concat(ById.Values.Select(version => version.ToRecord()))
            .Prepend(SchemaRecord.CreateHighestId(Math.Max(HighestId, minHighestId), writer));

    /// <summary>
    /// Returns the state after a record. <paramref name="report"/> receives the problem of an invalid one, unless that becomes an
    /// <see cref="OverwriteProblem"/>.
    /// </summary>
    public SchemaState Apply(SchemaRecord record, long offset, Action<string> report)
    {
        var state = this;
        SchemaKey? validKey = null;
        try
        {
            if (SchemaKey.Parse(record.Key) is not { } key)
            {
                return this;
            }

            validKey = key;
            state = TrackSpelling(key, record);
            return state.ApplyValue(key, record.Value, offset, report);
        }
        catch (MalformedException e)
        {
            var (keys, description) = FindOverwritten(validKey);
            var problem = $"the record at offset {offset} was skipped: {e.Message}";
            if (keys is [])
            {
                report(problem);
            }

            var advice =
                $"{problem.TrimEnd('.')}. It overwrites {description}, which the registry stores again with its next change. "
                + "Make a change before Kafka or an earlier release compacts the topic";
            return state.ReserveId(record.Value) with
            {
                Overwritten = Overwritten.SetItems(keys.Select(key => KeyValuePair.Create(key, advice))),

                // Compaction can lose the highest ID, so the next change must skip a range, as it does after another writer.
                Writer = validKey == SchemaKey.HighestId ? "" : Writer,
            };
        }
    }

    /// <summary>Applies the result of <see cref="SchemaRecord.TryParseVersion"/> in place of its record.</summary>
    public SchemaState Apply(SchemaVersion version, long offset, Action<string> report)
    {
        var replaced = ByKey.Find(version.Key);
        if (replaced?.Id == version.Id && replaced.Fingerprint != version.Fingerprint)
        {
            report($"the record at offset {offset} has changed the schema of the ID {version.Id}");
        }

        // A rewritten version moves to the end, as it does for a broker that replays the compacted topic.
        var after = Remove(replaced).Set(version with { Offset = offset });
        return after.HasForeignId(version) ? after with { ContestedIds = ContestedIds.Add(version.Id) } : after;
    }

    /// <summary>Reserves the ID in the value of a skipped record, because its writer may have handed out that ID.</summary>
    internal SchemaState ReserveId(byte[]? value) => this with { HighestId = Math.Max(HighestId, FindId(value)) };

    /// <summary>Returns an empty state that finds no GUIDs until <see cref="EndLoad"/>.</summary>
    internal static SchemaState BeginLoad() => new() { IsLoading = true };

    /// <summary>Replaces the versions, and builds all their indexes.</summary>
    internal SchemaState EndLoad(List<SchemaVersion> versions, long sizeBytes)
    {
        List<(Guid, long)> guids = new(versions.Count);
        List<SchemaVersion> byGuid = new(versions.Count),
            byId = [.. versions];
        foreach (var version in versions)
        {
            guids.Add((version.Guid, version.Offset));
            byGuid.Add(version);
            if (version.Fingerprint != version.Guid)
            {
                guids.Add((version.Fingerprint, version.Offset));
                byGuid.Add(version);
            }
        }

        var idIndex = CreateIndex(byId.ConvertAll(each => (each.Id, each.Offset)), byId);
        return this with
        {
            IsLoading = false,
            SizeBytes = sizeBytes,
            HighestId = Math.Max(HighestId, byId.LastOrDefault()?.Id ?? 0),
            ByKey = CreateIndex(versions.ConvertAll(each => each.Key), versions),
            ById = idIndex,
            ByGuid = CreateIndex(guids, byGuid),
            ContestedIds =
            [
                .. byId.Where((each, i) => i > 0 && each.Id == byId[i - 1].Id && each.Fingerprint != byId[i - 1].Fingerprint)
                    .Select(each => each.Id),
            ],
        };
    }

    // This sorts both lists.
    private static PersistentMap<TKey, SchemaVersion> CreateIndex<TKey>(List<TKey> keys, List<SchemaVersion> values) =>
        PersistentMap<TKey, SchemaVersion>.Create(
            Comparer<TKey>.Default,
            CollectionsMarshal.AsSpan(keys),
            CollectionsMarshal.AsSpan(values)
        );

    private static PersistentMap<TKey, TValue> CreateMap<TKey, TValue>()
        where TKey : notnull
        where TValue : class => PersistentMap<TKey, TValue>.Empty(Comparer<TKey>.Default);

    private static int GetSize(SchemaKey key, int? valueLength) => (IndexBytes + (2 * key.Subject.AsSpan().Length) + valueLength) ?? 0;

    internal static int GetSize(SchemaVersion? version) =>
        version is null
            ? 0
            : GetSize(version.Key, version.ValueLength)
                + version.References.Sum(each => ReferenceBytes + (2 * (each.Name.Length + each.Subject.Length)));

    private static int FindId(byte[]? bytes)
    {
        try
        {
            return SchemaJson.Read(bytes, value => value.FindInt("id") ?? 0);
        }
        catch (MalformedException)
        {
            return 0;
        }
    }

    private (SchemaKey[] Keys, string Description) FindOverwritten(SchemaKey? validKey) =>
        validKey switch
        {
            { } key when ByKey.Find(key) is { } version => ([key], $"version {key.Version} of '{key.Subject}' with the ID {version.Id}"),
            { } key when Settings.Find(key) is not null => ([key], $"the {key.Type} record of {key.Subject ?? "the registry"}"),
            { Type: SchemaKey.DeleteSubject, Subject: { } subject } => (
                [.. ListVersions(subject, includesDeleted: true).Where(each => each.IsDeleted).Select(each => each.Key)],
                $"the deletion of '{subject}'"
            ),
            _ => ([], ""),
        };

    private SchemaState DeleteUpTo(string subject, int version) =>
        ListVersions(subject, includesDeleted: false)
            .Where(each => each.Version <= version)
            .Aggregate(this, (state, each) => state.Set(each with { IsDeleted = true }, replaced: each));

    private SchemaState TrackSpelling(SchemaKey key, SchemaRecord record)
    {
        if (record.Key.SequenceEqual(key.ToBytes()))
        {
            return this;
        }

        var others = Array.FindAll(OtherSpellings.Find(key) ?? [], bytes => !bytes.SequenceEqual(record.Key));
        others = record.Value is null ? others : [.. others, record.Key];
        return this with { OtherSpellings = others is [] ? OtherSpellings.Remove(key) : OtherSpellings.Set(key, others) };
    }

    private SchemaState ApplyValue(SchemaKey key, byte[]? bytes, long offset, Action<string> report) =>
        key.Type switch
        {
            SchemaKey.Schema => bytes is null ? Remove(ByKey.Find(key)) : Apply(SchemaVersion.Parse(key, bytes), offset, report),
            SchemaKey.Config or SchemaKey.Mode => SetSetting(key, bytes is null ? null : SchemaSetting.Validate(key, bytes)),
            SchemaKey.DeleteSubject when bytes is null => this,
            SchemaKey.DeleteSubject => DeleteUpTo(
                key.Subject!,
                SchemaJson.Read(bytes, value => value.FindInt("version")) ?? throw new MalformedException("it has no version")
            ),
            _ => bytes is not null
            && SchemaJson.Read(bytes, value => (value.FindInt("id"), value.FindString("writer"))) is ({ } id, { } writer)
                ? this with
                {
                    HighestId = Math.Max(HighestId, id),
                    Writer = writer,
                }
                : throw new MalformedException("it lacks the highest ID or its writer"),
        };

    private SchemaState SetSetting(SchemaKey key, byte[]? value) =>
        this with
        {
            SizeBytes = SizeBytes + GetSize(key, value?.Length) - GetSize(key, Settings.Find(key)?.Length),
            Overwritten = Overwritten.Remove(key),
            Settings = value is null ? Settings.Remove(key) : Settings.Set(key, value),
        };

    private SchemaState Set(SchemaVersion version, SchemaVersion? replaced = null)
    {
        var byGuid = IsLoading ? ByGuid : ByGuid.Set((version.Guid, version.Offset), version);
        return this with
        {
            HighestId = Math.Max(HighestId, version.Id),
            SizeBytes = SizeBytes + GetSize(version) - GetSize(replaced),
            ByKey = ByKey.Set(version.Key, version),
            ById = ById.Set((version.Id, version.Offset), version),
            ByGuid = IsLoading || version.Guid == version.Fingerprint ? byGuid : byGuid.Set((version.Fingerprint, version.Offset), version),
        };
    }

    private SchemaState Remove(SchemaVersion? version) =>
        version is null
            ? this
            : this with
            {
                SizeBytes = SizeBytes - GetSize(version),
                Overwritten = Overwritten.Remove(version.Key),
                ByKey = ByKey.Remove(version.Key),
                ById = ById.Remove((version.Id, version.Offset)),
                ByGuid = ByGuid.Remove((version.Guid, version.Offset)).Remove((version.Fingerprint, version.Offset)),
            };
}
