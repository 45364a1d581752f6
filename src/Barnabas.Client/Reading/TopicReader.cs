using System.Collections.Concurrent;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Client.Administering;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Fetching;
using Barnabas.Client.Consuming.Offsets;
using Barnabas.Messages;

namespace Barnabas.Client.Reading;

/// <summary>What the reader of fetched batches does with the records of transactions that are not committed.</summary>
internal enum BatchIsolation
{
    /// <summary>It omits the records of the aborted transactions that the response lists.</summary>
    AsFetched,

    /// <summary>The batches precede the last stable offset. The reader marks the records of aborted transactions.</summary>
    Stable,

    /// <summary>The batches follow the last stable offset. The reader marks the records of all transactions as unresolved.</summary>
    Unstable,
}

/// <summary>Where the fetch of one partition starts, and how many bytes it requests.</summary>
internal readonly record struct ReadPosition(TopicPartition Partition, Uuid TopicId, long Offset, int MaxBytes);

/// <summary>The complete batches of one fetch, in pooled memory. Owned by its receiver, which must dispose it once.</summary>
internal readonly record struct FetchedBatches(BufferLease? Frame, FetchedPartitionResult Result) : IDisposable
{
    public BatchIsolation Isolation { get; init; }

    public ReadOnlySpan<byte> Bytes => Frame is null ? [] : Frame.Span.Slice(Result.RecordsPosition, Result.Length);

    public void Dispose() => Frame?.Release();
}

/// <summary>Reads the offsets and the batches of one topic from its leaders, without a consumer group. Immutable.</summary>
/// <param name="admin">The client whose connections are used.</param>
/// <param name="topic">The topic. A topic that is recreated under the same name is not read.</param>
/// <param name="readsCommitted">Whether the records of open and aborted transactions are omitted.</param>
/// <param name="timeout">How long each read waits for a leader.</param>
internal sealed class TopicReader(Admin admin, TopicInfo topic, bool readsCommitted, TimeSpan timeout)
{
    private const int RetryMs = 100,
        MaxWaitMs = 100;

    private readonly ClientCore _client = admin.Core;

    public TopicInfo Topic => topic;

    /// <summary>Whether a reader of uncommitted records learns which of them are aborted or unresolved.</summary>
    public bool MarksTransactions { get; init; }

    // Only a read_committed response lists the aborted transactions. It ends at the last stable offset.
    private BatchIsolation InitialIsolation => MarksTransactions && !readsCommitted ? BatchIsolation.Stable : BatchIsolation.AsFetched;

    /// <summary>Creates a fetch request without a session, also for callers that need another retry policy or several topics.</summary>
    public static FetchRequest CreateRequest(
        IEnumerable<ReadPosition> positions,
        int minBytes,
        int maxBytes,
        int maxWaitMs,
        bool readsCommitted
    ) =>
        new()
        {
            MaxWaitMs = maxWaitMs,
            MinBytes = minBytes,
            MaxBytes = maxBytes,
            IsolationLevel = (sbyte)(readsCommitted ? 1 : 0),
            Topics =
            [
                .. positions
                    .GroupBy(each => each.Partition.Topic)
                    .Select(group => new FetchRequest.FetchTopic
                    {
                        Topic = group.Key,
                        TopicId = group.First().TopicId,
                        Partitions =
                        [
                            .. group.Select(each => new FetchRequest.FetchPartition
                            {
                                Partition = each.Partition.Partition,
                                FetchOffset = each.Offset,
                                PartitionMaxBytes = each.MaxBytes,
                            }),
                        ],
                    }),
            ],
        };

    /// <summary>Returns the readable offsets of those partitions whose leaders respond in time.</summary>
    /// <exception cref="BarnabasException">The topic was deleted, or the principal may not describe it.</exception>
    public async Task<List<OffsetRange>> GetRangesAsync(IReadOnlyCollection<int> partitions, CancellationToken cancellationToken)
    {
        var startsTask = FindOffsetsAsync(partitions, OffsetLookup.Earliest, cancellationToken);
        var found = await Task.WhenAll(startsTask, FindOffsetsAsync(partitions, OffsetLookup.Latest, cancellationToken))
            .ConfigureAwait(false);
        return
        [
            .. partitions
                .Where(partition => found.All(offsets => offsets.ContainsKey(partition)))
                .Select(partition => new OffsetRange(partition, Math.Min(found[0][partition], found[1][partition]), found[1][partition])),
        ];
    }

    /// <summary>Returns the first offset at or after a time, or -1, for those partitions whose leaders respond in time.</summary>
    /// <inheritdoc cref="GetRangesAsync" path="/exception"/>
    public async Task<Dictionary<int, long>> FindOffsetsAsync(IEnumerable<int> partitions, long timeMs, CancellationToken cancellationToken)
    {
        var found = new ConcurrentDictionary<int, long>();
        var done = new TaskCompletionSource<CallFailure?>(TaskCreationOptions.RunContinuationsAsynchronously);
        TopicPartition[] names = [.. partitions.Select(partition => new TopicPartition(topic.Name, partition))];
        _client.Run(() =>
            OffsetLookup.Start(
                _client,
                names,
                _ => timeMs,
                readsCommitted,
                (long)timeout.TotalMilliseconds,
                (name, offset) => found[name.Partition] = offset.Offset,
                done.SetResult
            )
        );
        await ((Task)done.Task).WaitAsync(timeout, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();
        return done.Task is { IsCompleted: true, Result: { } failure } && !failure.Error.IsRetriable()
            ? throw new BarnabasException(failure)
            : found.ToArray().ToDictionary();
    }

    /// <summary>Fetches at least one batch, or returns the error OFFSET_OUT_OF_RANGE.</summary>
    /// <exception cref="BarnabasException">The leader rejects the fetch, or does not return records in time.</exception>
    public async Task<FetchedBatches> FetchAsync(int partition, long offset, int maxBytes, CancellationToken cancellationToken)
    {
        var isolation = InitialIsolation;
        for (var deadline = new Deadline((long)timeout.TotalMilliseconds, cancellationToken); ; )
        {
            var request = CreateRequest([(partition, offset, maxBytes)], maxBytes, isolation);
            var call = await SendAsync(partition, request).ConfigureAwait(false);
            var fetched = new FetchedBatches(call?.Frame, call?.Partitions.FirstOrDefault() ?? default) { Isolation = isolation };
            var error = call?.Failure?.Error ?? (call?.Error is not (null or ErrorCode.None) ? call.Error : fetched.Result.Error);
            if (error == ErrorCode.OffsetOutOfRange || (error == ErrorCode.None && fetched.Result.Length > 0))
            {
                return fetched;
            }

            fetched.Dispose();
            if (
                isolation == BatchIsolation.Stable
                && call is not null
                && error == ErrorCode.None
                && offset >= fetched.Result.LastStableOffset
            )
            {
                isolation = BatchIsolation.Unstable;
                continue;
            }

            var isFinal = error is ErrorCode.CorruptMessage || (error != ErrorCode.None && !error.IsRetriable());
            if (isFinal || deadline.RemainingMs <= RetryMs)
            {
                throw new BarnabasException(
                    error == ErrorCode.None ? ErrorCode.RequestTimedOut : error,
                    call is null
                        ? "the partition has no leader"
                        : call.Failure?.Message
                            ?? (error == ErrorCode.None ? $"the leader returns no records for offset {offset}" : error.ProtocolName())
                );
            }

            _client.Run(_client.Metadata.Refresh);
            await Task.Delay(RetryMs, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Fetches many partitions with one request per leader, without retries. A partition that is not received needs
    /// <see cref="FetchAsync"/>. One that is received without batches did not fit into the response.
    /// </summary>
    /// <param name="positions">The partitions, with the offset and the size of their fetches.</param>
    /// <param name="maxBytes">The size of each response.</param>
    /// <param name="receive">Receives the batches of a partition, which are valid only during the call.</param>
    public async Task FetchManyAsync(
        IEnumerable<(int Partition, long Offset, int MaxBytes)> positions,
        int maxBytes,
        Action<int, FetchedBatches> receive
    )
    {
        var batches = positions.GroupBy(each => topic.Partitions[each.Partition].Leader).ToList();
        var calls = await Task.WhenAll(
                batches.Select(led => SendAsync(led.First().Partition, CreateRequest(led, maxBytes, InitialIsolation)))
            )
            .ConfigureAwait(false);
        try
        {
            foreach (var call in calls.Where(call => call?.Partitions.Exists(each => each.Length > 0) == true))
            {
                foreach (var result in call!.Partitions.Where(each => each.Error == ErrorCode.None))
                {
                    receive(result.Partition, new FetchedBatches(call.Frame, result) { Isolation = InitialIsolation });
                }
            }
        }
        finally
        {
            Array.ForEach(calls, call => call?.Frame?.Release());
        }
    }

    private FetchRequest CreateRequest(
        IEnumerable<(int Partition, long Offset, int MaxBytes)> positions,
        int maxBytes,
        BatchIsolation isolation
    ) =>
        CreateRequest(
            positions.Select(each => new ReadPosition(new(topic.Name, each.Partition), topic.Id, each.Offset, each.MaxBytes)),
            minBytes: 1,
            maxBytes,
            maxWaitMs: isolation == BatchIsolation.Stable ? 0 : MaxWaitMs,
            readsCommitted || isolation == BatchIsolation.Stable
        );

    // The call is always awaited, also after a cancellation, so that its frame is released. Null means that the leader is unknown.
    private Task<FetchCall?> SendAsync(int partition, FetchRequest request)
    {
        var done = new TaskCompletionSource<FetchCall?>(TaskCreationOptions.RunContinuationsAsynchronously);
        _client.Run(() =>
        {
            _client.Metadata.AddTopic(topic.Name);
            if (_client.DisposedFailure is { } disposed)
            {
                done.SetException(new BarnabasException(disposed));
            }
            else if (_client.Metadata.FindLeader(topic.Name, partition) is { } leader)
            {
                _client
                    .Endpoints.GetOrAdd(leader, ConnectionUse.Fetch)
                    .Open()
                    .Send(new FetchCall(request, topic.Id != Uuid.Zero, done.SetResult), _client.Settings.RequestTimeoutMs);
            }
            else
            {
                done.SetResult(null);
            }
        });
        return done.Task;
    }
}
