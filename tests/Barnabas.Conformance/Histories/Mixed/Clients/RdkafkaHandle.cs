using Barnabas.Shared;

namespace Barnabas.Conformance.Histories.Mixed.Clients;

/// <summary>Frees librdkafka clients that have finished their work. Stateless.</summary>
internal static class RdkafkaHandle
{
    /// <summary>
    /// Disposes a client, or fails the run with an error that names it. After a broker restart, librdkafka can wait forever for its own
    /// threads: https://github.com/confluentinc/librdkafka/issues/4674.
    /// </summary>
    public static void Free(IDisposable client, string name)
    {
        if (!Task.Factory.StartNew(client.Dispose, TaskCreationOptions.LongRunning).Wait(Polling.Limit))
        {
            throw new TimeoutException($"librdkafka has not freed {name}");
        }
    }
}
