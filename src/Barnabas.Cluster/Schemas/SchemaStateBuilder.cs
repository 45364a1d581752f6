using System.Runtime.InteropServices;
using Barnabas.Base;

namespace Barnabas.Cluster.Schemas;

/// <summary>
/// Applies consecutive records of <c>_schemas</c>. A full replay collects new versions and indexes them once, because each insertion into
/// an immutable index copies a path of nodes. Owned by one loop.
/// </summary>
/// <param name="start">The state before the records, or null for a full replay.</param>
/// <param name="report">Receives the problem of an invalid record.</param>
public sealed class SchemaStateBuilder(SchemaState? start, Action<string> report)
{
    // The versions whose keys the state lacks, by subject and in ascending order.
    private readonly Dictionary<string, List<SchemaVersion>> _collected = [];
    private SchemaState _state = start ?? SchemaState.BeginLoad();
    private long _collectedBytes;

    public bool IsIncremental { get; } = start is not null;

    /// <inheritdoc cref="SchemaState.SizeBytes"/>
    public long SizeBytes => _state.SizeBytes + _collectedBytes;

    /// <summary>Applies a record, with the result of <see cref="SchemaRecord.TryParseVersion"/> if the caller has it.</summary>
    public void Apply(SchemaRecord record, long offset, SchemaVersion? version)
    {
        version ??= record.TryParseVersion();
        if (version is not null && TryCollect(version, offset))
        {
            return;
        }

        // The record may delete or overwrite versions of its subject.
        if (FindSubject(record) is { } subject && _collected.Remove(subject, out var versions))
        {
            foreach (var each in versions)
            {
                _state = _state.Apply(each, each.Offset, report);
                _collectedBytes -= SchemaState.GetSize(each);
            }
        }

        _state = version is null ? _state.Apply(record, offset, report) : _state.Apply(version, offset, report);
    }

    /// <inheritdoc cref="SchemaState.ReserveId"/>
    public void ReserveId(byte[]? value) => _state = _state.ReserveId(value);

    /// <summary>Returns the result. Call it once.</summary>
    public SchemaState Build()
    {
        if (IsIncremental)
        {
            return _state;
        }

        foreach (var version in _state.Versions)
        {
            GetCollected(version.Subject).Add(version);
        }

        // Sorting each subject takes fewer comparisons of strings than sorting all keys.
        List<SchemaVersion> all = new(_collected.Values.Sum(versions => versions.Count));
        foreach (var (_, versions) in _collected.OrderBy(entry => entry.Key, StringComparer.Ordinal))
        {
            versions.Sort((left, right) => right.Version.CompareTo(left.Version));
            all.AddRange(versions);
        }

        return _state.EndLoad(all, SizeBytes);
    }

    private static string? FindSubject(SchemaRecord record)
    {
        try
        {
            return SchemaKey.Parse(record.Key) is { Type: SchemaKey.Schema or SchemaKey.DeleteSubject } key ? key.Subject : null;
        }
        catch (MalformedException)
        {
            return null;
        }
    }

    private List<SchemaVersion> GetCollected(string subject) =>
        CollectionsMarshal.GetValueRefOrAddDefault(_collected, subject, out _) ??= [];

    private bool TryCollect(SchemaVersion version, long offset)
    {
        if (IsIncremental || _state.FindVersion(version.Subject, version.Version) is not null)
        {
            return false;
        }

        var versions = GetCollected(version.Subject);
        var last = versions is [] ? null : versions[^1];
        if (last?.Version >= version.Version)
        {
            return false;
        }

        versions.Add(version with { Offset = offset, Subject = (last ?? version).Subject });
        _collectedBytes += SchemaState.GetSize(version);
        return true;
    }
}
