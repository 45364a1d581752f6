using Barnabas.Base.Loops;
using Barnabas.Client.Connections;

namespace Barnabas.Client.Producing;

/// <summary>What is to be sent to one broker, partition by partition in turn. Owned by the client's loop.</summary>
internal sealed class LeaderQueue(Endpoint endpoint, LoopTimer wake)
{
    public Endpoint Endpoint => endpoint;

    /// <summary>Partitions that have something to send now.</summary>
    public Queue<PartitionQueue> Ready { get; } = [];

    /// <summary>Partitions whose open batch somebody awaits: they are looked at again when no request is out.</summary>
    public HashSet<PartitionQueue> Awaited { get; } = [];

    /// <summary>Requests without an answer, oldest first.</summary>
    public List<ProduceCall> Out { get; } = [];

    /// <summary>True while it waits for the end of the turn.</summary>
    public bool IsMarked { get; set; }

    /// <summary>Has it looked at again when its broker may be connected to.</summary>
    public void WakeIn(long ms) => wake.Set(ms);
}
