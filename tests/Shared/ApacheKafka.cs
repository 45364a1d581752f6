namespace Barnabas.Shared;

/// <summary>
/// The only way for a test to reach Apache Kafka. Each member skips the test if that version of Kafka is absent. Immutable.
/// </summary>
public static class ApacheKafka
{
    private static readonly string? Version43 = Find("KAFKA_HOME", "4.3", "BARNABAS_KAFKA_CLASSPATH", "libs");
    private static readonly string? Version44 = Find("KAFKA_4_4_HOME", "4.4", "BARNABAS_KAFKA_4_4_CLASSPATH", "libs-4.4.0", "libs");
    private static readonly string? Streams = FindStreams();

    /// <summary>The class path of Kafka 4.3.</summary>
    public static string ClassPath => Needs.Require(Version43, Need.Kafka)!;

    /// <summary>The class path of Kafka 4.4.</summary>
    public static string ClassPath44 => Needs.Require(Version44, Need.Kafka44)!;

    /// <summary>The class path of Kafka 4.3 with Kafka Streams.</summary>
    public static string StreamsClassPath => Needs.Require(Streams, Need.KafkaStreams)!;

    /// <summary>The script that runs the broker or a tool of Kafka 4.3, given its name and arguments.</summary>
    public static string Launcher => GetLauncher("4.3");

    /// <summary>The JVM option that sends the warnings of Kafka's classes to standard error.</summary>
    public static string LogOption => $"-Dlog4j2.configurationFile={Checkout.At("tests/kafka/log4j2-tools.properties")}";

    internal static bool Has43 => Version43 is not null;

    internal static bool Has44 => Version44 is not null;

    internal static bool HasStreams => Streams is not null;

    /// <summary>
    /// Returns the launcher script, or skips the test if <paramref name="version"/> is not installed. The caller must pass the version to
    /// the script in <c>KAFKA_VERSION</c>.
    /// </summary>
    public static string GetLauncher(string version) =>
        Needs.Require(Checkout.At("tests/kafka/run"), version.StartsWith("4.4", StringComparison.Ordinal) ? Need.Kafka44 : Need.Kafka);

    // A download of Kafka includes Kafka Streams. The shared folder has it in a separate directory.
    private static string? FindStreams() => Version43 is null ? null
        : new[] { Path.GetDirectoryName(Version43)!, Path.Combine(SharedTools.Folder, "peers", "streams") }
            .Where(folder => Directory.Exists(folder) && Directory.EnumerateFiles(folder, "kafka-streams-4.3.*.jar").Any())
            .Select(folder => $"{Version43}{Path.PathSeparator}{Path.Combine(folder, "*")}").FirstOrDefault();

    // The tests compare exact responses, so an installation of any other Kafka version is ignored.
    private static string? Find(string homeVariable, string version, string exportedAs, params string[] sharedFolders)
    {
        string[] folders = Environment.GetEnvironmentVariable(homeVariable) is { Length: > 0 } home
            ? [Path.GetFullPath(Path.Combine(home, "libs"), Checkout.Root)]
            : Array.ConvertAll(sharedFolders, name => Path.Combine(SharedTools.Folder, "peers", "kafka", name));
        if (!Directory.Exists(folders[0]) || !Directory.EnumerateFiles(folders[0], $"kafka-clients-{version}.*.jar").Any())
        {
            return null;
        }

        var classPath = string.Join(Path.PathSeparator, folders.Select(folder => Path.Combine(folder, "*")));
        Environment.SetEnvironmentVariable(exportedAs, classPath);
        return classPath;
    }
}
