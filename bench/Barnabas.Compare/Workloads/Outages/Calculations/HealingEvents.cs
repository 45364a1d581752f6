using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages;
using Barnabas.Protocol.Records;

namespace Barnabas.Compare.Workloads.Outages.Calculations;

/// <summary>Finds what a cluster has done about faults, including changes that are too short for a poll to see. Stateless.</summary>
internal static class HealingEvents
{
    /// <summary>What a broker logs when its directory is demoted, and when it reports a follower as lost.</summary>
    public static readonly string[] DemotionPhrases =
    [
        "other brokers take over the partitions in",
        "has stopped fetching from this broker",
    ];

    private const int LeaderUnchanged = -2;

    public static int CountDemotions(IEnumerable<string> log) =>
        log.Count(line => Array.Exists(DemotionPhrases, phrase => line.Contains(phrase, StringComparison.Ordinal)));

    /// <summary>Counts the changes from an offset on, in a metadata log that starts at offset 0.</summary>
    public static (int LeaderChanges, int IsrShrinks, int Elections) CountChanges(ReadOnlySpan<byte> log, long offset)
    {
        var (leaderChanges, isrShrinks, elections, epoch) = (0, 0, 0, 0);
        var isrs = new Dictionary<(Uuid, int), List<int>>();
        for (; RecordBatchHeader.TryRead(log, out var header) && header.SizeBytes <= log.Length; log = log[(int)header.SizeBytes..])
        {
            var counts = header.BaseOffset >= offset;
            elections += counts && header.PartitionLeaderEpoch != epoch ? 1 : 0;
            epoch = header.PartitionLeaderEpoch;
            for (
                var records = new RecordReader(log[..(int)header.SizeBytes], header);
                !header.IsControl && records.TryRead(out var record);

            )
            {
                var value = new ByteReader(record.Value.Span);
                var (_, type, version) = (value.ReadUVarInt(), (short)value.ReadUVarInt(), (short)value.ReadUVarInt());
                if (type == PartitionRecord.RecordType)
                {
                    var created = PartitionRecord.Read(ref value, version);
                    isrs[(created.TopicId, created.PartitionId)] = created.Isr;
                }
                else if (type == PartitionChangeRecord.RecordType)
                {
                    var change = PartitionChangeRecord.Read(ref value, version);
                    var before = isrs[(change.TopicId, change.PartitionId)];
                    var after = isrs[(change.TopicId, change.PartitionId)] = change.Isr ?? before;
                    leaderChanges += counts && change.Leader != LeaderUnchanged ? 1 : 0;
                    isrShrinks += counts && before.Except(after).Any() ? 1 : 0;
                }
            }
        }

        return (leaderChanges, isrShrinks, elections);
    }
}
