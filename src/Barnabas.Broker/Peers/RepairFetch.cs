using Barnabas.Base;
using Barnabas.Messages;

namespace Barnabas.Broker.Peers;

/// <summary>
/// Creates the fetch with which a broker reads the committed batches of any replica. Kafka and earlier releases serve it like a consumer's.
/// Barnabas also accepts CLUSTER_ACTION instead of READ, and verifies the batches, so that it finds its own damage. Stateless.
/// </summary>
internal static class RepairFetch
{
    /// <summary>The replica ID that the protocol reserves for a debugging consumer.</summary>
    public const int ReplicaId = -2;

    public static FetchRequest Create(Uuid topicId, int partition, long offset, int maxBytes) =>
        new()
        {
            ReplicaState = { ReplicaId = ReplicaId },
            MaxBytes = maxBytes,
            SessionEpoch = -1,
            Topics =
            [
                new()
                {
                    TopicId = topicId,
                    Partitions =
                    [
                        new()
                        {
                            Partition = partition,
                            FetchOffset = offset,
                            PartitionMaxBytes = maxBytes,
                        },
                    ],
                },
            ],
        };
}
