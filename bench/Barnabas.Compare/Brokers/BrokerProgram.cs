namespace Barnabas.Compare.Brokers;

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

    /// <summary>Returns the commands of a Barnabas executable.</summary>
    public static BrokerProgram Barnabas(string program) => new([program, "start"]);

    /// <summary>Returns the commands of Apache Kafka, with the JVM options of its kafka-server-start.sh. It logs only warnings.</summary>
    /// <exception cref="InvalidOperationException">KAFKA_HOME names no Kafka.</exception>
    public static BrokerProgram Kafka(int heapMiB)
    {
        var java = GetJava();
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
                // The warm-up reads the CPU time of the compiler threads, so they must not end.
                "-XX:-UseDynamicNumberOfCompilerThreads",
                "-Xlog:gc:file=gc-%p.log::filecount=0",
                "kafka.Kafka",
            ],
            [.. java, "-XX:TieredStopAtLevel=1", "kafka.tools.StorageTool", "format", "-t", ClusterId, "-c"]
        );
    }

    /// <summary>Returns the command of a JVM. It ends with the class path: the working directory and Kafka's libraries.</summary>
    /// <exception cref="InvalidOperationException">KAFKA_HOME names no Kafka.</exception>
    public static string[] GetJava()
    {
        _ = GetKafkaVersion();
        return
        [
            Environment.GetEnvironmentVariable("JAVA_HOME") is { Length: > 0 } home ? Path.Combine(home, "bin/java") : "java",
            $"-Dlog4j2.configurationFile={Path.Combine(RepositoryRoot, "tests/kafka/log4j2-tools.properties")}",
            "-XX:+PerfDisableSharedMem",
            "-Dorg.xerial.snappy.tempdir=.",
            "-Djava.io.tmpdir=.",
            "-cp",
            $".:{Path.Combine(KafkaHome!, "libs/*")}",
        ];
    }

    /// <summary>Returns the total garbage collection pauses that Kafka brokers have logged in a working directory, in seconds.</summary>
    public static double ReadGcPauseSeconds(string folder) =>
        Directory
            .GetFiles(folder, "gc-*.log")
            .SelectMany(File.ReadLines)
            .Where(line => line.Contains(" Pause ", StringComparison.Ordinal) && line.EndsWith("ms", StringComparison.Ordinal))
            .Sum(line => double.Parse(line[line.LastIndexOf(' ')..^2].Replace(',', '.'), provider: null) / 1000);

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

    /// <exception cref="NotSupportedException">KAFKA_HOME does not have the library.</exception>
    public static void RequireJar(string name)
    {
        if (KafkaHome is null || !Directory.Exists($"{KafkaHome}/libs") || Directory.GetFiles($"{KafkaHome}/libs", $"{name}-*.jar") is [])
        {
            throw new NotSupportedException($"set KAFKA_HOME to a download of Apache Kafka with libs/{name}-*.jar, or pass --no-kafka.");
        }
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
