using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Config.Output;
using Barnabas.Connect.Capture.Formats.Canal;
using Barnabas.Connect.Capture.Formats.Debezium;
using Barnabas.Connect.Capture.Formats.Encodings;
using Barnabas.Connect.Capture.Pipeline;
using Barnabas.Connect.Capture.Routing;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Protocol.Records;

namespace Barnabas.Connect.Capture.Formats;

/// <summary>Decides which records a truncation or a DDL statement becomes. Owned by one encoder.</summary>
internal sealed class StatementEncoder(CaptureSettings settings, Router router, RecordWriters writers)
{
    private readonly DdlFormat _ddl = new(settings, writers.Key.Data, writers.Value.Data);

    public void Encode(Change change, TopicLayout topic, IRecordWriter output)
    {
        if (settings.Format == CaptureFormat.Canal)
        {
            EncodeForCanal(change, topic, output);
        }
        else if (change.Kind == ChangeKind.Ddl)
        {
            _ddl.Write(change, output);
        }
        else
        {
            EncodeTruncation(change, topic, output);
        }
    }

    private void EncodeTruncation(Change change, TopicLayout topic, IRecordWriter output)
    {
        // A compacted topic rejects a record without a key.
        var key = OptionalBytes.Null;
        if (topic.IsCompacted)
        {
            if (settings.Output.KeyEncoding == RecordEncoding.Avro)
            {
                output.WarnOfOmittedTruncation(
                    change.Table.Name,
                    $"the topic {topic.Name} is compacted, and each Avro key identifies a row"
                );
                return;
            }

            var schema = new RecordSchema(ConnectSchema.CreateStruct(settings.GetSchemaName(change.Table.Name, "Key")), isKey: true);
            writers.Key.Data.Begin(schema, output);
            writers.Key.Data.BeginStruct(schema.Root);
            writers.Key.Data.EndStruct();
            key = writers.Key.Data.End();
        }

        var format = new DebeziumFormat(settings, change.Table, Field.GetImage(settings.Output.Aliases.Apply(change.Table)), writers.Value);
        foreach (var partition in router.GetPartitions(change.Table.Name, topic))
        {
            format.WriteRow(change, ChangeKind.Truncate, new RecordTarget(output, partition, key));
        }
    }

    private void EncodeForCanal(Change change, TopicLayout topic, IRecordWriter output)
    {
        // Canal's consumers execute the statement for the whole table. It would erase the later rows of any other partition.
        if ((change.PrecedesSnapshot || change.IsImpliedByDdl ? FindOnlyPartition(change, topic) : router.DdlPartition) is { } partition)
        {
            var format = new CanalFormat(change.Table, [], writers.CanalText, writers.CanalMessage);
            format.WriteStatement(change, new RecordTarget(output, partition, OptionalBytes.Null));
        }
        else
        {
            output.WarnOfOmittedTruncation(
                change.Table.Name,
                $"Canal's consumers could apply it after the later rows of other partitions of {topic.Name}"
            );
        }
    }

    /// <summary>Returns the partition that has all rows of a table, or null if there are several.</summary>
    private int? FindOnlyPartition(Change change, TopicLayout topic)
    {
        if (change.PrecedesSnapshot && router.CreatePartitioner(change.Table) is Partitioner.Fixed single)
        {
            return single.Partition;
        }

        return router.GetPartitions(change.Table.Name, topic).ToList() is [var partition] ? partition : null;
    }
}
