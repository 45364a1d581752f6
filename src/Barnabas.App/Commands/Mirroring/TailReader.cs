using System.Buffers;
using System.Globalization;
using Barnabas.App.Commands.LogFiles;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Reading;
using Barnabas.Operations.Mirroring;
using Barnabas.Operations.RecordSearch;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Schedules;

namespace Barnabas.App.Commands.Mirroring;

/// <summary>
/// Formats the records that a failback removes, as <c>barnabas log dump -o jsonl</c> does. They include the earlier records of the
/// transactions that the promotion aborted, which the old source may have committed. <see cref="ScheduleTail"/> selects among the progress
/// records of a schedule topic and the releases in it. Used by one caller.
/// </summary>
/// <param name="local">The old source, whose topics are read-only.</param>
/// <param name="remote">The cluster whose topics were promoted.</param>
/// <param name="cancellationToken">Interrupts the reads.</param>
internal sealed class TailReader(Admin local, Admin remote, CancellationToken cancellationToken)
{
    private const int FetchBytes = 1 << 20;

    private readonly ArrayBufferWriter<byte> _line = new();
    private readonly ScheduleTail.Releases _releases = new();

    private delegate void BatchVisitor(RecordBatchHeader header, ReadOnlySpan<byte> batch);

    /// <summary>The number of records that were written.</summary>
    public long RecordCount { get; private set; }

    /// <summary>Writes the records by topic, partition and offset. Schedule topics come first.</summary>
    /// <exception cref="IOException">A record cannot be read.</exception>
    public async Task WriteAsync(IEnumerable<FailbackTopic> topics, Action<ReadOnlySpan<byte>> output)
    {
        foreach (var topic in topics.OrderBy(topic => topic.Promoted.ScheduleTarget is null))
        {
            var delayMs = await FindDefaultDelayAsync(topic).ConfigureAwait(false);
            for (var partition = 0; partition < topic.Ends.Count; partition++)
            {
                await WriteAsync(topic, partition, delayMs, output).ConfigureAwait(false);
            }
        }
    }

    // Returns null unless the topic is a schedule topic.
    private async Task<long?> FindDefaultDelayAsync(FailbackTopic topic) =>
        topic.Promoted.ScheduleTarget is null
            ? null
            : (
                await local.Configs.GetTopicValuesAsync([topic.Name], [ScheduleSettings.DelayKey], cancellationToken).ConfigureAwait(false)
            ).Values.Sum(value => long.TryParse(value, CultureInfo.InvariantCulture, out var delayMs) ? delayMs : 0);

    private async Task WriteAsync(FailbackTopic topic, int partition, long? defaultDelayMs, Action<ReadOnlySpan<byte>> output)
    {
        var common = topic.GetCommonEnd(partition);
        var start = topic.Starts[partition];
        var settings = topic.Promoted.Settings;
        var interrupted = await FindInterruptedAsync(topic.Promoted, partition).ConfigureAwait(false);
        var first = interrupted.Values.Append(common).Min();
        if (interrupted.Count < settings.GetPromotedEnd(partition) - settings.GetEnd(partition))
        {
            // The other cluster has removed the markers. Such a transaction may also have begun before the local log start.
            interrupted = await FindOpenAsync(topic, new OffsetRange(partition, start, common)).ConfigureAwait(false);
            first = 0;
        }

        var schedule = defaultDelayMs is { } delayMs
            ? new ScheduleTail(new(topic.Name, partition), first, start, delayMs, _releases)
            : null;
        var range = new OffsetRange(partition, Math.Max(interrupted.Values.Append(common).Min(), start), topic.Ends[partition]);
        List<(long, long, bool)> markers = [];
        await ReadAsync(topic, range, (header, batch) =>
            {
                if (
                    header.IsControl
                    && new RecordReader(batch, header).TryRead(out var record)
                    && ControlRecords.TryReadType(record.Key, out var type)
                )
                {
                    markers.Add((header.ProducerId, header.BaseOffset, type == ControlRecordType.Commit));
                }
            })
            .ConfigureAwait(false);

        var outcomes = new TransactionOutcomes(markers);
        using var decoder = new BatchDecoder((_, _, _) => { });
        await ReadAsync(topic, range, (header, batch) =>
            {
                if (!header.IsControl && header.LastOffset >= Math.Min(interrupted.GetValueOrDefault(header.ProducerId, common), common))
                {
                    var outcome = header.IsTransactional ? outcomes.Find(header) : null;
                    decoder.ReadBatch(header, batch, range, (in record) =>
                    {
                        var copy = record.Copy(topic.Name, int.MaxValue).Record;
                        if (!(schedule is null ? _releases.IsDuplicate(header, copy) : ScheduleTail.IsProgress(header, copy)))
                        {
                            RecordJson.Write(copy, outcome, _line);
                            RecordCount++;
                        }

                        return true;
                    });
                    RecordCount += schedule?.ReadProgress(header, batch, _line) ?? 0;
                    if (_line.WrittenCount >= FetchBytes)
                    {
                        Flush(output);
                    }
                }
            })
            .ConfigureAwait(false);
        Flush(output);
    }

    private void Flush(Action<ReadOnlySpan<byte>> output)
    {
        output(_line.WrittenSpan);
        _line.ResetWrittenCount();
    }

    // Returns the first offset of each transaction that the promotion aborted, by producer ID. A fetch of the first marker lists them all.
    private async Task<Dictionary<long, long>> FindInterruptedAsync(MirrorTopic promoted, int partition)
    {
        var end = promoted.Settings.GetEnd(partition);
        if (promoted.Settings.GetPromotedEnd(partition) <= end)
        {
            return [];
        }

        using var fetched = await FailbackTopic
            .CreateReader(remote, promoted.Info, readsCommitted: true)
            .FetchAsync(partition, end, 1, cancellationToken)
            .ConfigureAwait(false);
        return (fetched.Result.Aborted ?? [])
            .Where(each => each.FirstOffset < end)
            .DistinctBy(each => each.ProducerId)
            .ToDictionary(each => each.ProducerId, each => each.FirstOffset);
    }

    // Returns the first offset of each transaction that is open at the end of a range of the local log, by producer ID.
    private async Task<Dictionary<long, long>> FindOpenAsync(FailbackTopic topic, OffsetRange range)
    {
        var open = new Dictionary<long, long>();
        await ReadAsync(topic, range, (header, _) =>
            {
                if (header.BaseOffset < range.End && header.IsControl)
                {
                    open.Remove(header.ProducerId);
                }
                else if (header.BaseOffset < range.End && header.IsTransactional)
                {
                    open.TryAdd(header.ProducerId, header.BaseOffset);
                }
            })
            .ConfigureAwait(false);
        return open;
    }

    private async Task ReadAsync(FailbackTopic topic, OffsetRange range, BatchVisitor visit)
    {
        var reader = FailbackTopic.CreateReader(local, topic.Local);
        for (var offset = range.Start; offset < range.End; )
        {
            using var fetched = await reader.FetchAsync(range.Partition, offset, FetchBytes, cancellationToken).ConfigureAwait(false);
            try
            {
                for (var cursor = new BatchCursor(fetched.Bytes); cursor.TryRead(out var header, out var batch); )
                {
                    visit(header, batch);
                    offset = header.NextOffset;
                }
            }
            catch (MalformedException error)
            {
                throw new IOException($"cannot save {topic.Name}-{range.Partition} at offset {offset}: {error.Message}", error);
            }

            if (fetched.Result.Error != ErrorCode.None)
            {
                throw new IOException($"cannot save {topic.Name}-{range.Partition}: retention has just deleted offset {offset}");
            }
        }
    }
}
