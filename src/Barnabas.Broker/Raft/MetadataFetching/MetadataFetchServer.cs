using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Raft;
using Barnabas.Log;
using Barnabas.Log.Batches;
using Barnabas.Log.Segments;

namespace Barnabas.Broker.Raft.MetadataFetching;

/// <summary>
/// Serves Fetch requests for the metadata log as long polls. Owned by the metadata loop; any thread may submit a request.
/// </summary>
internal sealed class MetadataFetchServer(QuorumContext context, MetadataExecutor executor, Loop reading, Action drain, Action onUnreadable)
{
    private readonly List<MetadataFetchCall> _waiting = [];
    private bool _hasReportedError;

    /// <summary>
    /// Responds immediately if possible, and otherwise when new data arrives, the wait time ends or <see cref="CompleteNow"/> is called.
    /// </summary>
    public void Submit(MetadataFetchCall call) =>
        executor.Post(() =>
        {
            var result = Evaluate(call);
            if (result.Continues && call.From.Id >= 0 && call.From.Id != context.Node.Raft.Settings.Self.Key.Id)
            {
                // A voter's fetch may advance the high watermark.
                context.Node.Raft.OnFetch(call.From, call.Request.Offset, context.NowMs);
                drain();
                result = Evaluate(call);
            }

            if (call.MaxWaitMs <= 0 || IsReady(call, result))
            {
                Respond(call);
                return;
            }

            call.Timer = new LoopTimer(context.Loop, () => End(call));
            call.Timer.Set(call.MaxWaitMs);
            _waiting.Add(call);
        });

    /// <summary>Ends a fetch's wait and responds with what is available. Any thread may call it.</summary>
    public void CompleteNow(MetadataFetchCall call) => executor.Post(() => End(call));

    /// <summary>Responds to the waiting fetches that a change of the log, the high watermark or the leader affects.</summary>
    public void OnStateChanged()
    {
        for (var i = _waiting.Count - 1; i >= 0; i--)
        {
            if (IsReady(_waiting[i], Evaluate(_waiting[i])))
            {
                End(_waiting[i]);
            }
        }
    }

    private static bool IsReady(MetadataFetchCall call, MetadataFetchResult result) =>
        !result.Continues || call.Request.Offset < result.Log.LogEndOffset || call.HighWatermark < result.Status.HighWatermark;

    private MetadataFetchResult Evaluate(MetadataFetchCall call)
    {
        var status = context.Status;
        var replica = context.Node.Replica;
        var error = call.Request.IsValid && call.MaxWaitMs >= 0 ? status.CheckLeader(call.Request.Epoch) : ErrorCode.InvalidRequest;
        var validation =
            error == ErrorCode.None ? LogFetchValidation.Validate(call.Request, replica.Log.View, replica.LastSnapshot) : default;
        return new MetadataFetchResult(error, validation, replica.Log.View, status);
    }

    private void End(MetadataFetchCall call)
    {
        if (_waiting.Remove(call))
        {
            call.Timer!.Cancel();
            Respond(call);
        }
    }

    private void Respond(MetadataFetchCall call)
    {
        var result = Evaluate(call);
        if (!result.Continues || call.Request.Offset >= result.Log.LogEndOffset)
        {
            call.Done(result);
            return;
        }

        reading.Post(
            new ActionTask(() =>
            {
                var (error, records) = Read(result.Log, call.Request.Offset, call.MaxBytes);

                // Validate again: a node that has lost leadership in the meantime may have truncated the records that were read.
                executor.Post(() =>
                {
                    var latest = Evaluate(call);
                    call.Done(!latest.Continues ? latest : latest with { Error = error, Records = records });
                });
            })
        );
    }

    // Runs on the background loop.
    private (ErrorCode Error, byte[] Records) Read(LogView log, long offset, int maxBytes)
    {
        try
        {
            var slice = log.Slice(offset, maxBytes, ReadLimit.LogEnd, minOneBatch: true);

            // A segment that was deleted in the meantime is now below the log start offset, which the next validation reports.
            var bytes = slice.Bytes.IsEmpty ? [] : Copy(slice.Bytes);
            var verifier = new BatchVerifier(0, log.LogEndOffset);
            verifier.Append(bytes);
            if (slice.ErrorCode == ErrorCode.CorruptMessage || verifier.ValidBytes < slice.Bytes.Length)
            {
                throw new CorruptLogException($"the batch at offset {Math.Max(offset, verifier.NextOffset)} is corrupt");
            }

            return (slice.IsStale ? ErrorCode.None : slice.ErrorCode, bytes);
        }
        catch (IOException e)
        {
            if (!_hasReportedError)
            {
                _hasReportedError = true;
                context.Dependencies.Report($"cannot read the metadata log from offset {offset} for other nodes: {e.Message}");
            }

            onUnreadable();
            return (ErrorCode.KafkaStorageError, []);
        }
    }

    private static byte[] Copy(FileSlice slice)
    {
        try
        {
            var bytes = new byte[slice.Length];
            var bytesRead = slice.Data.Read(bytes, slice.Position);
            return bytes[..bytesRead];
        }
        finally
        {
            slice.Release();
        }
    }
}

/// <summary>
/// A fetch of the metadata log. Owned by the metadata loop once it is passed to <see cref="MetadataFetchServer.Submit"/>.
/// </summary>
internal sealed class MetadataFetchCall
{
    /// <summary>The fetching replica; a negative ID is an anonymous client.</summary>
    public required ReplicaKey From { get; init; }

    public required LogFetch Request { get; init; }

    /// <summary>The high watermark that the fetcher knows; <see cref="long.MaxValue"/> if its request version has no such field.</summary>
    public required long HighWatermark { get; init; }

    /// <summary>How long the fetcher waits for new data.</summary>
    public required int MaxWaitMs { get; init; }

    /// <summary>The maximum response size, unless the first batch is larger.</summary>
    public required int MaxBytes { get; init; }

    /// <summary>Receives the response once, on the metadata loop.</summary>
    public required Action<MetadataFetchResult> Done { get; init; }

    /// <summary>Set while the fetch waits.</summary>
    public LoopTimer? Timer { get; set; }
}

/// <summary>The response to a fetch of the metadata log.</summary>
/// <param name="Error">The error, if any.</param>
/// <param name="Validation">Whether the fetcher's log matches this one, diverges or needs a snapshot.</param>
/// <param name="Log">The leader's log.</param>
/// <param name="Status">The leader and the high watermark.</param>
internal sealed record MetadataFetchResult(ErrorCode Error, LogFetchValidation Validation, LogView Log, QuorumStatus Status)
{
    /// <summary>Complete batches from the fetch offset on.</summary>
    public byte[] Records { get; init; } = [];

    /// <summary>Whether the fetcher can continue from its offset, with records now or later.</summary>
    public bool Continues => Error == ErrorCode.None && Validation.Continues;
}
