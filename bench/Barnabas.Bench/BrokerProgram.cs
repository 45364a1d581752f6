namespace Barnabas.Bench;

/// <summary>The commands that run a broker. Each takes the properties file as its last argument. Immutable.</summary>
/// <param name="Server">Runs the broker in the foreground.</param>
/// <param name="Format">Formats a new log directory, or null if the broker needs no such step.</param>
internal sealed record BrokerProgram(string[] Server, string[]? Format = null)
{
    private const string ClusterId = "YmFybmFiYXMtYmVuY2htYQ";

    /// <summary>The folder that contains Barnabas.slnx.</summary>
    public static string RepositoryRoot { get; } = FindRepositoryRoot();

    /// <summary>The executable that <c>./barnabas</c> builds.</summary>
    public static string BuiltProgram => Path.Combine(RepositoryRoot, "artifacts/barnabas/barnabas");

    /// <summary>The unpacked Apache Kafka download that KAFKA_HOME names, or null if the variable is not set.</summary>
    public static string? KafkaHome =>
        Environment.GetEnvironmentVariable("KAFKA_HOME") is { Length: > 0 } home ? Path.GetFullPath(home) : null;

    /// <summary>Returns the commands of a Barnabas executable, by default <see cref="BuiltProgram"/>.</summary>
    public static BrokerProgram Barnabas(string? program = null) => new([program ?? BuiltProgram, "start"]);

    /// <summary>Returns the commands of Apache Kafka, with the JVM options of its kafka-server-start.sh. It logs only warnings.</summary>
    /// <exception cref="InvalidOperationException">KAFKA_HOME names no Kafka.</exception>
    public static BrokerProgram Kafka(int heapMiB = 1024)
    {
        _ = GetKafkaVersion();
        string[] java =
        [
            Environment.GetEnvironmentVariable("JAVA_HOME") is { Length: > 0 } home ? Path.Combine(home, "bin/java") : "java",
            $"-Dlog4j2.configurationFile={Path.Combine(RepositoryRoot, "tests/kafka/log4j2-tools.properties")}",
            "-cp",
            Path.Combine(KafkaHome!, "libs/*"),
        ];
        return new BrokerProgram(
            [
                .. java,
                $"-Xms{heapMiB}m",
                $"-Xmx{heapMiB}m",
                "-XX:+UseG1GC",
                "-XX:MaxGCPauseMillis=20",
                "-XX:InitiatingHeapOccupancyPercent=35",
                "-XX:+ExplicitGCInvokesConcurrent",
                "-XX:MaxInlineLevel=15",
                "-XX:+PerfDisableSharedMem",
                "-Dorg.xerial.snappy.tempdir=.",
                "-Djava.io.tmpdir=.",
                "kafka.Kafka",
            ],
            [.. java, "-XX:TieredStopAtLevel=1", "kafka.tools.StorageTool", "format", "--standalone", "-t", ClusterId, "-c"]
        );
    }

    /// <summary>Returns the version of the Kafka in KAFKA_HOME.</summary>
    /// <exception cref="InvalidOperationException">KAFKA_HOME names no Kafka.</exception>
    public static string GetKafkaVersion()
    {
        const string Jar = "kafka-clients-";
        const string Advice = "Set it to an unpacked binary download of Apache Kafka 4 (https://kafka.apache.org/downloads)";
        var libs = Path.Combine(KafkaHome ?? throw new InvalidOperationException($"KAFKA_HOME is not set. {Advice}"), "libs");
        return Directory.Exists(libs) && Directory.GetFiles(libs, $"{Jar}*.jar") is [var jar, ..]
            ? Path.GetFileNameWithoutExtension(jar)[Jar.Length..]
            : throw new InvalidOperationException($"KAFKA_HOME is {KafkaHome}, which has no libs/{Jar}*.jar. {Advice}");
    }

    private static string FindRepositoryRoot()
    {
        var folder = AppContext.BaseDirectory;
        while (!File.Exists(Path.Combine(folder, "Barnabas.slnx")))
        {
            folder = Path.GetDirectoryName(folder)
                ?? throw new InvalidOperationException("the benchmark must run inside the Barnabas repository");
        }

        return folder;
    }
}
