using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Raft;
using Barnabas.Log;
using Barnabas.Log.Segments;

namespace Barnabas.Broker.Raft;

/// <summary>
/// Gives the metadata log to the nodes that follow it: where there is nothing new, the answer waits. Owned by the metadata loop; any thread
/// may ask.
/// </summary>
internal sealed class LogFetches(QuorumContext context, MetadataExecutor executor, Loop reading, Action drain)
{
    private readonly List<LogFetchCall> _waiting = [];
    private bool _hasToldFault;

    /// <summary>Answers a call: at once, or when there is something new, its time is over or it is hurried.</summary>
    public void Ask(LogFetchCall call) => executor.Post(() =>
    {
        var answer = Judge(call);
        if (answer.Continues && call.From.Id >= 0 && call.From.Id != context.Node.Raft.Setup.Self.Key.Id)
        {
            // Where it is a voter, that may commit something.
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

    /// <summary>Who asked waits no longer: it is answered with what there is. Any thread.</summary>
    public void Hurry(LogFetchCall call) => executor.Post(() => End(call));

    /// <summary>The log, the high watermark or the leader may have changed: who waits for that is answered.</summary>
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

            // Judged again: who has lost the lead meanwhile may have cut off what was being read.
            executor.Post(() =>
            {
                var now = Judge(call);
                call.Done(!now.Continues ? now : now with { Error = error, Records = records });
            });
        }));
    }

    // Beside the metadata loop.
    private (ErrorCode Error, byte[] Records) Read(LogView log, long offset, int bytesMax)
    {
        try
        {
            var slice = log.Slice(offset, bytesMax, ReadLimit.LogEnd, minOneBatch: true);

            // A segment that went meanwhile lies before the log's start now, and the next judgement says so.
            return slice.Bytes.IsEmpty ? (slice.IsStale ? ErrorCode.None : slice.ErrorCode, []) : (ErrorCode.None, Copy(slice.Bytes));
        }
        catch (IOException e)
        {
            if (!_hasToldFault)
            {
                _hasToldFault = true;
                context.Setup.Report($"other nodes cannot be given the metadata log from offset {offset} on: {e.Message}");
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

/// <summary>One fetch of the metadata log. Owned by the metadata loop from <see cref="LogFetches.Ask"/> on.</summary>
internal sealed class LogFetchCall
{
    /// <summary>Who asks; an id below 0 is nobody in particular.</summary>
    public required ReplicaKey From { get; init; }

    public required LogFetch Asked { get; init; }

    /// <summary>The high watermark that the asker knows; the largest number for who does not say.</summary>
    public required long HighWatermark { get; init; }

    /// <summary>How long the asker waits for something new.</summary>
    public required int MaxWaitMs { get; init; }

    /// <summary>How much the asker takes, unless the first batch is larger.</summary>
    public required int BytesMax { get; init; }

    /// <summary>Takes the answer on the metadata loop, once.</summary>
    public required Action<LogFetchAnswer> Done { get; init; }

    /// <summary>Set while the call waits.</summary>
    public LoopTimer? Timer { get; set; }
}

/// <summary>The answer to a fetch of the metadata log.</summary>
/// <param name="Error">Why there is none.</param>
/// <param name="Verdict">Whether the asker's log goes on as this one does.</param>
/// <param name="Log">This log.</param>
/// <param name="Status">Who leads, and the high watermark.</param>
internal sealed record LogFetchAnswer(ErrorCode Error, LogFetchVerdict Verdict, LogView Log, QuorumStatus Status)
{
    /// <summary>Whole batches from the asked offset on.</summary>
    public byte[] Records { get; init; } = [];

    /// <summary>True when there are records for the asker, now or later.</summary>
    public bool Continues => Error == ErrorCode.None && Verdict.Continues;
}
