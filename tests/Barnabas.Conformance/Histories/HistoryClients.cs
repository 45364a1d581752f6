using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Histories;

/// <summary>Compiles and starts the Java clients that record histories (clients/java/history). Owned by one test class.</summary>
public sealed class HistoryClients : IDisposable
{
    private readonly TemporaryFolder _classes = new();

    /// <summary>Compiles the clients through the compiler module, because a Java runtime may not include the javac executable.</summary>
    public HistoryClients()
    {
        if (Needs.GetSkipReason([Need.Kafka]) is null)
        {
            var library = Directory.GetFiles(Path.GetDirectoryName(ApacheKafka.ClassPath)!, "kafka-clients-*.jar").Single();
            Command.Run("java", ["-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-m", "jdk.compiler/com.sun.tools.javac.Main", "-proc:none",
                "-cp", library, "-d", _classes.Path,
                .. Directory.GetFiles(Checkout.At("tests/Barnabas.Conformance/clients/java/history"), "*.java")]).Succeeded();
        }
    }

    /// <summary>Starts the clients. They print "ready" and run until they are told to stop.</summary>
    /// <param name="bootstrap">The bootstrap servers.</param>
    /// <param name="acks">The acks setting that prevents data loss for the non-idempotent producer.</param>
    /// <param name="file">The path of the history file.</param>
    /// <param name="seed">The seed that determines the clients' operations.</param>
    internal ChildProcess Start(string bootstrap, string acks, string file, ulong seed) => ChildProcess.Start("java",
    [
        // The clients can log the same error a thousand times per second indefinitely.
        "-Dorg.apache.logging.log4j.level=FATAL", "-Xmx384m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp",
        string.Join(Path.PathSeparator, _classes.Path, ApacheKafka.ClassPath),
        "HistoryClients", bootstrap, file, $"{seed}", acks,
    ]);

    public void Dispose() => _classes.Dispose();
}
