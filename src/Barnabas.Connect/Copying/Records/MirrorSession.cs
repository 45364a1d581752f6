using System.Collections.Concurrent;
using System.Runtime.ExceptionServices;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Connect.Copying.State;
using Barnabas.Connect.Runtime;

namespace Barnabas.Connect.Copying.Records;

/// <summary>
/// Copies records from one read of the state topic until a transaction is aborted. Its state is owned by its loop. Other tasks read
/// <see cref="Topics"/>, and make changes through <see cref="Post"/> and <see cref="CommitAsync"/>.
/// </summary>
internal sealed class MirrorSession : IAsyncDisposable
{
    private readonly ConcurrentQueue<object> _inbox = new();
    private readonly Signal _signal = new();
    private readonly MirrorPipeline _pipeline;
    private readonly TransactionWriter _writer;
    private readonly RecordCopier _copier;
    private SourceReader? _reader;

    /// <param name="pipeline">The instance.</param>
    /// <param name="writer">The writer, with an empty transaction.</param>
    /// <param name="stored">The committed state.</param>
    /// <param name="rejections">The topics that ended earlier sessions. The session removes those that it stores.</param>
    public MirrorSession(MirrorPipeline pipeline, TransactionWriter writer, CopyState stored, Dictionary<string, Rejection> rejections)
    {
        _pipeline = pipeline;
        _writer = writer;
        _copier = new RecordCopier(writer);
        Committer = new MirrorCommitter(pipeline, writer, _copier, Topics.Select(topic => topic.Value));
        foreach (var (name, entry) in stored.ReadTopics().Where(topic => pipeline.Settings.Topics.IsMatch(topic.Key)))
        {
            var topic = Topics[name] = new CopiedTopic(name, entry.Target) { Entry = entry };
            AddPartitions(topic, stored.ReadPositions(name), isStored: true);
            if (rejections.GetValueOrDefault(name) is { RetryAtMs: { } retryAtMs } rejection && retryAtMs > Environment.TickCount64)
            {
                Stop(topic, rejection.Reason, retryAtMs - Environment.TickCount64);
            }
            else if (rejections.Remove(name, out var last) && last.RetryAtMs is null)
            {
                Fail(topic, last.Reason, canSkip: true);
            }
        }
    }

    /// <summary>The selected topics, by their names at the source.</summary>
    public ConcurrentDictionary<string, CopiedTopic> Topics { get; } = new();

    /// <summary>Set when a topic has stopped for a reason that only a new look at the source can explain.</summary>
    public Signal NeedsDiscovery { get; } = new();

    /// <summary>Reads whether a topic is compacted in both clusters at this moment.</summary>
    public required Func<CopiedTopic, Task<bool>> IsCompactedAsync { get; init; }

    /// <summary>For use on the loop.</summary>
    public MirrorCommitter Committer { get; }

    /// <summary>
    /// Runs the loop and other tasks until one of them fails. After a cancellation, it commits the finished work and throws.
    /// </summary>
    public async Task RunAsync(Func<CancellationToken, Task>[] helpers, CancellationToken cancellationToken)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var running = Task.WhenAll(
            helpers.Select(async helper =>
            {
                try
                {
                    await helper(ending.Token);
                }
                catch (Exception failure) when (!ending.IsCancellationRequested)
                {
                    Post(ExceptionDispatchInfo.Capture(failure).Throw);
                }
            })
        );
        try
        {
            await RunLoopAsync(cancellationToken);
        }
        catch (BarnabasException failure) when (FindRejection(failure, _writer.RecordFailure?.Topic) is { } rejected)
        {
            throw rejected;
        }
        finally
        {
            await ending.CancelAsync();
            await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Runs an action on the loop, after the batches that have already arrived. Safe on any thread.</summary>
    public void Post(Action action) => Enqueue(action);

    /// <summary>Waits until the loop has run the actions that were posted so far. Safe on any thread.</summary>
    public Task DrainAsync(CancellationToken cancellationToken)
    {
        var drained = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Post(drained.SetResult);
        return drained.Task.WaitAsync(cancellationToken);
    }

    /// <summary>Runs an action on the loop, and waits until its changes are committed. Safe on any thread.</summary>
    public Task CommitAsync(Action action, CancellationToken cancellationToken)
    {
        var committed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Post(() =>
        {
            action();
            Committer.Notify(committed);
        });
        return committed.Task.WaitAsync(cancellationToken);
    }

    /// <summary>Stores or removes the entry of a topic.</summary>
    public void Store(CopiedTopic topic, StoredTopic? entry) =>
        Committer.Set(MirrorRecords.TopicPrefix + topic.Name, topic.Entry = entry, MirrorRecords.Default.StoredTopic);

    public void AddPartitions(CopiedTopic topic, IEnumerable<StoredPosition> positions, bool isStored = false)
    {
        var count = topic.Partitions.Length;
        CopiedPartition[] added =
        [
            .. positions.Select((position, i) => new CopiedPartition(topic, count + i, position, _pipeline.Limits.RecentCommits)),
        ];
        topic.Partitions = [.. topic.Partitions, .. added];
        Array.ForEach(isStored ? [] : added, Committer.Add);
    }

    /// <summary>Removes the positions of a stopped topic.</summary>
    public void RemovePartitions(CopiedTopic topic)
    {
        Array.ForEach(topic.Partitions, Committer.Remove);
        topic.Partitions = [];
        topic.RoutedPartitions = 0;
    }

    /// <summary>Starts to copy the partitions of a topic that are not being copied, unless the topic has failed.</summary>
    public void Start(CopiedTopic topic, TopicRoute route, Uuid sourceId, int sourceBrokers)
    {
        if (topic.Entry!.Failure is not null)
        {
            return;
        }

        _pipeline.LogTopic(topic.Name, _pipeline.Log.Information, $"Copying {topic.Name} to {topic.Target}.");
        topic.Route = route;
        topic.Problem = null;
        Array.ForEach(topic.Partitions, partition => partition.IsOutOfRange = false);
        (_reader ??= new SourceReader(_pipeline.Source, sourceBrokers, Enqueue)).Start(topic, sourceId);
    }

    /// <summary>Stops a topic until a check succeeds, which happens after a delay.</summary>
    public void Stop(CopiedTopic topic, string? problem, long retryMs = 0)
    {
        if (problem is not null)
        {
            _pipeline.LogTopic(topic.Name, _pipeline.Log.Warning, $"The topic {topic.Name} has stopped: {problem}.");
        }

        _reader?.Stop(topic);
        topic.Route = null;
        topic.Problem = problem;
        topic.RetryAtMs = Environment.TickCount64 + retryMs;
        Committer.MarkStatusOutdated();
    }

    /// <summary>Stops a topic until an operator decides.</summary>
    public void Fail(CopiedTopic topic, string reason, bool canSkip)
    {
        reason += canSkip
            ? $"; accept the loss with 'barnabas mirror skip {_pipeline.Settings.Name} {topic.Name}', "
                + "or delete the target topic to copy again"
            : "; delete the target topic to copy again";
        Stop(topic, reason);
        topic.Problem = null;
        Store(topic, topic.Entry! with { Failure = new StoredFailure(reason, canSkip) });
    }

    public async ValueTask DisposeAsync()
    {
        await (_reader?.DisposeAsync() ?? default);
        foreach (var fetched in _inbox.OfType<SourceEvent.Fetched>())
        {
            fetched.Batches.Release();
        }

        _copier.Dispose();
    }

    private void Enqueue(object item)
    {
        _inbox.Enqueue(item);
        _signal.Set();
    }

    private async Task RunLoopAsync(CancellationToken cancellationToken)
    {
        while (!cancellationToken.IsCancellationRequested)
        {
            if (Committer.GetDelayMs(hasBacklog: !_inbox.IsEmpty) is var delayMs && delayMs <= 0)
            {
                await Committer.CommitAsync();
            }

            if (!_inbox.TryDequeue(out var item))
            {
                await _signal
                    .WaitAsync((int)Math.Max(delayMs, 0), cancellationToken)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            else if (item is SourceEvent result)
            {
                await HandleAsync(result);
            }
            else
            {
                ((Action)item)();
            }
        }

        if (Committer.HasWork)
        {
            await Committer.CommitAsync();
        }

        throw new OperationCanceledException(cancellationToken);
    }

    private async ValueTask HandleAsync(SourceEvent result)
    {
        try
        {
            var name = result.Run.TopicPartition.Topic;
            var index = result.Run.TopicPartition.Partition;
            if (Topics.GetValueOrDefault(name)?.Partitions.ElementAtOrDefault(index) is not { } partition || partition.Run != result.Run)
            {
                return;
            }

            switch (result)
            {
                case SourceEvent.Fetched fetched:
                    await CopyAsync(partition, fetched);
                    break;
                case SourceEvent.Diverged diverged:
                    Fail(partition.Topic, $"partition {index} differs from the source at offset {diverged.Offset}", canSkip: false);
                    break;
                case SourceEvent.Failed { Error: { } error }:
                    Stop(partition.Topic, $"cannot read the source: {error.TrimEnd('.')}", _pipeline.Limits.TopicRetryMs);
                    break;
                default:
                    partition.IsOutOfRange = result is SourceEvent.OutOfRange;
                    Stop(partition.Topic, null);
                    NeedsDiscovery.Set();
                    break;
            }
        }
        finally
        {
            if (result is SourceEvent.Fetched fetched)
            {
                _reader!.Release(fetched.Batches);
            }
        }
    }

    private async ValueTask CopyAsync(CopiedPartition partition, SourceEvent.Fetched fetched)
    {
        // The cleaner keeps a tombstone for at least this time. If no offset is missing, the cleaner has removed nothing.
        var topic = partition.Topic;
        if (
            fetched.TimeMs - partition.CaughtUpMs > topic.Route!.DeleteRetentionMs
            && !partition.AcceptsCompaction
            && RecordCopier.HasHoles(fetched.Batches, partition.Offset)
        )
        {
            Fail(
                topic,
                $"partition {partition.Index} was behind for longer than delete.retention.ms, so the source may have removed "
                    + $"tombstones after offset {partition.Offset}",
                canSkip: true
            );
            return;
        }

        try
        {
            Committer.Add(partition);
            var keylessBefore = topic.KeylessCount;
            await _copier.CopyAsync(partition, fetched.Batches);
            if (topic.KeylessCount > keylessBefore)
            {
                // The route has the policies of its start. A new session copies the records if either policy has changed since.
                if (!await IsCompactedAsync(topic))
                {
                    throw new TargetTopicException(topic.Name, rejection: null);
                }

                _pipeline.Log.Warning(
                    $"The compacted topic {topic.Name} has records without a key before offset {partition.Offset} of "
                        + $"partition {partition.Index}. They are left out, as compaction would remove them."
                );
            }

            partition.ObserveEnd(fetched.End, fetched.TimeMs);
        }
        catch (UnreadableBatchException unreadable)
        {
            throw Reject(topic, $"partition {partition.Index} of the source: {unreadable.Message}");
        }
        catch (BarnabasException failure) when (_writer.RecordFailure is null && FindRejection(failure, topic.Target) is { } rejected)
        {
            throw rejected;
        }
    }

    /// <summary>Returns null unless the failure is permanent and concerns only one data topic.</summary>
    private TargetTopicException? FindRejection(BarnabasException failure, string? target) =>
        failure.Error
            is ErrorCode.TopicAuthorizationFailed
                or ErrorCode.MessageTooLarge
                or ErrorCode.RecordListTooLarge
                or ErrorCode.PolicyViolation
                or ErrorCode.InvalidRecord
                or ErrorCode.InvalidTimestamp
                or ErrorCode.InvalidTopicException
                or ErrorCode.UnsupportedCompressionType
        && Topics.Values.FirstOrDefault(topic => topic.Target == target) is { } rejected
            ? Reject(
                rejected,
                $"the target rejects a record: {(_writer.RecordFailure?.Message ?? failure.Message).TrimEnd('.')}"
                    + GetRemedy(failure.Error),
                isOversized: failure.Error == ErrorCode.MessageTooLarge && _writer.RecordFailure is not null
            )
            : null;

    private static string GetRemedy(ErrorCode error) =>
        error switch
        {
            ErrorCode.MessageTooLarge or ErrorCode.RecordListTooLarge => "; raise that limit in the target, or with target.KEY in the file",
            ErrorCode.InvalidTimestamp => "; raise message.timestamp.after.max.ms and message.timestamp.before.max.ms of the target topic",
            ErrorCode.InvalidRecord => "; if the record has no key, set cleanup.policy=delete on the target topic",
            _ => "",
        };

    private TargetTopicException Reject(CopiedTopic topic, string reason, bool isOversized = false) =>
        new(topic.Name, new Rejection(reason, Environment.TickCount64 + _pipeline.Limits.TopicRetryMs))
        {
            Oversized = isOversized ? (topic.Target, topic.LargestRecordBytes) : null,
        };
}
