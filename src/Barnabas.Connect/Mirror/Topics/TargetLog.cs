using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Browsing;

namespace Barnabas.Connect.Mirror.Topics;

/// <summary>
/// Reads the committed records of one target topic. Calls fail with <see cref="BarnabasException"/>. Owned by one caller.
/// </summary>
internal sealed class TargetLog(Admin admin, TopicInfo topic) : IDisposable
{
    // A record is assumed to have about this size, so that a short range needs only a small fetch.
    private const int BytesPerOffset = 1024, MinFetchBytes = 16 << 10, MaxFetchBytes = 256 << 10;

    private readonly TopicReader _reader = new(admin, topic, readsCommitted: true, TimeSpan.FromSeconds(30));
    private readonly BatchDecoder _decoder = new((partition, offset, reason) => throw new BarnabasException(
        ErrorCode.CorruptMessage, $"{topic.Name}-{partition}: the batch at offset {offset} is unreadable: {reason}"));

    /// <summary>Returns the log start and the last stable offset of every partition, in the order of the partitions.</summary>
    public async Task<List<OffsetRange>> GetRangesAsync(CancellationToken cancellationToken) =>
        await _reader.GetRangesAsync([.. Enumerable.Range(0, topic.Partitions.Count)], cancellationToken) is var ranges
        && ranges.Count == topic.Partitions.Count
            ? ranges
            : throw new BarnabasException(ErrorCode.LeaderNotAvailable, $"a leader of {topic.Name} does not respond");

    /// <summary>Visits the records of one fetch at the start of a range, and returns the first offset that was not covered.</summary>
    public async Task<long> ReadAsync(OffsetRange range, RecordVisitor visit, CancellationToken cancellationToken)
    {
        var maxBytes = (int)Math.Max(Math.Min(range.Length, MaxFetchBytes / BytesPerOffset) * BytesPerOffset, MinFetchBytes);
        using var fetched = await _reader.FetchAsync(range.Partition, range.Start, maxBytes, cancellationToken);
        return fetched.Result.Error == ErrorCode.None && _decoder.Read(fetched, range, visit) is var position && position > range.Start
            ? position
            : throw new BarnabasException(
                ErrorCode.OffsetNotAvailable, $"{topic.Name}-{range.Partition} no longer has the offset {range.Start}");
    }

    public void Dispose() => _decoder.Dispose();
}
