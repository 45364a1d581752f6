using Barnabas.Base.Seams;

namespace Barnabas.Broker.Network;

/// <summary>The result of one attempt to send.</summary>
internal enum SendOutcome
{
    /// <summary>All completed responses have been sent.</summary>
    Sent,

    /// <summary>The socket's send buffer is full; the socket signals when it is writable.</summary>
    Blocked,

    /// <summary>The budget for this turn is used up.</summary>
    BudgetExhausted,

    /// <summary>The connection has failed.</summary>
    Broken,

    /// <summary>A file slice cannot be read, although the response already announced its length.</summary>
    FileFailed,

    /// <summary>A response that an injected fault truncated has been sent.</summary>
    Truncated,
}

/// <summary>The requests of one connection, whose responses are sent in request order. Owned by the connection's loop.</summary>
internal sealed class ReplyQueue(NetworkLoop network)
{
    /// <summary>
    /// Slices up to this size are copied into the send buffer, because one system call for header and records costs less than sendfile.
    /// </summary>
    private const int MaxCopiedSliceBytes = 16 * 1024;

    private Request? _first;
    private Request? _last;
    private bool _hasTruncated;

    /// <summary>The number of started requests whose responses are not sent yet.</summary>
    public int Count { get; private set; }

    /// <summary>The in-memory bytes of completed responses that are not sent yet.</summary>
    public int HeldBytes { get; private set; }

    /// <summary>The oldest request.</summary>
    public Request? First => _first;

    /// <summary>The newest request.</summary>
    public Request? Last => _last;

    /// <summary>Appends a started request.</summary>
    public void Add(Request request)
    {
        Count++;
        if (_last is null)
        {
            _first = request;
        }
        else
        {
            _last.NextInConnection = request;
        }

        _last = request;
    }

    /// <summary>Accounts for a completed request. Its response is sent after all earlier ones.</summary>
    public void OnCompleted(Request request) => HeldBytes += request.HasReply ? request.ReplyParts.HeldBytes : 0;

    /// <summary>Removes and returns the oldest request.</summary>
    public Request RemoveFirst()
    {
        var request = _first!;
        _first = request.NextInConnection;
        request.NextInConnection = null;
        if (_first is null)
        {
            _last = null;
        }

        Count--;
        if (request.IsDone && request.HasReply)
        {
            HeldBytes -= request.ReplyParts.HeldBytes;
        }

        return request;
    }

    /// <summary>Sends completed responses in order, until the socket blocks or <paramref name="budget"/> bytes have been sent.</summary>
    public SendOutcome Send(ITransportSocket socket, ref int budget)
    {
        while (DropSent())
        {
            if (budget <= 0)
            {
                return SendOutcome.BudgetExhausted;
            }

            var outcome =
                _first!.ReplyParts.IsAtSlice && !CanCopySlice(_first.ReplyParts, network.SendBuffer.Length)
                    ? SendSlice(socket, ref budget)
                    : SendBytes(socket, ref budget);
            if (outcome != SendOutcome.Sent)
            {
                return outcome;
            }
        }

        return _hasTruncated ? SendOutcome.Truncated : SendOutcome.Sent;
    }

    /// <summary>Returns the sent requests to the pool. Returns whether a response is ready to send.</summary>
    private bool DropSent()
    {
        var nowUs = -1L;
        while (!_hasTruncated && _first is { IsDone: true } request)
        {
            if (request.HasReply && !request.ReplyParts.IsSent)
            {
                return true;
            }

            nowUs = nowUs < 0 ? network.Loop.MeasureUs() : nowUs;
            var bytesOut = request.HasReply ? request.ReplyParts.TotalBytes : 0;
            var bytesIn = request.FrameBytes + sizeof(int);
            network.Counters.Count(
                request.ApiKey,
                bytesIn,
                bytesOut,
                nowUs - request.ReceivedUs,
                request.IsFollowerFetch,
                request.ResumedUs - request.ReceivedUs
            );
            request.Connection.Activity.Count(bytesIn, bytesOut, nowUs);
            _hasTruncated = request.HasReply && request.ReplyParts.IsTruncated;
            network.Return(RemoveFirst());
        }

        return false;
    }

    private SendOutcome SendSlice(ITransportSocket socket, ref int budget)
    {
        var (file, position, length) = _first!.ReplyParts.NextSlice;
        budget = Math.Min(budget, file.MaxBytesPerTurn);
        var wanted = Math.Min(length, budget);
        int sent;
        try
        {
            sent = socket.SendFile(file, position, wanted, more: wanted < length || !_first.ReplyParts.EndsWithNextSlice);
        }
        catch (IOException exception)
        {
            _first.ReplyParts.OnSliceFailed(exception);
            return SendOutcome.FileFailed;
        }

        if (sent == TransportResult.FileEnded)
        {
            _first.ReplyParts.OnSliceFailed(CorruptLogException.FromShortRead(file, $"before byte {position + length}"));
            return SendOutcome.FileFailed;
        }

        if (sent < 0)
        {
            return SendOutcome.Broken;
        }

        _first.ReplyParts.AdvanceSlice(sent);
        budget -= sent;
        return sent < wanted ? SendOutcome.Blocked : SendOutcome.Sent;
    }

    private SendOutcome SendBytes(ITransportSocket socket, ref int budget)
    {
        var first = _first!.ReplyParts;
        var buffer = network.SendBuffer;
        int wanted,
            sent;
        if (!first.IsAtSlice && first.NextBytes.Length >= buffer.Length)
        {
            wanted = Math.Min(first.NextBytes.Length, Math.Max(budget, 1));
            sent = socket.Send(first.NextBytes[..wanted], wanted < first.NextBytes.Length || HasMoreAfterBytes(first));
        }
        else
        {
            wanted = Gather(buffer, out var more);
            if (wanted < 0)
            {
                return SendOutcome.FileFailed;
            }

            sent = socket.Send(buffer[..wanted], more);
        }

        if (sent < 0)
        {
            return SendOutcome.Broken;
        }

        budget -= sent;
        Advance(sent);
        return sent < wanted ? SendOutcome.Blocked : SendOutcome.Sent;
    }

    /// <summary>
    /// Copies consecutive responses into the buffer, so that one system call sends them all. Returns -1 if a file cannot be read.
    /// </summary>
    private int Gather(Span<byte> buffer, out bool more)
    {
        var filled = 0;
        more = false;
        for (var request = _first; request is { IsDone: true }; request = request.NextInConnection)
        {
            if (!request.HasReply)
            {
                continue;
            }

            var copied = request.ReplyParts.CopyTo(buffer[filled..], MaxCopiedSliceBytes, out var isComplete);
            if (copied < 0)
            {
                return copied;
            }

            filled += copied;
            if (request.ReplyParts.IsTruncated)
            {
                break;
            }

            if (!isComplete)
            {
                more = true;
                break;
            }
        }

        return filled;
    }

    /// <summary>Marks bytes as sent, across one or more responses.</summary>
    private void Advance(int sent)
    {
        for (var request = _first; sent > 0; request = request!.NextInConnection)
        {
            if (request!.HasReply)
            {
                sent -= request.ReplyParts.Advance(sent);
            }
        }
    }

    private static bool CanCopySlice(Reply reply, int bufferBytes) => reply.NextSlice.Length <= Math.Min(MaxCopiedSliceBytes, bufferBytes);

    private static bool HasMoreAfterBytes(Reply reply) => reply.HasSlicesLeft;
}
