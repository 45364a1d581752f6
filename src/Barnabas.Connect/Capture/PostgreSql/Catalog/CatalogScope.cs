using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.PostgreSql.Catalog;

/// <summary>What determines the tables, columns and keys of a capture. Immutable.</summary>
/// <param name="Tracker">Holds the known catalog.</param>
/// <param name="Exclusions">Receives each table that is read from the catalog, before the filter is applied to its columns.</param>
/// <param name="Publication">The name of the publication.</param>
/// <param name="PrefersPrimaryKey">
/// False for a capture whose records have the index of the replica identity as their key, even if that index contains the primary key.
/// </param>
internal sealed record CatalogScope(CatalogTracker Tracker, Exclusions Exclusions, string Publication, bool PrefersPrimaryKey)
{
    private const string PrimaryKeysKey = "primary-keys";

    /// <summary>The settings that select tables and exclude columns.</summary>
    public TableFilter Filter => Exclusions.Filter;

    /// <summary>Returns the scope for a stored state, or for a new capture if the state is null.</summary>
    public static CatalogScope Create(
        CaptureSettings settings,
        ObjectNames names,
        IReadOnlyDictionary<string, byte[]>? state,
        WarningLog? warnings = null
    )
    {
        var tracker = new CatalogTracker(state ?? new Dictionary<string, byte[]>(), warnings ?? new());
        var exclusions = new Exclusions(settings.Tables, tracker, isResumed: state is not null);
        return new(tracker, exclusions, names.Publication, state?.ContainsKey(PrimaryKeysKey) ?? true);
    }

    /// <summary>Returns the entries of the state from which <see cref="Create"/> restores this scope.</summary>
    public IEnumerable<KeyValuePair<string, byte[]>> CreateEntries() => PrefersPrimaryKey ? [new(PrimaryKeysKey, [1])] : [];
}
