namespace Barnabas.Shared;

/// <summary>
/// The only way for a test to reach Apache Kafka. Each member skips the test if that version of Kafka is absent. Immutable.
/// </summary>
public static class ApacheKafka
{
    private static readonly string? Version43 = Find("KAFKA_HOME", "4.3", "BARNABAS_KAFKA_CLASSPATH");

    // The name avoids the prefix KAFKA_, because the brokers that tests start would read the variable as a configuration key.
    private static readonly string? Version44 = Find("KAFKA44_HOME", "4.4", "BARNABAS_KAFKA_4_4_CLASSPATH");

    /// <summary>The class path of Kafka 4.3.</summary>
    public static string ClassPath => Needs.Require(Version43, Need.Kafka)!;

    /// <summary>The class path of Kafka 4.4.</summary>
    public static string ClassPath44 => Needs.Require(Version44, Need.Kafka44)!;

    /// <summary>The class path of Kafka 4.3 with Kafka Streams.</summary>
    public static string StreamsClassPath => Needs.Require(Version43, Need.KafkaStreams)!;

    /// <summary>The script that runs the broker or a tool of Kafka 4.3, given its name and arguments.</summary>
    public static string Launcher => GetLauncher("4.3");

    /// <summary>The JVM option that sends the warnings of Kafka's classes to standard error.</summary>
    public static string LogOption => $"-Dlog4j2.configurationFile={Checkout.At("tests/kafka/log4j2-tools.properties")}";

    internal static bool Has43 => Version43 is not null;

    internal static bool Has44 => Version44 is not null;

    internal static bool HasStreams => Version43 is not null && HasJar(Path.GetDirectoryName(Version43)!, "kafka-streams-4.3");

    /// <summary>
    /// Returns the launcher script, or skips the test if <paramref name="version"/> is not installed. The caller must pass the version to
    /// the script in <c>KAFKA_VERSION</c>.
    /// </summary>
    public static string GetLauncher(string version) =>
        Needs.Require(Checkout.At("tests/kafka/run"), version.StartsWith("4.4", StringComparison.Ordinal) ? Need.Kafka44 : Need.Kafka);

    private static bool HasJar(string folder, string prefix) =>
        Directory.Exists(folder) && Directory.EnumerateFiles(folder, $"{prefix}.*.jar").Any();

    // The tests compare exact responses, so an installation of any other Kafka version is ignored.
    private static string? Find(string homeVariable, string version, string exportedAs)
    {
        if (Environment.GetEnvironmentVariable(homeVariable) is not { Length: > 0 } home)
        {
            return null;
        }

        var folder = Path.GetFullPath(Path.Combine(home, "libs"), Checkout.Root);
        if (!HasJar(folder, $"kafka-clients-{version}"))
        {
            return null;
        }

        var classPath = Path.Combine(folder, "*");
        Environment.SetEnvironmentVariable(exportedAs, classPath);
        return classPath;
    }
}
