namespace Barnabas.Cluster.Controller.Brokers;

/// <summary>The special values of PreviousBrokerEpoch in a BrokerRegistration request. Stateless.</summary>
public static class PreviousEpochs
{
    /// <summary>The broker may have lost records of any replica.</summary>
    public const long Unclean = -1;

    /// <summary>
    /// Returns the value for a broker that shut down cleanly in <paramref name="epoch"/>, which is at least 0, and may have lost only its
    /// offline replicas. The value matches no epoch, so Kafka and earlier releases treat it as <see cref="Unclean"/>.
    /// </summary>
    public static long WithoutOfflineReplicas(long epoch) => -2 - epoch;
}
