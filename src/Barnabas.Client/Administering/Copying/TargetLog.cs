using Barnabas.Base;
using Barnabas.Client.Reading;

namespace Barnabas.Client.Administering.Copying;

/// <summary>
/// Reads the committed records of one target topic. Calls fail with <see cref="BarnabasException"/>. Owned by one caller.
/// </summary>
internal sealed class TargetLog(Admin admin, TopicInfo topic) : IDisposable
{
    // A record is assumed to have about this size, so that a short range needs only a small fetch.
    private const int BytesPerOffset = 1024,
        MinFetchBytes = 16 << 10,
        MaxFetchBytes = 256 << 10;

    private const int FirstSearchOffsets = 100;

    private readonly TopicReader _reader = new(admin, topic, readsCommitted: true, TimeSpan.FromSeconds(30));
    private readonly BatchDecoder _decoder = new(
        (partition, offset, reason) =>
            throw new BarnabasException(
                ErrorCode.CorruptMessage,
                $"{topic.Name}-{partition}: the batch at offset {offset} is unreadable: {reason}"
            )
    );

    /// <summary>Returns the log start and the last stable offset of every partition, in the order of the partitions.</summary>
    public async Task<List<OffsetRange>> GetRangesAsync(CancellationToken cancellationToken) =>
        await _reader.GetRangesAsync([.. Enumerable.Range(0, topic.Partitions.Count)], cancellationToken).ConfigureAwait(false)
            is var ranges
        && ranges.Count == topic.Partitions.Count
            ? ranges
            : throw new BarnabasException(ErrorCode.LeaderNotAvailable, $"a leader of {topic.Name} does not respond");

    /// <summary>Visits the records of one fetch at the start of a range, and returns the first offset that was not covered.</summary>
    public async Task<long> ReadAsync(OffsetRange range, RecordVisitor visit, CancellationToken cancellationToken)
    {
        var maxBytes = (int)Math.Max(Math.Min(range.Length, MaxFetchBytes / BytesPerOffset) * BytesPerOffset, MinFetchBytes);
        using var fetched = await _reader.FetchAsync(range.Partition, range.Start, maxBytes, cancellationToken).ConfigureAwait(false);
        return fetched.Result.Error == ErrorCode.None && _decoder.Read(fetched, range, visit) is var position && position > range.Start
            ? position
            : throw new BarnabasException(
                ErrorCode.OffsetNotAvailable,
                $"{topic.Name}-{range.Partition} no longer has the offset {range.Start}"
            );
    }

    /// <summary>
    /// Visits ever longer parts of a range from its end, each in offset order, until <paramref name="isFound"/> returns true after a part.
    /// The visitor must return true.
    /// </summary>
    public async Task SearchBackwardAsync(OffsetRange range, RecordVisitor visit, Func<bool> isFound, CancellationToken cancellationToken)
    {
        for (long end = range.End, length = FirstSearchOffsets; end > range.Start && !isFound(); end -= length, length *= 4)
        {
            var part = range with { Start = Math.Max(range.Start, end - length), End = end };
            while (part.Length > 0)
            {
                part = part with { Start = await ReadAsync(part, visit, cancellationToken).ConfigureAwait(false) };
            }
        }
    }

    public void Dispose() => _decoder.Dispose();
}
