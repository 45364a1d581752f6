using Barnabas.Base.Loops;
using Barnabas.Client.Connections;

namespace Barnabas.Client.Producing;

/// <summary>The partitions that have batches for one broker, in round-robin order. Owned by the client's loop.</summary>
internal sealed class LeaderQueue(Endpoint endpoint, LoopTimer wake)
{
    public Endpoint Endpoint => endpoint;

    /// <summary>The partitions with a batch that is ready to send.</summary>
    public Queue<PartitionQueue> Ready { get; } = [];

    /// <summary>The partitions whose open batch is awaited. They are checked again when no request is in flight.</summary>
    public HashSet<PartitionQueue> Awaited { get; } = [];

    /// <summary>The requests in flight, oldest first.</summary>
    public List<ProduceCall> InFlight { get; } = [];

    /// <summary>Whether the queue is scheduled for sending at the end of the turn.</summary>
    public bool IsScheduled { get; set; }

    /// <summary>Schedules another attempt to send, after a backoff or throttle time.</summary>
    public void WakeIn(long ms) => wake.Set(ms);
}
