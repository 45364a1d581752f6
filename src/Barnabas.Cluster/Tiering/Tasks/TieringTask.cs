using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Tiering.Segments;

namespace Barnabas.Cluster.Tiering.Tasks;

/// <summary>
/// One activity of tiered storage. It runs one round at a time, derives the work of each round from the current state, and retries forever.
/// Owned by its loop.
/// </summary>
/// <param name="loop">The loop.</param>
/// <param name="tier">The broker's tiered storage.</param>
/// <param name="subject">The activity for the operator, as in "uploading orders-0".</param>
public abstract class TieringTask(Loop loop, TieringDependencies tier, string subject)
{
    // A leader change or the creation of the metadata topic fails a few attempts, which need no operator.
    private const int QuietFailures = 6;
    private const long InitialBackoffMs = 200,
        QuietUs = 20_000_000;

    private int _failures;
    private long _firstAttemptUs;
    private bool _isReported;

    /// <summary>Why the last round has failed, or null. Any thread may read it.</summary>
    public string? Error { get; private set; }

    protected TieringDependencies Tier => tier;

    protected ProcedureSteps Steps => field ??= new(loop, Post);

    protected virtual double MaxBackoffMs => tier.TaskIntervalMs;

    private RepeatedProcedure Rounds => field ??= new(loop, TryRoundAsync);

    /// <summary>Starts a round, now or after the current round or backoff.</summary>
    public void Request() => Rounds.Request();

    /// <summary>Ends the activity for good. A round that waits never resumes.</summary>
    public virtual void Stop()
    {
        Rounds.Stop();
        ClearError();
    }

    /// <summary>Returns the exception that ends a round, which is then retried. Any other exception reaches the loop.</summary>
    protected static Exception CreateFailure(Exception error) => new RoundFailedException(error);

    /// <summary>Does what the current state requires.</summary>
    protected abstract Procedure RunRoundAsync();

    /// <summary>Records why a round has failed.</summary>
    protected virtual void OnFailed(Exception error)
    {
        Error = error.Message;
        if (++_failures > QuietFailures || loop.NowUs - _firstAttemptUs > QuietUs)
        {
            _isReported = true;
            tier.Failures.Report(FailureKind.Tiering, subject, error);
        }
    }

    /// <summary>Runs an action in a later task of the loop, unless the activity has stopped. Thread-safe.</summary>
    protected void Post(Action action) =>
        loop.Post(
            new ActionTask(() =>
            {
                if (!Rounds.IsStopped)
                {
                    action();
                }
            })
        );

    /// <summary>Starts an operation that passes its error or null to a callback on any thread. An error fails the round.</summary>
    protected async Procedure CallAsync(Action<Action<Exception?>> start)
    {
        if (await Steps.FromCallback(start) is { } error)
        {
            throw CreateFailure(error);
        }
    }

    /// <summary>Runs blocking work on a worker. Its exception fails the round.</summary>
    protected Procedure RunAsync(TierWork kind, Action work) => CallAsync(done => tier.Workers.Run(kind, 0, work, done));

    /// <inheritdoc cref="RunAsync"/>
    protected async Procedure<T> GetAsync<T>(TierWork kind, Func<T> work)
    {
        T result = default!;
        await RunAsync(kind, () => result = work());
        return result;
    }

    protected async Procedure<RemoteSegments> ReadMetadataAsync(RemotePartition partition)
    {
        var (segments, error) = await TryReadMetadataAsync(partition);
        return error is null ? segments : throw CreateFailure(error);
    }

    protected Procedure<(RemoteSegments Segments, Exception? Error)> TryReadMetadataAsync(RemotePartition partition) =>
        Steps.FromCallback<(RemoteSegments, Exception?)>(done =>
            tier.Metadata.Read(partition, (segments, error) => done((segments, error)))
        );

    /// <summary>Commits a new state for those segments of one partition that do not have it yet, and reads the result.</summary>
    protected async Procedure<RemoteSegments> SetStateAsync(IReadOnlyList<RemoteSegment> segments, RemoteSegmentState state)
    {
        RemoteSegment[] changed = [.. segments.Where(segment => segment.State < state).Select(segment => segment with { State = state })];
        await (changed.Length == 0 ? Steps.YieldAsync() : CallAsync(done => tier.Metadata.Write(changed, done)));
        return await ReadMetadataAsync(segments[0].Partition);
    }

    /// <summary>Deletes the objects of segments whose deletion has started, and records that.</summary>
    protected async Procedure<RemoteSegments> FinishDeletionAsync(IReadOnlyList<RemoteSegment> segments)
    {
        await CallAsync(done => tier.Workers.Run(TierWork.Maintenance, 0, Delete, error =>
            {
                if (error is not null)
                {
                    tier.Count(segments[0].Partition, TierOperation.Delete, 0, error);
                }

                done(error);
            }));
        return await SetStateAsync(segments, RemoteSegmentState.DeleteFinished);

        void Delete()
        {
            // In an unmounted directory, every deletion would appear to succeed.
            tier.VerifyStore();
            foreach (var segment in segments)
            {
                tier.Objects.Delete(segment);
                tier.Count(segment.Partition, TierOperation.Delete, 0, null);
            }
        }
    }

    private async Procedure<long?> TryRoundAsync()
    {
        _firstAttemptUs = _failures == 0 ? loop.NowUs : _firstAttemptUs;
        try
        {
            await RunRoundAsync();
            ClearError();
            return null;
        }
        catch (RoundFailedException e)
        {
            var earlierFailures = _failures;
            OnFailed(e.InnerException!);
            return new RetryBackoff(InitialBackoffMs, MaxBackoffMs).GetDelayMs(earlierFailures);
        }
    }

    private void ClearError()
    {
        if (_isReported)
        {
            _isReported = false;
            tier.Failures.Resolve(FailureKind.Tiering, subject);
        }

        _failures = 0;
        Error = null;
    }

    private sealed class RoundFailedException(Exception cause) : Exception(cause.Message, cause);
}
