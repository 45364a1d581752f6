namespace Barnabas.Conformance.Histories.Mixed.Clients;

/// <summary>Frees librdkafka clients that have finished their work. Stateless.</summary>
internal static class RdkafkaHandle
{
    /// <summary>
    /// Disposes a client, or abandons it with a note in the timeline. After a broker has restarted, librdkafka can wait forever for its own
    /// threads: https://github.com/confluentinc/librdkafka/issues/4674.
    /// </summary>
    public static void Free(IDisposable client, string name, RunMonitor monitor)
    {
        if (!Task.Factory.StartNew(client.Dispose, TaskCreationOptions.LongRunning).Wait(2 * RdkafkaSettings.CallTimeout))
        {
            monitor.Note($"{name} is abandoned, because librdkafka has not freed it");
        }
    }
}
