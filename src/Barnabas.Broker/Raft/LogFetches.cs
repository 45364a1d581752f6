using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Raft;
using Barnabas.Log;
using Barnabas.Log.Segments;

namespace Barnabas.Broker.Raft;

/// <summary>
/// Serves Fetch requests for the metadata log as long polls. Owned by the metadata loop; any thread may submit a request.
/// </summary>
internal sealed class LogFetches(QuorumContext context, MetadataExecutor executor, Loop reading, Action drain)
{
    private readonly List<LogFetchCall> _waiting = [];
    private bool _hasToldFault;

    /// <summary>
    /// Responds immediately if possible, and otherwise when new data arrives, the wait time ends or <see cref="Hurry"/> is called.
    /// </summary>
    public void Ask(LogFetchCall call) => executor.Post(() =>
    {
        var answer = Judge(call);
        if (answer.Continues && call.From.Id >= 0 && call.From.Id != context.Node.Raft.Setup.Self.Key.Id)
        {
            // A voter's fetch may advance the high watermark.
            context.Node.Raft.Fetched(call.From, call.Asked.Offset, context.NowMs);
            drain();
            answer = Judge(call);
        }

        if (call.MaxWaitMs <= 0 || IsNews(call, answer))
        {
            Answer(call);
            return;
        }

        call.Timer = new LoopTimer(context.Loop, () => End(call));
        call.Timer.Set(call.MaxWaitMs);
        _waiting.Add(call);
    });

    /// <summary>Ends a fetch's wait and responds with what is available. Any thread may call it.</summary>
    public void Hurry(LogFetchCall call) => executor.Post(() => End(call));

    /// <summary>Responds to the waiting fetches that a change of the log, the high watermark or the leader affects.</summary>
    public void Moved()
    {
        for (var i = _waiting.Count - 1; i >= 0; i--)
        {
            if (IsNews(_waiting[i], Judge(_waiting[i])))
            {
                End(_waiting[i]);
            }
        }
    }

    private static bool IsNews(LogFetchCall call, LogFetchAnswer answer) =>
        !answer.Continues || call.Asked.Offset < answer.Log.LogEndOffset || call.HighWatermark < answer.Status.HighWatermark;

    private LogFetchAnswer Judge(LogFetchCall call)
    {
        var (status, replica) = (context.Status, context.Node.Replica);
        var error = call.Asked.IsPossible && call.MaxWaitMs >= 0 ? status.CheckLeads(call.Asked.Epoch) : ErrorCode.InvalidRequest;
        var verdict = error == ErrorCode.None ? LogFetchVerdict.Of(call.Asked, replica.Log.View, replica.LastSnapshot) : default;
        return new LogFetchAnswer(error, verdict, replica.Log.View, status);
    }

    private void End(LogFetchCall call)
    {
        if (_waiting.Remove(call))
        {
            call.Timer!.Cancel();
            Answer(call);
        }
    }

    private void Answer(LogFetchCall call)
    {
        var answer = Judge(call);
        if (!answer.Continues || call.Asked.Offset >= answer.Log.LogEndOffset)
        {
            call.Done(answer);
            return;
        }

        reading.Post(new ActionTask(() =>
        {
            var (error, records) = Read(answer.Log, call.Asked.Offset, call.BytesMax);

            // Validate again: a node that has lost leadership in the meantime may have truncated the records that were read.
            executor.Post(() =>
            {
                var now = Judge(call);
                call.Done(!now.Continues ? now : now with { Error = error, Records = records });
            });
        }));
    }

    // Runs on the background loop.
    private (ErrorCode Error, byte[] Records) Read(LogView log, long offset, int bytesMax)
    {
        try
        {
            var slice = log.Slice(offset, bytesMax, ReadLimit.LogEnd, minOneBatch: true);

            // A segment that was deleted in the meantime is now below the log start offset, which the next validation reports.
            return slice.Bytes.IsEmpty ? (slice.IsStale ? ErrorCode.None : slice.ErrorCode, []) : (ErrorCode.None, Copy(slice.Bytes));
        }
        catch (IOException e)
        {
            if (!_hasToldFault)
            {
                _hasToldFault = true;
                context.Setup.Report($"cannot read the metadata log from offset {offset} for other nodes: {e.Message}");
            }

            return (ErrorCode.KafkaStorageError, []);
        }
    }

    private static byte[] Copy(FileSlice slice)
    {
        try
        {
            var bytes = new byte[slice.Length];
            var there = slice.Data.Read(bytes, slice.Position);
            return bytes[..there];
        }
        finally
        {
            slice.Release();
        }
    }
}

/// <summary>A fetch of the metadata log. Owned by the metadata loop once it is passed to <see cref="LogFetches.Ask"/>.</summary>
internal sealed class LogFetchCall
{
    /// <summary>The fetching replica; a negative ID is an anonymous client.</summary>
    public required ReplicaKey From { get; init; }

    public required LogFetch Asked { get; init; }

    /// <summary>The high watermark that the fetcher knows; the maximum value if its request version has no such field.</summary>
    public required long HighWatermark { get; init; }

    /// <summary>How long the fetcher waits for new data.</summary>
    public required int MaxWaitMs { get; init; }

    /// <summary>The maximum response size, unless the first batch is larger.</summary>
    public required int BytesMax { get; init; }

    /// <summary>Receives the response once, on the metadata loop.</summary>
    public required Action<LogFetchAnswer> Done { get; init; }

    /// <summary>Set while the fetch waits.</summary>
    public LoopTimer? Timer { get; set; }
}

/// <summary>The response to a fetch of the metadata log.</summary>
/// <param name="Error">The error, if any.</param>
/// <param name="Verdict">Whether the fetcher's log matches this one, diverges or needs a snapshot.</param>
/// <param name="Log">The leader's log.</param>
/// <param name="Status">The leader and the high watermark.</param>
internal sealed record LogFetchAnswer(ErrorCode Error, LogFetchVerdict Verdict, LogView Log, QuorumStatus Status)
{
    /// <summary>Complete batches from the fetch offset on.</summary>
    public byte[] Records { get; init; } = [];

    /// <summary>Whether the fetcher can continue from its offset, with records now or later.</summary>
    public bool Continues => Error == ErrorCode.None && Verdict.Continues;
}
