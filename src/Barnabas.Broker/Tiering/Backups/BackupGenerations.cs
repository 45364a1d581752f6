using System.Globalization;
using Barnabas.Base.Seams;
using Barnabas.Broker.Tiering.Stores;

namespace Barnabas.Broker.Tiering.Backups;

/// <summary>Why a generation was created. Brokers delete only the daily ones.</summary>
internal enum GenerationKind
{
    Daily,

    /// <summary>It has the last backups of a previous owner.</summary>
    Transfer,

    /// <summary>It has schemas that the registry has lost.</summary>
    Schemas,
}

/// <summary>A copy of a cluster's backups. Immutable.</summary>
/// <param name="Name">The name of its folder.</param>
/// <param name="TimeMs">When it was created.</param>
/// <param name="Kind">Why it was created.</param>
/// <param name="IsComplete">False if its creation or deletion was interrupted.</param>
internal sealed record BackupGeneration(string Name, long TimeMs, GenerationKind Kind, bool IsComplete);

/// <summary>Keeps earlier copies of one cluster's backups. Immutable; blocks, and throws <see cref="TieredStorageException"/>.</summary>
internal sealed class BackupGenerations(IObjectStore store, StoreKeys keys, string clusterId)
{
    private const int KeptCount = 3;
    private const string TimeFormat = "yyyyMMdd'T'HHmmss.fff'Z'";

    private readonly string _folder = $"{keys.Generations}{clusterId}/";

    /// <summary>Returns the generations, with the latest first.</summary>
    public List<BackupGeneration> List() =>
        [
            .. from key in store.ListNames(_folder)
            group key by key.Split('/')[0] into folder
            from kind in Enum.GetValues<GenerationKind>()
            let timeMs = ParseTime(folder.Key, kind)
            where timeMs is not null
            orderby timeMs descending
            select new BackupGeneration(
                folder.Key,
                timeMs.Value,
                kind,
                folder.Any(key => key.StartsWith($"{folder.Key}/{BackupFolder.Brokers}", StringComparison.Ordinal))
            ),
        ];

    /// <summary>Copies the current backups, and returns the name of the copy, or null if there is no backup.</summary>
    public string? Create(long nowMs, GenerationKind kind, Action onProgress)
    {
        var current = new BackupFolder(store, keys, clusterId);
        if (store.ListNames($"{keys.Backups}{clusterId}/{BackupFolder.Brokers}") is [])
        {
            return null;
        }

        var name = DateTimeOffset.FromUnixTimeMilliseconds(nowMs).ToString(GetFormat(kind), CultureInfo.InvariantCulture);
        current.CopyTo(new(store, keys, clusterId, name), onProgress);
        return name;
    }

    /// <summary>Creates a generation unless a recent one exists, and deletes those that are no longer among the latest.</summary>
    public void Rotate(long nowMs, double periodMs, Action onProgress)
    {
        if (!List().Exists(each => each is { IsComplete: true, Kind: GenerationKind.Daily } && Math.Abs(nowMs - each.TimeMs) < periodMs))
        {
            Create(nowMs, GenerationKind.Daily, onProgress);
        }

        // Another broker may still be writing an incomplete generation.
        var regular = List().FindAll(each => each.Kind == GenerationKind.Daily);
        var oldestMs = regular.Where(each => each.IsComplete).ElementAtOrDefault(KeptCount - 1)?.TimeMs;
        foreach (var old in regular.Where(each => each.TimeMs < oldestMs))
        {
            new BackupFolder(store, keys, clusterId, old.Name).DeleteBrokers();
            foreach (var (key, _) in store.List($"{_folder}{old.Name}/").ToList())
            {
                store.Delete(key);
                onProgress();
            }
        }
    }

    private static string GetFormat(GenerationKind kind) =>
        kind == GenerationKind.Daily ? TimeFormat : $"{TimeFormat}'-{kind.ToString().ToLowerInvariant()}'";

    private static long? ParseTime(string name, GenerationKind kind) =>
        DateTimeOffset.TryParseExact(name, GetFormat(kind), CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time)
            ? time.ToUnixTimeMilliseconds()
            : null;
}
