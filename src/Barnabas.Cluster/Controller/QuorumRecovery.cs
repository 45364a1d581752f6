using Barnabas.Base.Bytes;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Messages;
using Barnabas.Protocol.Records;

namespace Barnabas.Cluster.Controller;

/// <summary>
/// Makes one controller the only voter after a majority of the quorum is permanently lost. The lost voters may have committed records that
/// this controller lacks, so epochs and producer IDs are advanced far enough never to be reused. Stateless; blocks, and requires exclusive
/// access to the metadata directory.
/// </summary>
public static class QuorumRecovery
{
    /// <inheritdoc cref="PartitionImage.RecoveryEpochStep"/>
    public const int EpochStep = PartitionImage.RecoveryEpochStep;

    /// <summary>The increment for the next producer ID.</summary>
    public const long ProducerIdStep = (long)EpochStep * ProducerIdBlocks.BlockLength;
    private const int BatchRecords = 1_000;

    /// <summary>Returns a record that sets the next producer ID without giving a block to any broker.</summary>
    public static MetadataRecord CreateProducerIds(long nextProducerId) =>
        new(
            ProducerIdsRecord.RecordType,
            0,
            new ProducerIdsRecord
            {
                BrokerId = -1,
                BrokerEpoch = -1,
                NextProducerId = nextProducerId,
            }
        );

    /// <summary>Appends the recovery records to the metadata log. Everything in that log then counts as committed.</summary>
    /// <exception cref="IOException">The disk failed. The quorum is unchanged, and recovery can be retried.</exception>
    /// <exception cref="CorruptLogException">The node has not finished the repair of its metadata log.</exception>
    public static void Run(MetadataNodeDependencies dependencies, long nowMs)
    {
        var node = MetadataNode.Load(dependencies, new MetadataPublisher(), nowMs);
        var log = node.Replica.Log;
        if (node.Raft.IsCatchingUp)
        {
            log.Abandon();
            throw new CorruptLogException(
                "this node has not yet fetched its damaged metadata again, so it may lack topics. Use another controller, or delete "
                    + $"{node.Damage.CatchingUpPath} to accept that"
            );
        }

        var epoch = node.Raft.State.Epoch + 1;
        node.StateFile.Store(new QuorumState(epoch, -1, null), null);
        using var bytes = new ByteWriter();
        foreach (var records in CreateAdvanceRecords(node.Replica.Images.Latest).Chunk(BatchRecords))
        {
            bytes.Reset();
            MetadataBatches.Write(bytes, log.EndOffset, epoch, records, nowMs);
            log.Append(bytes.Written, nowMs);
        }

        // Write the voter set last, because it takes effect as soon as it is in the log.
        bytes.Reset();
        MetadataBatches.WriteControl(bytes, log.EndOffset, epoch, batch =>
        {
            ControlRecords.Append(batch, nowMs, ControlRecordType.KRaftVersion, new KRaftVersionRecord { KRaftVersion = 1 }, 0);
            ControlRecords.Append(batch, nowMs, ControlRecordType.KRaftVoters, new VoterSet([dependencies.Raft.Self]).ToRecord(), 0);
        });
        log.Append(bytes.Written, nowMs);
        var flush = log.BeginFlush();
        flush.Run();
        log.CompleteFlush(flush);
        log.Close();
    }

    private static IEnumerable<MetadataRecord> CreateAdvanceRecords(MetadataImage image)
    {
        var version = image.Features.MetadataVersion;
        foreach (var topic in image.Topics.All)
        {
            for (var i = 0; i < topic.Partitions.Length; i++)
            {
                var partition = topic.Partitions[i];
                yield return (
                    partition with
                    {
                        LeaderEpoch = partition.LeaderEpoch + EpochStep,
                        PartitionEpoch = partition.PartitionEpoch + EpochStep,
                    }
                ).ToRecord(topic.Id, i, version);
            }
        }

        yield return CreateProducerIds(image.NextProducerId + ProducerIdStep);
    }
}
