using Barnabas.Base;
using Barnabas.Base.Failures;
using Barnabas.Broker.Schemas;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Schemas;
using Barnabas.Messages;
using Barnabas.Protocol;
using Barnabas.Registry.Rules;

namespace Barnabas.Registry;

/// <summary>Reads the current state, and commits decisions about it, with retries until a timeout. Thread-safe.</summary>
internal sealed class SchemaStore(BrokerSchemas schemas, string clusterId, RegistryLimits limits, TimeSpan timeout)
{
    private const int MaxAgeMs = 1000;
    private static readonly TimeSpan RefreshWait = TimeSpan.FromMilliseconds(500);
    private static readonly RetryBackoff Backoff = new(InitialMs: 2, MaxMs: 100);

    // Concurrent decisions of one broker would only invalidate each other.
    private readonly SemaphoreSlim _writer = new(1);

    // Parsing one request at a time bounds its memory, and leaves the other processors to the broker.
    private readonly SemaphoreSlim _parser = new(1);
    private volatile Refresh? _refresh;
    private volatile BackupCheck _backup = new(null, 0);

    public string ClusterId => clusterId;

    /// <inheritdoc cref="BrokerSchemas.FindMirror"/>
    public string? Mirror => schemas.FindMirror();

    /// <inheritdoc cref="BrokerSchemas.Image"/>
    public MetadataImage Image => schemas.Image;

    /// <summary>Returns a state that includes every change that any broker has acknowledged.</summary>
    public async Task<SchemaState> ReadAsync()
    {
        using var deadline = new CancellationTokenSource(timeout);
        return (await ReadAsync(deadline.Token)).State;
    }

    /// <summary>
    /// Returns a state that is about a second old at most, or the last known one during an outage. Returns null if a failback or a new
    /// topic may have given its IDs to other schemas.
    /// </summary>
    public async ValueTask<SchemaState?> ReadRecentAsync()
    {
        if (_refresh is not { } refresh || Environment.TickCount64 - refresh.StartMs > MaxAgeMs)
        {
            _refresh = refresh = new(Environment.TickCount64, Task.WhenAny(CatchUpAsync(), Task.Delay(RefreshWait)));
        }

        await refresh.Ended;
        var (known, source) = (schemas.Current, schemas.Source);
        return known.Source?.TopicId == source?.TopicId && (known.Source?.Settings == source?.Settings || source?.Mirror is null)
            ? known.State
            : null;
    }

    /// <summary>Runs work that parses schemas, when no other request does. The work receives its deadline.</summary>
    public async Task<T> ParseAsync<T>(Func<CancellationToken, T> work)
    {
        using var deadline = new CancellationTokenSource(timeout);
        return await ParseAsync(() => work(deadline.Token), deadline.Token);
    }

    /// <summary>Runs a decision until its records are committed directly after the state that it has seen.</summary>
    public async Task<T> WriteAsync<T>(Func<RegistryChange, T> decide)
    {
        using var deadline = new CancellationTokenSource(timeout);
        var lastError = ErrorCode.RequestTimedOut;
        var mayBeWritten = false;
        var isWriter = false;
        var includesRepairs = true;
        try
        {
            for (var attempt = 0; ; attempt++)
            {
                var snapshot = await ReadAsync(deadline.Token);
                var backup = _backup;
                var change = new RegistryChange(snapshot, clusterId, schemas.ForeignIds, backup.HighestId, limits, deadline.Token);
                var result = await ParseAsync(() => decide(change), deadline.Token);
                if (change.ListRecords() is not [_, ..] records)
                {
                    return result;
                }

                if (Mirror is { } mirror)
                {
                    throw new RegistryException(
                        RegistryError.NotPermitted,
                        $"The registry is read-only, because the mirror '{mirror}' copies {StateTopics.Schemas} into this cluster. "
                            + "Make the change on the source, or promote that topic, or exclude it from the mirror."
                    );
                }

                if (!isWriter && !(isWriter = _writer.Wait(0, deadline.Token)))
                {
                    await _writer.WaitAsync(deadline.Token);
                    isWriter = true;
                    continue;
                }

                // A new leader may have lost schemas whose IDs are in uploaded records.
                if (snapshot.Source is { LeaderEpoch: > 0 } source && source != backup.Source)
                {
                    _backup = new(source, await FindBackupIdAsync() ?? int.CreateSaturating(snapshot.State.HighestId + 1L));
                    continue;
                }

                var repairs = includesRepairs ? change.ListRepairs() : [];
                records.InsertRange(0, repairs);
                var error = await CallAsync<ErrorCode>(done => schemas.Append(snapshot, records, done)).WaitAsync(deadline.Token);
                if (error == ErrorCode.None)
                {
                    _refresh = null;
                    return result;
                }

                if (repairs is not [] && error is ErrorCode.MessageTooLarge or ErrorCode.RecordListTooLarge)
                {
                    includesRepairs = false;
                    continue;
                }

                ThrowIfPermanent(error);
                lastError = error == BrokerSchemas.Outdated ? lastError : error;
                mayBeWritten |= error != BrokerSchemas.Outdated;
                await PauseAsync(attempt, deadline.Token);
            }
        }
        // After an attempt with an unknown result, a rejection such as "already deleted" may be caused by that attempt.
        catch (Exception e) when (e is OperationCanceledException || (mayBeWritten && e is RegistryException))
        {
            throw new RegistryException(
                RegistryError.Timeout,
                $"The change to {StateTopics.Schemas} was not confirmed ({lastError.ProtocolName()}), but may take effect. "
                    + "Repeat the request."
            );
        }
        finally
        {
            if (isWriter)
            {
                _writer.Release();
            }
        }
    }

    private static void ThrowIfPermanent(ErrorCode error)
    {
        var problem = error switch
        {
            ErrorCode.InvalidConfig => "retention would delete its schemas. Set cleanup.policy=compact on that topic",
            ErrorCode.UnsupportedVersion => "its leader runs Apache Kafka or an earlier release. Move its leadership to another broker",
            ErrorCode.MessageTooLarge or ErrorCode.RecordListTooLarge => "the change is too large. Raise that topic's max.message.bytes",
            ErrorCode.InvalidReplicationFactor => "fewer brokers are running than offsets.topic.replication.factor requires to create it",
            ErrorCode.ClusterAuthorizationFailed or ErrorCode.TopicAuthorizationFailed => "this broker's principal is not authorized",
            _ => null,
        };
        if (problem is not null)
        {
            throw new RegistryException(RegistryError.StoreFailure, $"The registry cannot write to {StateTopics.Schemas}: {problem}.");
        }
    }

    private static Task<T> CallAsync<T>(Action<Action<T>> begin)
    {
        var result = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        begin(result.SetResult);
        return result.Task;
    }

    private static Task PauseAsync(int attempt, CancellationToken deadline) =>
        Task.Delay((int)Backoff.GetDelayMs(attempt, Random.Shared), deadline);

    private async Task<T> ParseAsync<T>(Func<T> work, CancellationToken deadline)
    {
        await _parser.WaitAsync(deadline);
        try
        {
            return work();
        }
        finally
        {
            _parser.Release();
        }
    }

    private async Task<int?> FindBackupIdAsync()
    {
        try
        {
            return await CallAsync(schemas.ReadBackupId).WaitAsync(timeout / 2);
        }
        catch (TimeoutException)
        {
            return null;
        }
    }

    private Task<string?> CatchUpAsync() => CallAsync<string?>(schemas.CatchUp);

    private async Task<SchemaSnapshot> ReadAsync(CancellationToken deadline)
    {
        var problem = $"cannot read {StateTopics.Schemas} in time";
        try
        {
            for (var attempt = 0; (problem = await CatchUpAsync().WaitAsync(deadline)) is not null; attempt++)
            {
                await PauseAsync(attempt, deadline);
            }

            return schemas.Current;
        }
        catch (OperationCanceledException)
        {
            throw new RegistryException(RegistryError.StoreFailure, $"The registry {problem}. Retry, or run 'barnabas doctor'.");
        }
    }

    private sealed record Refresh(long StartMs, Task Ended);

    private sealed record BackupCheck(SchemaSource? Source, int HighestId);
}
