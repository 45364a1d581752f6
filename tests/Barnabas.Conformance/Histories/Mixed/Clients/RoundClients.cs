using Barnabas.Base.Seams;

namespace Barnabas.Conformance.Histories.Mixed.Clients;

/// <summary>The client threads that write and read the history of a round. Owned by the test's thread.</summary>
internal sealed class RoundClients(OperationLog log, string bootstrap, RoundTopics topics) : IDisposable
{
    private static readonly string[] Writers = ["writer-1", "writer-2"],
        Copiers = ["copier-1", "copier-2"];

    private readonly List<ClientThread> _clients = [];

    /// <summary>Starts the transactional and idempotent writers, the copiers, a reader and the writer of delayed records.</summary>
    public void Start(Randomness random, DelayedWorkload delayed)
    {
        Array.ForEach(Writers, name => Add(name, new Writer(log, bootstrap, topics, random.Split(), name).WriteTransactions));
        Array.ForEach(Copiers, name => Add(name, new Copier(log, bootstrap, topics, random.Split(), name).Copy));
        Add("idempotent", new Writer(log, bootstrap, topics, random.Split(), "idempotent").WriteIdempotently);
        Add("rereader", new Rereader(log, bootstrap, topics, random.Split()).Read);
        Add("scheduler", delayed.Write);
    }

    /// <summary>Starts another client.</summary>
    public void Add(string name, Action<ClientThread> runInstance) => _clients.Add(new ClientThread(name, log.Monitor, runInstance));

    /// <summary>Stops the clients, and fences their transactional IDs, so that no transaction stays open.</summary>
    public void Stop()
    {
        log.Monitor.Note("stopping the clients");
        ClientThread.Stop(_clients);
        string[] names = [.. Writers, .. Copiers];
        var fenced = 0;
        foreach (var name in names)
        {
            Add(name, thread =>
            {
                using var producer = new RecordingProducer(log, bootstrap, name, isTransactional: true);
                producer.Init();
                Interlocked.Increment(ref fenced);
                thread.Pause(Timeout.Infinite);
            });
        }

        log.Monitor.Until(() => Volatile.Read(ref fenced) == names.Length, "the end of all transactions");
        ClientThread.Stop(_clients);
    }

    /// <summary>Requests the stop of all clients without waiting.</summary>
    public void Dispose() => _clients.ForEach(client => client.Dispose());
}
