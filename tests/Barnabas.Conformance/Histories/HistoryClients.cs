using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Histories;

/// <summary>Compiles and starts the Java clients that record histories (clients/java/history). Owned by one test class.</summary>
public sealed class HistoryClients : IDisposable
{
    private readonly Lazy<JavaProgram> _program = new(() => new JavaProgram("history", ApacheKafka.ClassPath));

    /// <summary>Starts the clients. They print "ready" and run until they are told to stop.</summary>
    /// <param name="bootstrap">The bootstrap servers.</param>
    /// <param name="acks">The acks setting that prevents data loss for the non-idempotent producer.</param>
    /// <param name="file">The path of the history file.</param>
    /// <param name="seed">The seed that determines the clients' operations.</param>
    internal ChildProcess Start(string bootstrap, string acks, string file, ulong seed) =>
        _program.Value.Start(
            // The clients can log the same error a thousand times per second indefinitely.
            "-Dorg.apache.logging.log4j.level=FATAL",
            "HistoryClients",
            bootstrap,
            file,
            $"{seed}",
            acks
        );

    public void Dispose()
    {
        if (_program.IsValueCreated)
        {
            _program.Value.Dispose();
        }
    }
}
