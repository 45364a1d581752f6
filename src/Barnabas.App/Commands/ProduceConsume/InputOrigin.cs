using System.IO.Hashing;
using Barnabas.App.Output;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Reading;
using Barnabas.Operations.RecordSearch;

namespace Barnabas.App.Commands.ProduceConsume;

/// <summary>
/// Finds out whether JSON input was read from the topic that it is written to. Clients hash keys differently, so such a record keeps the
/// order of its key only in its own partition. The name does not suffice: another topic with that name may have another partition count.
/// Used by one caller.
/// </summary>
internal sealed class InputOrigin(Admin admin, TopicInfo topic)
{
    private const int FetchBytes = 64 << 10;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private readonly TopicReader _reader = new(admin, topic, readsCommitted: false, Timeout);

    // The last fetch of each partition: the offsets that it covers, and the hashes of their keys.
    private readonly Dictionary<int, (long Start, long End, Dictionary<long, StoredKey> Keys)> _fetched = [];
    private bool? _isTopic;

    /// <summary>
    /// Returns whether a record returns to its partition. The first record that names the topic decides for all whose keys are unchanged.
    /// </summary>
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
                ErrorOutput.Report(
                    $"the keys select the partitions, because the input's first record cannot be read from {topic.Name} at "
                        + "its partition and offset; to keep the input's partitions, add --keep-partitions"
                );
            }
        }

        return _isTopic.Value
            && record.Partition < topic.Partitions.Count
            && !await HasNewKeyAsync(record, cancellationToken).ConfigureAwait(false);
    }

    // A record that the topic no longer has counts as unchanged. Another timestamp shows that a truncation has freed its offset.
    private async ValueTask<bool> HasNewKeyAsync(PlainRecord record, CancellationToken cancellationToken)
    {
        if (!_fetched.TryGetValue(record.Partition, out var fetched) || record.Offset < fetched.Start || record.Offset >= fetched.End)
        {
            fetched = await FetchKeysAsync(record.Partition, record.Offset, cancellationToken).ConfigureAwait(false);
            _fetched[record.Partition] = fetched;
        }

        return fetched.Keys.TryGetValue(record.Offset, out var key)
            && key.Hash != XxHash64.HashToUInt64(record.Key)
            && (record.TimestampMs < 0 || record.TimestampMs == key.TimestampMs);
    }

    private async Task<(long Start, long End, Dictionary<long, StoredKey> Keys)> FetchKeysAsync(
        int partition,
        long offset,
        CancellationToken cancellationToken
    )
    {
        var log = (await _reader.GetRangesAsync([partition], cancellationToken).ConfigureAwait(false))[0];
        var keys = new Dictionary<long, StoredKey>();
        if (offset < log.Start || offset >= log.End)
        {
            return offset < log.Start ? (long.MinValue, log.Start, keys) : (log.End, long.MaxValue, keys);
        }

        using var batches = await _reader.FetchAsync(partition, offset, FetchBytes, cancellationToken).ConfigureAwait(false);
        using var decoder = new BatchDecoder(static (_, _, _) => { });
        var end = decoder.Read(batches, log with { Start = offset }, (in stored) =>
        {
            keys[stored.Offset] = new StoredKey(XxHash64.HashToUInt64(stored.Key.Span), stored.TimestampMs);
            return true;
        });
        return (offset, end, keys);
    }

    // A pipeline may have repaired either the value or the key.
    private async Task<bool> IsStoredAsync(PlainRecord record, CancellationToken cancellationToken)
    {
        if (record.Partition >= topic.Partitions.Count || record.Offset is < 0 or long.MaxValue)
        {
            return false;
        }

        try
        {
            var logs = await _reader.GetRangesAsync([record.Partition], cancellationToken).ConfigureAwait(false);
            using var scan = new RecordScan(
                _reader,
                logs.Select(log => log with { Start = Math.Max(log.Start, record.Offset), End = Math.Min(log.End, record.Offset + 1) }),
                new() { MaxFieldBytes = int.MaxValue }
            );
            return await scan.ReadToEndAsync(cancellationToken).ConfigureAwait(false) is [{ Record: var stored }]
                && (record.TimestampMs < 0 || record.TimestampMs == stored.TimestampMs)
                && (
                    stored.Key.AsSpan().SequenceEqual(record.Key)
                    || (record.TimestampMs >= 0 && stored.Value.AsSpan().SequenceEqual(record.Value))
                );
        }
        catch (BarnabasException)
        {
            // Producing needs no permission to read.
            return false;
        }
    }

    private readonly record struct StoredKey(ulong Hash, long TimestampMs);
}
