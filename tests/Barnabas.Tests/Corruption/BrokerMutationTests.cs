using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using Barnabas.Broker;
using Barnabas.Broker.Config;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Network;
using Barnabas.Tests.Broker.Platform;

namespace Barnabas.Tests.Corruption;

/// <summary>
/// Applies seeded corruption as <see cref="MutationTests"/> does, and starts a complete broker on each directory. BARNABAS_BROKER_MUTATIONS
/// sets the number of seeds (20 by default). BARNABAS_BROKER_MUTATION=N reproduces one failure.
/// </summary>
[Trait("Category", "Slow")]
public sealed class BrokerMutationTests
{
    private static readonly string? Only = Environment.GetEnvironmentVariable("BARNABAS_BROKER_MUTATION");
    private static readonly int Count = int.Parse(
        Environment.GetEnvironmentVariable("BARNABAS_BROKER_MUTATIONS") ?? "20",
        CultureInfo.InvariantCulture
    );

    [Fact]
    public async Task Broker_serves_intact_data_and_reports_corruption()
    {
        using var folder = new TempFolder();
        var corpora = new List<IntactDirectory>();
        foreach (var name in Corpus.Names)
        {
            corpora.Add(await IntactDirectory.CreateAsync(Corpus.Unpack(name, folder.At(name)), folder.At(name + "-all")));
        }

        var seeds = Only is { } onlySeed ? [int.Parse(onlySeed, CultureInfo.InvariantCulture)] : Enumerable.Range(0, Count).ToArray();
        var failures = new ConcurrentBag<string>();
        var rejected = 0;
        await Parallel.ForEachAsync(seeds, new ParallelOptions { MaxDegreeOfParallelism = 4 }, async (seed, _) =>
        {
            var round = new Round(corpora[seed % corpora.Count], folder.At($"seed-{seed}"), seed);
            try
            {
                await round.RunAsync();
                Interlocked.Add(ref rejected, round.WasRejected ? 1 : 0);
            }
            catch (Exception e)
            {
                failures.Add($"BARNABAS_BROKER_MUTATION={seed}: {round.Mutation}: {e.Message}{(Only is null ? "" : "\n" + round.Log)}");
            }
        });
        Assert.True(failures.IsEmpty, string.Join("\n", failures.Order(StringComparer.Ordinal)));
        Assert.True(Only is not null || rejected < seeds.Length / 3, $"{rejected} of {seeds.Length} directories were rejected");
    }

    private static async Task<EmbeddedBroker> StartAsync(CorpusEntry corpus, string path, Stream? log = null)
    {
        var time = new ManualTime();
        time.Advance(DateTimeOffset.FromUnixTimeMilliseconds(corpus.NowMs) - time.GetUtcNow());
        return await EmbeddedBroker.StartAsync(
            new EmbeddedBrokerOptions
            {
                DataDirectory = path,
                TimeProvider = time,
                LogOutput = log,
                Config = HistorySettings.BrokerSettings,
            }
        );
    }

    private static bool IsRecord(string line) => line.StartsWith("record ", StringComparison.Ordinal);

    private static bool IsTopic(string line) => line.StartsWith("topic ", StringComparison.Ordinal);

    /// <summary>An uncorrupted directory. Immutable.</summary>
    /// <param name="Entry">The corpus entry.</param>
    /// <param name="Records">Every record in its files, including those below the log start offset.</param>
    private sealed record IntactDirectory(CorpusEntry Entry, HashSet<string> Records)
    {
        public static async Task<IntactDirectory> CreateAsync(CorpusEntry entry, string path)
        {
            LiveFolder.Copy(entry.DataDirectory, path);
            File.Delete(Path.Join(path, "log-start-offset-checkpoint"));
            await using var broker = await StartAsync(entry, path);
            return new IntactDirectory(entry, [.. BrokerDump.CaptureRecords(broker.Port).Where(IsRecord)]);
        }
    }

    /// <summary>Corrupts one directory and runs a broker on it. Used once.</summary>
    private sealed class Round(IntactDirectory intact, string path, int seed)
    {
        private readonly MemoryStream _log = new();

        public DirectoryMutation? Mutation { get; private set; }

        public bool WasRejected { get; private set; }

        public string Log => Encoding.UTF8.GetString(_log.ToArray());

        public async Task RunAsync()
        {
            var written = new WrittenDirectory(MemoryDisk.Load(intact.Entry.DataDirectory, path));
            var disk = written.Disk.Copy();
            Mutation = new DirectoryMutation(written, disk, new Random(seed)).Apply();
            disk.Store();
            try
            {
                await using var broker = await StartAsync(intact.Entry, path, _log);
                Verify(BrokerDump.CaptureRecords(broker.Port));
                Assert.False(broker.Failed.IsCompleted, "the broker failed");
            }
            catch (Exception e) when (e is StartupException or IOException)
            {
                WasRejected = true;
                Assert.Contains(path, e.Message);

                // Corruption in one partition must not prevent the broker from serving the others.
                Assert.Contains(Mutation.Touched.Paths, IsDirectoryWide);
            }
        }

        private void Verify(List<string> served)
        {
            foreach (var line in served.Where(IsRecord).Where(line => !line.EndsWith(" CorruptMessage", StringComparison.Ordinal)))
            {
                Assert.True(
                    intact.Records.Contains(line) || HasReplacedSegment(line.Split(' ')[1]),
                    $"served a record that was never written: {line}"
                );
            }

            if (!Mutation!.Touched.Paths.Any(IsDirectoryWide))
            {
                Assert.Equal(intact.Entry.Dump.Where(IsTopic), served.Where(IsTopic));
            }
        }

        /// <summary>
        /// Returns whether a segment of the partition was replaced. It may then contain records of another partition or of a snapshot.
        /// </summary>
        private bool HasReplacedSegment(string partition) =>
            Mutation!.Touched.Replaced.Any(file =>
                file.EndsWith(".log", StringComparison.Ordinal) && Path.GetDirectoryName(file) == Path.Join(path, partition)
            );

        private bool IsDirectoryWide(string file) => Path.GetDirectoryName(file) == path || file.Contains("__cluster_metadata-0");
    }
}
