using Barnabas.Messages;

namespace Barnabas.Shared;

/// <summary>
/// Waits until the replicas of a single node have applied its metadata. The response to a configuration change means only that
/// the controller has committed it. Stateless.
/// </summary>
public static class ReplicaBarrier
{
    /// <summary>Sends a CreateTopics request without topics, whose response waits for all earlier changes.</summary>
    public static void Wait(int port)
    {
        using var client = new WireClient(port);
        client.Call<CreateTopicsResponse>(new CreateTopicsRequest { TimeoutMs = int.MaxValue }, 7);
    }
}
