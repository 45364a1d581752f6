using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Tiering.Stores;

namespace Barnabas.App.ObjectStorage;

/// <summary>
/// Selects the store for tiered storage. The AWS SDK is part of the program only, and not of the embedded broker. Stateless.
/// </summary>
internal static class ObjectStores
{
    /// <summary>Creates the configured store without contacting it.</summary>
    public static IObjectStore Create(BrokerConfig config, IDisk disk) => Create(config, disk, onRetry: null);

    /// <summary>With a callback for its warnings, creates a store that retries for minutes while its bucket is overloaded.</summary>
    public static IObjectStore Create(BrokerConfig config, IDisk disk, Action<string>? onRetry) =>
        BucketSettings.Find(config) is { } bucket ? new S3Store(bucket, onRetry) : DirectoryStore.Create(config, disk);
}
