using Barnabas.Client.Partitioners;
using Barnabas.Connect.Capture.Formats.Canal;
using Barnabas.Connect.Capture.Pipeline;
using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.Routing;

/// <summary>Maps the rows of one version of a table to partitions. Immutable.</summary>
internal abstract class Partitioner
{
    /// <summary>The ordinals of the columns that determine the partition. It is empty if all rows go to one partition.</summary>
    public abstract int[] Columns { get; }

    /// <param name="row">The new row, or the deleted row.</param>
    /// <param name="key">The row's key in Debezium's format.</param>
    /// <param name="topic">The table's topic.</param>
    /// <param name="text">Converts the values that Canal's routing hashes.</param>
    /// <exception cref="ConnectException">The row lacks a value that determines its partition.</exception>
    public abstract int GetPartition(Row row, ReadOnlySpan<byte> key, TopicLayout topic, CanalText text);

    /// <summary>All rows go to one partition.</summary>
    public sealed class Fixed(int partition) : Partitioner
    {
        public int Partition => partition;

        public override int[] Columns => [];

        public override int GetPartition(Row row, ReadOnlySpan<byte> key, TopicLayout topic, CanalText text) => partition;
    }

    /// <summary>The default partitioner of Kafka's Java client.</summary>
    public sealed class ByKey(Table table) : Partitioner
    {
        public override int[] Columns => table.Key;

        public override int GetPartition(Row row, ReadOnlySpan<byte> key, TopicLayout topic, CanalText text) =>
            KeyPartitioner.GetPartition(key, KeyHash.Murmur2, topic.Partitions);
    }

    /// <summary>Canal's hash of columns.</summary>
    public sealed class ByColumns(Table table, int[] columns, int seed, int partitions) : Partitioner
    {
        public override int[] Columns => columns;

        /// <summary>Returns the partition of a row in a message, from the text of each named column.</summary>
        public int GetPartition(Func<string, string> getText) =>
            JavaHash.ToPartition(
                columns.Aggregate(seed, (hash, slot) => hash ^ JavaHash.Compute(getText(table.Columns[slot].Name))),
                partitions
            );

        public override int GetPartition(Row row, ReadOnlySpan<byte> key, TopicLayout topic, CanalText text)
        {
            var hash = seed;
            foreach (var slot in columns)
            {
                if (row.GetKind(slot) is ValueKind.Absent or ValueKind.Unavailable)
                {
                    throw new ConnectException(
                        $"A change of {table.Name} lacks the column {table.Columns[slot].Name}, which canal.mq.partitionHash needs. "
                            + "Hash $pk$ instead, or set REPLICA IDENTITY FULL on the table and run barnabas capture reset --to snapshot."
                    );
                }

                hash ^= JavaHash.Compute(text.Get(table.Columns[slot], row, slot));
            }

            return JavaHash.ToPartition(hash, partitions);
        }
    }
}
