using Barnabas.Shared;

namespace Barnabas.Conformance.Histories.Mixed.Clients;

/// <summary>Frees librdkafka clients that have finished their work. Stateless.</summary>
internal static class RdkafkaHandle
{
    // The wait for the client's thread starts earlier and can cover two clients. It must not time out first.
    private static readonly TimeSpan Limit = Polling.Limit / 3;

    /// <summary>
    /// Disposes a client, or fails the run with an error that names it. After a broker restart, librdkafka can wait forever for its own
    /// threads: https://github.com/confluentinc/librdkafka/issues/4674.
    /// </summary>
    public static void Free(IDisposable client, string name)
    {
        if (!Task.Factory.StartNew(client.Dispose, TaskCreationOptions.LongRunning).Wait(Limit))
        {
            throw new TimeoutException($"librdkafka has not freed {name} within {Limit.TotalSeconds} s");
        }
    }
}
