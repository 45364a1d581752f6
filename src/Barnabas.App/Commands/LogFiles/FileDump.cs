using System.Buffers;
using System.IO.Enumeration;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Output;
using Barnabas.App.Records;
using Barnabas.Base;
using Barnabas.Broker.LogManagement;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Client.Reading;
using Barnabas.Log;
using Barnabas.Log.Inspection;
using Barnabas.Log.Recovery;
using Barnabas.Operations.RecordSearch;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Schedules;

namespace Barnabas.App.Commands.LogFiles;

/// <summary>
/// Prints the contents of a broker's files: every batch with its records, or only the records as JSON lines. Used by one caller.
/// </summary>
internal sealed class FileDump(bool isJson, CancellationToken cancellationToken) : IDisposable
{
    private const string LogSuffix = ".log",
        SegmentPattern = "????????????????????" + LogSuffix,
        SnapshotSuffix = ".checkpoint",
        MetadataTopic = "__cluster_metadata";

    /// <summary>The suffixes of files with record batches.</summary>
    private static readonly string[] BatchFileSuffixes = [LogSuffix, SnapshotSuffix, UnflushedTail.Suffix];

    /// <summary>The suffixes of text files.</summary>
    private static readonly string[] TextFileSuffixes =
    [
        "-checkpoint",
        "partition.metadata",
        "meta.properties",
        "quorum-state",
        ".kafka_cleanshutdown",
    ];

    /// <summary>The suffixes of files that log compaction or deletion has not finished with.</summary>
    private static readonly string[] TransientSuffixes = [".deleted", ".cleaned", ".swap"];

    private static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
    private readonly RecordOutput _output = new();
    private readonly ArrayBufferWriter<byte> _line = new();
    private OfflineSegments? _segments;
    private (string Scope, TransactionOutcomes Outcomes)? _transactions;

    /// <summary>The number of files with unreadable content.</summary>
    public int CorruptFileCount { get; private set; }

    private OfflineSegments Segments =>
        _segments ??= new OfflineSegments(warning =>
        {
            CorruptFileCount++;
            ErrorOutput.Report(warning);
        });

    /// <summary>Prints a file, a partition directory, or all partitions of a data directory.</summary>
    /// <exception cref="IOException">The path has no log files, or reading failed.</exception>
    public void Print(string path)
    {
        if (File.Exists(path))
        {
            PrintFile(path);
            _output.Flush();
            return;
        }

        if (!Directory.Exists(path))
        {
            throw new IOException($"{path} does not exist; specify a file, a partition directory or a data directory");
        }

        var files = Directory.EnumerateFiles(path, SegmentPattern).Order(StringComparer.Ordinal).ToList();
        if (files.Count == 0)
        {
            files =
            [
                .. Directory
                    .EnumerateDirectories(path)
                    .Order(StringComparer.Ordinal)
                    .SelectMany(directory => Directory.EnumerateFiles(directory, SegmentPattern).Order(StringComparer.Ordinal)),
            ];
        }

        if (files.Count == 0)
        {
            throw new IOException($"there are no logs in {path}; a data directory has a subdirectory for each partition, such as orders-0");
        }

        files.ForEach(PrintFile);
        _output.Flush();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _segments?.Dispose();
        _output.Dispose();
    }

    private void PrintFile(string path)
    {
        var name = Path.GetFileName(path);
        name = TransientSuffixes.Where(name.EndsWith).Select(state => name[..^state.Length]).FirstOrDefault(name);
        if (!isJson)
        {
            Write($"{path}\n");
        }

        if (BatchFileSuffixes.Any(name.EndsWith))
        {
            PrintBatches(path, name.EndsWith(SnapshotSuffix, StringComparison.Ordinal));
        }
        else if (TextFileSuffixes.Any(name.EndsWith))
        {
            Write(File.ReadAllText(path).TrimEnd('\n') + "\n");
        }
        else if (!TryPrintIndex(path))
        {
            throw new IOException($"{path} is not a log file; specify a segment, an index, a snapshot or a checkpoint");
        }
    }

    private bool TryPrintIndex(string path)
    {
        try
        {
            if (AuxiliaryFile.Read(new FileDisk(), path) is not { } auxiliary)
            {
                return false;
            }

            var table = new Table(auxiliary.Columns);
            foreach (var row in auxiliary.Rows)
            {
                table.Add(row);
            }

            _output.Flush();
            AdminCommand.Print(table, isJson ? "jsonl" : null);
        }
        catch (MalformedException exception)
        {
            Console.Error.WriteLine($"barnabas: {exception.Message}");
            CorruptFileCount++;
        }

        return true;
    }

    private void PrintBatches(string path, bool isSnapshot)
    {
        var directory = Path.GetFileName(Path.GetDirectoryName(Path.GetFullPath(path)))!;

        // A topic name may contain dots. The directory of a deleted or moving replica has a suffix after its last dot.
        var topicPartition =
            TopicPartition.TryParse(directory, out var partition)
            || TopicPartition.TryParse(Path.GetFileNameWithoutExtension(directory), out partition)
                ? partition
                : new TopicPartition(null!, -1);
        topicPartition = isSnapshot ? new TopicPartition(MetadataTopic, 0) : topicPartition;
        using var file = new BatchFile(Segments.Open(path));
        var isIntact = true;
        while (file.MoveNext())
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (!isJson)
            {
                Write(FormatBatch(file));
            }

            var isCurrent = file.Magic == RecordBatchHeader.MagicV2;
            if (isJson && !(isCurrent && file.HasValidCrc))
            {
                isIntact = false;
                ErrorOutput.Report(
                    $"{path}: skipping the batch at byte {file.Position}: "
                        + (isCurrent ? "its CRC is invalid" : $"its message format {file.Magic} is not supported")
                );
            }

            isIntact &=
                !isCurrent || (file.HasValidCrc && TryPrintRecords(file, topicPartition, FindTransactionOutcome(path, file.Header)));
            if (_output.IsFull)
            {
                _output.Flush();
            }
        }

        if (file.NextPosition < file.Length)
        {
            isIntact = false;
            Console.Error.WriteLine($"barnabas: {path}: no complete batch at byte {file.NextPosition} of {file.Length}");
        }

        CorruptFileCount += isIntact ? 0 : 1;
    }

    // The marker of a transaction may be in a later segment than its records.
    private string? FindTransactionOutcome(string path, in RecordBatchHeader batch)
    {
        if (!batch.IsTransactional || batch.IsControl)
        {
            return null;
        }

        path = Path.GetFullPath(path);
        var isSegment = FileSystemName.MatchesSimpleExpression(SegmentPattern, Path.GetFileName(path));
        var scope = isSegment ? Path.GetDirectoryName(path)! : path;
        if (_transactions?.Scope != scope)
        {
            IEnumerable<string> segments = isSegment
                ? Directory.EnumerateFiles(scope, SegmentPattern).Order(StringComparer.Ordinal)
                : [path];
            _transactions = (scope, new TransactionOutcomes(segments.Select(Segments.Open), cancellationToken));
        }

        return _transactions!.Value.Outcomes.Find(batch);
    }

    private bool TryPrintRecords(BatchFile file, TopicPartition topicPartition, string? transaction)
    {
        try
        {
            var records = file.ReadRecords();
            while (records.TryRead(out var record))
            {
                _line.ResetWrittenCount();
                PrintRecord(file.Header, record, topicPartition, transaction);
                Write(isJson ? "" : "  ");
                _output.Lines.Write(_line.WrittenSpan);
            }

            return true;
        }
        catch (MalformedException exception)
        {
            Console.Error.WriteLine($"barnabas: cannot read the batch at byte {file.Position}: {exception.Message}");
            return false;
        }
    }

    private void PrintRecord(in RecordBatchHeader batch, in Record record, TopicPartition topicPartition, string? transaction)
    {
        var offset = batch.BaseOffset + record.OffsetDelta;
        var timestampMs = GetTimestamp(batch, record);
        var kind = batch.IsControl ? null : InternalRecordJson.FindSchemas(topicPartition.Topic, record);
        var progress = batch.HasProducerId ? OptionalBytes.Null : ScheduleRecord.Parse(record).Progress;
        if (kind is null && !batch.IsControl && !progress.HasValue && topicPartition.Topic != MetadataTopic)
        {
            // This is the format that 'barnabas produce -i jsonl' reads.
            RecordJson.Write(ToPlainRecord(record, topicPartition, offset, timestampMs), transaction, _line);
            return;
        }

        using (var json = new Utf8JsonWriter(_line, Options))
        {
            json.WriteStartObject();
            json.WriteString("topic", topicPartition.Topic);
            json.WriteNumber("partition", topicPartition.Partition);
            json.WriteNumber("offset", offset);
            json.WriteString("time", RecordTime.Format(timestampMs));
            if (batch.IsControl)
            {
                InternalRecordJson.WriteControl(json, record);
            }
            else if (kind is { } known)
            {
                InternalRecordJson.Write(json, known, record);
            }
            else if (progress.HasValue)
            {
                ProgressRecordJson.Write(json, progress.Span, ToPlainRecord(record, topicPartition, offset, timestampMs));
            }
            else
            {
                InternalRecordJson.WriteMetadata(json, record);
            }

            json.WriteEndObject();
        }

        _line.Write("\n"u8);
    }

    private static PlainRecord ToPlainRecord(in Record record, TopicPartition topicPartition, long offset, long timestampMs)
    {
        var headers = new List<KeyValuePair<string, byte[]?>>();
        for (var reader = record.Headers; reader.TryRead(out var name, out var value); )
        {
            headers.Add(new(Encoding.UTF8.GetString(name), value.HasValue ? value.Span.ToArray() : null));
        }

        return new PlainRecord(
            topicPartition.Topic,
            topicPartition.Partition,
            offset,
            timestampMs,
            record.Key.HasValue ? record.Key.Span.ToArray() : null,
            record.Value.HasValue ? record.Value.Span.ToArray() : null,
            headers
        );
    }

    private static long GetTimestamp(in RecordBatchHeader batch, in Record record) =>
        batch.TimestampType == TimestampType.LogAppendTime ? batch.MaxTimestamp : batch.BaseTimestamp + record.TimestampDelta;

    private static string FormatBatch(BatchFile file)
    {
        var batch = file.Header;
        var sizeBytes = file.NextPosition - file.Position;
        if (file.Magic != RecordBatchHeader.MagicV2)
        {
            return $"at byte {file.Position}: {sizeBytes} bytes in legacy message format {file.Magic}, not shown\n";
        }

        var text = new StringBuilder(
            $"offsets {batch.BaseOffset} to {batch.LastOffset} at byte {file.Position}: {sizeBytes} bytes, "
                + $"epoch {batch.PartitionLeaderEpoch}"
        );
        text.Append(batch.Compression == CompressionType.None ? "" : $", {batch.Compression.ToString().ToLowerInvariant()}")
            .Append(
                batch.HasProducerId
                    ? $", producer {batch.ProducerId} with epoch {batch.ProducerEpoch} and sequence {batch.BaseSequence}"
                    : ""
            )
            .Append(batch.IsTransactional ? ", in a transaction" : "")
            .Append(file.HasValidCrc ? "\n" : ", CORRUPT: invalid CRC\n");
        return text.ToString();
    }

    private void Write(string text) => Encoding.UTF8.GetBytes(text, _output.Lines);
}
