using Confluent.Kafka;

namespace Barnabas.Conformance.Histories.Mixed.Clients;

/// <summary>Runs instances of a client one after another on a dedicated thread. Owned by one round.</summary>
internal sealed class ClientThread : IDisposable
{
    private readonly CancellationTokenSource _stopping = new();
    private readonly Thread _thread;
    private readonly RunMonitor _monitor;

    /// <summary>Starts the thread. An error of librdkafka ends only the instance, and any other exception fails the run.</summary>
    public ClientThread(string name, RunMonitor monitor, Action<ClientThread> runInstance)
    {
        _monitor = monitor;
        _thread = new Thread(() =>
        {
            while (Pause(100))
            {
                try
                {
                    runInstance(this);
                }
                catch (KafkaException error)
                {
                    monitor.Note($"{name} restarts after {error.Error.Code}: {error.Message}");
                }
                catch (Exception error)
                {
                    monitor.Fail(error);
                    return;
                }
            }
        })
        {
            Name = name,
            IsBackground = true,
        };
        _thread.Start();
    }

    /// <summary>Throttles the client. Returns false if the client must stop.</summary>
    public bool Pause(int durationMs) => !_stopping.Token.WaitHandle.WaitOne(durationMs);

    /// <summary>Stops the clients, and waits until their instances have ended.</summary>
    public static void Stop(params IReadOnlyList<ClientThread> clients)
    {
        foreach (var client in clients)
        {
            client.Dispose();
        }

        foreach (var client in clients)
        {
            client._monitor.Until(() => !client._thread.IsAlive, $"the end of {client._thread.Name}");
        }
    }

    /// <summary>Requests the stop without waiting, because after a failure the client may be blocked.</summary>
    public void Dispose() => _stopping.Cancel();
}
