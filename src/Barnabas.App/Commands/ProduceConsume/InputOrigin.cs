using Barnabas.App.Output;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Browsing;

namespace Barnabas.App.Commands.ProduceConsume;

/// <summary>
/// Finds out whether JSON input was read from the topic that it is written to. Clients hash keys differently, so such a record keeps the
/// order of its key only in its own partition. The name does not suffice: another topic with that name may have another partition count.
/// Used by one caller.
/// </summary>
internal sealed class InputOrigin(Admin admin, TopicInfo topic)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private bool? _isTopic;

    /// <summary>Returns whether a record returns to its partition. The first record that names the topic decides for all.</summary>
    public async ValueTask<bool> IsOwnAsync(PlainRecord record, CancellationToken cancellationToken)
    {
        if (record.Topic != topic.Name || record.Partition < 0 || topic.Partitions.Count == 1)
        {
            return false;
        }

        if (_isTopic is null)
        {
            _isTopic = await IsStoredAsync(record, cancellationToken).ConfigureAwait(false);
            if (_isTopic is false)
            {
                ErrorOutput.Report($"the keys select the partitions, because the input's first record cannot be read from {topic.Name} at "
                    + "its partition and offset; to keep the input's partitions, add --keep-partitions");
            }
        }

        return _isTopic.Value && record.Partition < topic.Partitions.Count;
    }

    // The value is not compared, because a pipeline may have repaired it.
    private async Task<bool> IsStoredAsync(PlainRecord record, CancellationToken cancellationToken)
    {
        if (record.Partition >= topic.Partitions.Count || record.Offset is < 0 or long.MaxValue)
        {
            return false;
        }

        try
        {
            var reader = new TopicReader(admin, topic, readsCommitted: false, Timeout);
            var logs = await reader.GetRangesAsync([record.Partition], cancellationToken).ConfigureAwait(false);
            using var scan = new RecordScan(
                reader,
                logs.Select(log => log with { Start = Math.Max(log.Start, record.Offset), End = Math.Min(log.End, record.Offset + 1) }),
                new() { MaxFieldBytes = int.MaxValue });
            return await scan.ReadToEndAsync(cancellationToken).ConfigureAwait(false) is [{ Record: var stored }]
                && stored.Key.AsSpan().SequenceEqual(record.Key) && (record.TimestampMs < 0 || record.TimestampMs == stored.TimestampMs);
        }
        catch (BarnabasException)
        {
            // Producing needs no permission to read.
            return false;
        }
    }
}
