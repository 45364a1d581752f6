using System.Formats.Tar;
using System.Globalization;
using System.IO.Compression;

namespace Barnabas.Shared;

/// <summary>
/// Data directories written by earlier versions of Barnabas and by Apache Kafka. Each archive in tests/Corpus contains the directory
/// <c>data</c> and the file <c>picture.txt</c>, which has the time of the shutdown in its first line and the broker's dump after it.
/// Stateless.
/// </summary>
public static class Corpus
{
    /// <summary>Appears in the name of every archive whose data directory has a folder per node.</summary>
    public const string ClusterNameMarker = "-nodes";

    /// <summary>Appears in the name of every archive with two clusters, which have the state of schedules, mirrors and captures.</summary>
    public const string FeatureNameMarker = "-features";

    /// <summary>Appears in the name of every archive with a log directory and the store of its tiered topics.</summary>
    public const string TieredNameMarker = "-tiered";

    /// <summary>Appears in the name of every archive whose dump has the responses of the schema registry.</summary>
    public const string SchemaNameMarker = "-schemas";

    private const string Suffix = ".tar.br",
        Data = "data",
        DumpFile = "picture.txt";

    private static string Folder => Checkout.At("tests/Corpus");

    /// <summary>The sorted names of the single-node archives.</summary>
    public static IEnumerable<string> Names => AllNames.Except(ClusterNames).Except(FeatureNames).Except(TieredNames).Except(SchemaNames);

    /// <summary>The sorted names of the cluster archives.</summary>
    public static IEnumerable<string> ClusterNames => AllNames.Where(name => name.Contains(ClusterNameMarker, StringComparison.Ordinal));

    /// <summary>The sorted names of the archives with two clusters.</summary>
    public static IEnumerable<string> FeatureNames => AllNames.Where(name => name.Contains(FeatureNameMarker, StringComparison.Ordinal));

    /// <summary>The sorted names of the archives with tiered storage.</summary>
    public static IEnumerable<string> TieredNames => AllNames.Where(name => name.Contains(TieredNameMarker, StringComparison.Ordinal));

    /// <summary>The sorted names of the archives with schemas.</summary>
    public static IEnumerable<string> SchemaNames => AllNames.Where(name => name.Contains(SchemaNameMarker, StringComparison.Ordinal));

    private static IEnumerable<string> AllNames =>
        Directory
            .EnumerateFiles(Folder, "*" + Suffix)
            .Select(path => Path.GetFileName(path)[..^Suffix.Length])
            .Order(StringComparer.Ordinal);

    /// <summary>Returns the version of the program that wrote an archive.</summary>
    public static Version GetVersion(string name) => Version.Parse(name.Split('-')[1]);

    /// <summary>Unpacks an archive into an empty folder.</summary>
    public static CorpusEntry Unpack(string name, string folder)
    {
        Directory.CreateDirectory(folder);
        using var file = File.OpenRead(Path.Combine(Folder, name + Suffix));
        using var plain = new BrotliStream(file, CompressionMode.Decompress);
        TarFile.ExtractToDirectory(plain, folder, overwriteFiles: false);
        var lines = File.ReadAllLines(Path.Combine(folder, DumpFile));
        return new CorpusEntry(Path.Combine(folder, Data), long.Parse(lines[0], CultureInfo.InvariantCulture), [.. lines.Skip(1)]);
    }

    /// <summary>Creates an archive from the data directory of a stopped broker and the dump that was taken before the stop.</summary>
    public static void Pack(string name, string dataDirectory, long nowMs, IEnumerable<string> dump)
    {
        Directory.CreateDirectory(Folder);
        using var file = File.Create(Path.Combine(Folder, name + Suffix));
        using var packed = new BrotliStream(file, CompressionLevel.SmallestSize);
        using var tar = new TarWriter(packed, TarEntryFormat.Ustar);
        var paths = Directory.EnumerateFileSystemEntries(dataDirectory, "*", SearchOption.AllDirectories);
        foreach (var path in paths.Order(StringComparer.Ordinal))
        {
            if (Path.GetFileName(path) != ".lock")
            {
                tar.WriteEntry(path, $"{Data}/{Path.GetRelativePath(dataDirectory, path)}");
            }
        }

        var text = string.Join('\n', dump.Prepend(nowMs.ToString(CultureInfo.InvariantCulture))) + "\n";
        tar.WriteEntry(
            new UstarTarEntry(TarEntryType.RegularFile, DumpFile)
            {
                DataStream = new MemoryStream(System.Text.Encoding.UTF8.GetBytes(text)),
            }
        );
    }
}

/// <summary>An unpacked archive.</summary>
/// <param name="DataDirectory">The data directory.</param>
/// <param name="NowMs">When the archive was written, in wall-clock milliseconds.</param>
/// <param name="Dump">The dump of the broker that wrote it.</param>
public sealed record CorpusEntry(string DataDirectory, long NowMs, IReadOnlyList<string> Dump);
