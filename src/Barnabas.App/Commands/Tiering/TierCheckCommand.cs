using System.CommandLine;
using System.Diagnostics;
using System.Security.Cryptography;
using Barnabas.App.Output;
using Barnabas.Base.Bytes;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Broker.Tiering.Stores;
using Barnabas.Log.Directories;

namespace Barnabas.App.Commands.Tiering;

/// <summary><c>barnabas tier check</c>: tries every operation that a broker needs on a temporary object. Stateless.</summary>
internal static class TierCheckCommand
{
    // This size needs a multipart upload.
    private const int ObjectBytes = 9 << 20,
        RangeStart = 1000;

    public static Command CreateCommand() =>
        TierCommands.CreateOffline(
            "check",
            "Test a broker's bucket or directory with a temporary object",
            retriesOutages: false,
            (config, store, _, parsed) => Run(config, store, parsed)
        );

    private static void Run(BrokerConfig config, IObjectStore store, ParseResult parsed)
    {
        var output = parsed.InvocationConfiguration.Output;
        var keys = new StoreKeys(config);
        output.WriteLine($"store   {store.Location}{(keys.Prefix == "" ? "" : $", prefix {keys.Prefix}")}");
        output.WriteLine(Terminal.Escape($"owner   {DescribeOwner(config, store, keys)}"));

        var key = $"{keys.Checks}{Guid.NewGuid():N}";
        var written = RandomNumberGenerator.GetBytes(ObjectBytes);
        var read = new byte[ObjectBytes / 2];
        try
        {
            RunStep("write", () =>
            {
                store.Put(key, new MemorySource(written), ObjectBytes);
                return store.FindLength(key) == ObjectBytes;
            });
            RunStep("read", () => store.Read(key, RangeStart, read) == read.Length && written.AsSpan(RangeStart).StartsWith(read));
            RunStep("list", () => store.List(keys.Checks).Contains((key, ObjectBytes)));
            store.VerifyPermanent(key);
        }
        catch (TieredStorageException)
        {
            TryDelete(store, key);
            throw;
        }

        RunStep("delete", () =>
        {
            store.Delete(key);
            return store.FindLength(key) is null;
        });
        output.WriteLine("The store works.");

        void RunStep(string name, Func<bool> isCorrect)
        {
            var watch = Stopwatch.StartNew();
            output.WriteLine(
                isCorrect()
                    ? $"{name, -7} ok, {watch.ElapsedMilliseconds} ms"
                    : throw new TieredStorageException($"{store.Location} accepted the request to {name} {key}, but the result is wrong")
            );
        }
    }

    private static string DescribeOwner(BrokerConfig config, IObjectStore store, StoreKeys keys)
    {
        var owners = keys.ListOwners(store);
        var own = MetaProperties.Read(new FileDisk(), config.MetadataLogDir)?.ClusterId ?? config.NewClusterId;
        var hasRecords = config.LogDirs.Any(logs => Directory.Exists(Path.Join(logs, LogDirectory.TieringName)));
        if (owners.Count == 0 && !hasRecords)
        {
            return "none; the first cluster that starts claims the prefix";
        }

        keys.VerifyOwner(store, owners, own ?? owners.FirstOrDefault("CLUSTERID"), hasRecords);
        return own is null
            ? $"cluster {owners[0]}; this node has no data yet, and can use the store only in that cluster"
            : $"this cluster, {own}, or a copy of it; 'barnabas tier status' fails on the one that is not the owner";
    }

    private static void TryDelete(IObjectStore store, string key)
    {
        try
        {
            store.Delete(key);
        }
        catch (TieredStorageException)
        {
            Console.Error.WriteLine($"warning: the temporary object {key} may remain");
        }
    }
}
