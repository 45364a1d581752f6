namespace Barnabas.Protocol;

/// <summary>The broker keys in which <c>barnabas cluster decommission</c> keeps its state. They have no effect. Stateless.</summary>
public static class DecommissionKeys
{
    /// <summary>Followed by a node ID: a cluster-wide mark. The ID is part of the key, because Kafka hides unknown values.</summary>
    public const string RemovedPrefix = "barnabas.decommissioned.node.";

    /// <summary>The value of a broker's <c>cordoned.log.dirs</c> before a drain replaced it.</summary>
    public const string PreviousCordon = "barnabas.drain.previous.cordoned.log.dirs";
}
