using System.Collections.Concurrent;
using System.Globalization;
using Barnabas.Base;
using Barnabas.Log;
using Barnabas.Log.Directories;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Platform;

namespace Barnabas.Tests.Corruption;

/// <summary>
/// Applies seeded corruption to real data directories. BARNABAS_MUTATIONS sets the number of seeds (5,000 by default). BARNABAS_MUTATION=N
/// reproduces one failure.
/// </summary>
[Trait("Category", "Slow")]
public sealed class MutationTests
{
    private const string Root = "/data";
    private static readonly string? Only = Environment.GetEnvironmentVariable("BARNABAS_MUTATION");
    private static readonly int Count = int.Parse(
        Environment.GetEnvironmentVariable("BARNABAS_MUTATIONS") ?? "5000",
        CultureInfo.InvariantCulture
    );

    [Fact]
    public void Corrupted_directories_serve_only_written_data_and_lose_only_corrupted_data()
    {
        var directories = Directories();
        var seeds = Only is { } onlySeed ? [int.Parse(onlySeed, CultureInfo.InvariantCulture)] : Enumerable.Range(0, Count).ToArray();
        var failures = new ConcurrentBag<string>();
        var (opened, rejected, rejectedDirectories) = (0, 0, 0);
        Parallel.ForEach(Partitioner.Create(seeds, loadBalance: true), (seed, loop) =>
        {
            var written = directories[seed % directories.Count];
            var copy = written.Disk.Copy();
            var mutation = new DirectoryMutation(written, copy, new Random(seed)).Apply();
            try
            {
                var corrupted = new CorruptedDirectory(written, copy, Root, mutation.Touched);
                corrupted.Check();
                Interlocked.Add(ref opened, corrupted.Logs.Opened);
                Interlocked.Add(ref rejected, corrupted.Logs.Rejected);
                Interlocked.Add(ref rejectedDirectories, corrupted.IsOpen ? 0 : 1);
            }
            catch (Exception e)
            {
                failures.Add($"BARNABAS_MUTATION={seed}: {mutation}: {e.Message} {(Only is null ? "" : e.StackTrace)}");
                if (failures.Count > 20)
                {
                    loop.Stop();
                }
            }
        });
        Assert.True(failures.IsEmpty, string.Join("\n", failures.Order(StringComparer.Ordinal)));

        // Nearly all partitions and most directories must remain usable.
        var isMostUsable = opened > 10 * rejected && rejectedDirectories < seeds.Length / 4;
        Assert.True(
            Only is not null || isMostUsable,
            $"{opened} partitions opened, {rejected} partitions and {rejectedDirectories} directories rejected"
        );
    }

    private static List<WrittenDirectory> Directories()
    {
        var directories = new List<WrittenDirectory>();
        using var folder = new TempFolder();
        foreach (var name in Corpus.Names)
        {
            var entry = Corpus.Unpack(name, folder.At(name));
            var written = new WrittenDirectory(MemoryDisk.Load(entry.DataDirectory, Root));
            var intact = written.Disk.Copy();
            using var directory = LogDirectory.Open(intact, Root, new Uuid(1, 2));
            foreach (var found in directory.Partitions)
            {
                var log = directory.OpenLog(found, LogConfig.Default, 1).Log;
                var view = log.Publish(log.LogEndOffset);
                written.IntactState[found.Path] = (
                    view.LogStartOffset,
                    view.GetAbortedTransactions(view.LogStartOffset, view.LogEndOffset)
                );
                log.Abandon();
            }

            directories.Add(written);
        }

        return directories;
    }
}
