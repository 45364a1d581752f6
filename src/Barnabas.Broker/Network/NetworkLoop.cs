using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Broker.Framing;
using Barnabas.Broker.Quotas;
using Barnabas.Broker.Security.Tls;

namespace Barnabas.Broker.Network;

/// <summary>
/// What a network's connections on one loop share: the read and send buffers, the request pool, and the lists of connections with pending
/// work. Owned by the loop, except for members that allow any thread.
/// </summary>
internal sealed class NetworkLoop
{
    private const int SendBufferBytes = 64 * 1024;

    [ThreadStatic]
    private static byte[]? _sendBuffer;

    private readonly NetworkServer _server;
    private readonly Stack<Request> _requests = new();
    private readonly List<Connection> _dirty = [];
    private readonly List<Connection> _stalled = [];
    private readonly List<Connection> _deferred = [];
    private readonly ActionTask _resumeTask;
    private readonly WakeTask _wake;
    private readonly ActionTimer _idleTimer;
    private readonly ActionTimer _pauseTimer;
    private TlsHandshakes? _handshakes;
    private Connection? _oldest;
    private Connection? _newest;
    private Action? _whenEmpty;

    public NetworkLoop(NetworkServer server, Loop loop)
    {
        _server = server;
        Loop = loop;
        _resumeTask = new ActionTask(ResumeDeferred);
        _wake = new WakeTask(this);
        _idleTimer = new ActionTimer(CloseIdle);
        _pauseTimer = new ActionTimer(ClosePaused);
        loop.TurnEnd = EndTurn;
    }

    public Loop Loop { get; }

    /// <summary>The read buffer of this loop's connections.</summary>
    public ReadBlock Block { get; } = new();

    /// <summary>The tasks that the requests of one read have for other loops.</summary>
    public TaskBatch Batch { get; } = new();

    /// <summary>Counts the requests that this loop has served.</summary>
    public RequestCounters Counters { get; } = new();

    public NetworkLimits Limits => _server.Limits;

    public RequestAdmission Admission => _server.Admission;

    /// <summary>The client quotas; null if none apply to this network.</summary>
    public ClientQuotas? Quotas => _server.Quotas;

    /// <summary>Increases with each turn, so that a connection knows when to reset its per-turn budgets.</summary>
    public long TurnNumber { get; private set; }

    /// <summary>The number of connections on this loop.</summary>
    public int Count { get; private set; }

    /// <summary>The TLS handshakes in progress on this loop.</summary>
    public TlsHandshakes Handshakes => _handshakes ??= new TlsHandshakes(_server, Loop);

    /// <summary>
    /// The buffer in which small responses are coalesced. There is one per thread, because it holds nothing between two sends.
    /// </summary>
    public Span<byte> SendBuffer => _sendBuffer ??= GC.AllocateUninitializedArray<byte>(SendBufferBytes, pinned: true);

    public void Add(Connection connection)
    {
        Loop.CheckOwned();
        Count++;
        Append(connection);
        if (_oldest == connection)
        {
            ArmIdleTimer();
        }
    }

    /// <summary>Calls an action for each connection. The action must not close or use the connection.</summary>
    public void VisitConnections(Action<Connection> visit)
    {
        Loop.CheckOwned();
        for (var connection = _oldest; connection is not null; connection = connection.Newer)
        {
            visit(connection);
        }
    }

    /// <summary>Marks a connection as the most recently used.</summary>
    public void Touch(Connection connection)
    {
        Loop.CheckOwned();
        if (_newest != connection)
        {
            Unlink(connection);
            Append(connection);
        }
        else
        {
            connection.LastUsedUs = Loop.NowUs;
        }
    }

    /// <summary>Removes a closed connection.</summary>
    public void Remove(Connection connection, string? reason)
    {
        Loop.CheckOwned();
        Unlink(connection);
        Count--;
        _stalled.Remove(connection);
        _server.OnClosed(connection, reason);
        if (Count == 0)
        {
            Loop.Timers.Cancel(_idleTimer);
            Loop.Timers.Cancel(_pauseTimer);
            _whenEmpty?.Invoke();
            _whenEmpty = null;
        }
    }

    /// <summary>Resumes the connection at the end of this turn.</summary>
    public void MarkDirty(Connection connection)
    {
        Loop.CheckOwned();
        if (!connection.IsDirty)
        {
            connection.IsDirty = true;
            _dirty.Add(connection);
        }
    }

    /// <summary>Schedules a connection for the next turn, because it has used its budget for this one.</summary>
    public void DeferToNextTurn(Connection connection)
    {
        Loop.CheckOwned();
        _deferred.Add(connection);
        if (_deferred.Count == 1)
        {
            Loop.Post(_resumeTask);
        }
    }

    /// <summary>Suspends the connection until the shared limits have capacity.</summary>
    /// <param name="connection">The connection.</param>
    /// <param name="growsFrame">Whether it needs a larger buffer, for which the capacity below the limit was too small.</param>
    public void Stall(Connection connection, bool growsFrame = false)
    {
        Loop.CheckOwned();
        if (!connection.IsStalled)
        {
            connection.IsStalled = true;
            _stalled.Add(connection);
        }

        // The limits are checked again after requesting a wake-up, so that capacity that is released concurrently is not missed.
        Admission.AnnounceWaiting();
        if (growsFrame ? !Admission.HasFrameOverLimit : !Admission.IsAtByteLimit && !Admission.IsAtRequestLimit)
        {
            WakeStalled();
        }
    }

    /// <summary>Schedules a check for abandoned requests, even if memory is ample, because another loop may use it up.</summary>
    public void WatchIncompleteFrames()
    {
        if (!_pauseTimer.IsSet)
        {
            Loop.Timers.Set(_pauseTimer, Loop.NowUs + NetworkLimits.MaxRequestPauseUs);
        }
    }

    /// <summary>Resumes the stalled connections. Any thread may call it.</summary>
    public void WakeStalled() => _wake.PostOnce();

    public Request Rent() => _requests.TryPop(out var request) ? request : new Request();

    /// <summary>Returns a finished request to the pool.</summary>
    public void Return(Request request)
    {
        Loop.CheckOwned();
        request.Clear();
        if (request.IsReusable && _requests.Count < NetworkLimits.MaxPooledRequests)
        {
            _requests.Push(request);
        }
    }

    /// <inheritdoc cref="NetworkServer.OnProtocolMismatch"/>
    public void ReportProtocolMismatch(Connection connection, string mismatch) => _server.OnProtocolMismatch(connection, mismatch);

    /// <inheritdoc cref="RejectedConnectionLog.Add(Connection, string)"/>
    public void ReportRejection(Connection connection, string reason) => _server.Rejections.Add(connection, reason);

    /// <summary>Logs an unexpected exception, which indicates a bug.</summary>
    public void ReportError(string message, Exception exception) => _server.OnError(message, exception);

    /// <summary>
    /// Starts no more requests and closes each connection after its last response; then calls <paramref name="whenEmpty"/>.
    /// </summary>
    public void Drain(Action whenEmpty)
    {
        Loop.CheckOwned();
        _handshakes?.CloseAll();
        if (Count == 0)
        {
            whenEmpty();
            return;
        }

        _whenEmpty = whenEmpty;
        for (var connection = _oldest; connection is not null; )
        {
            var next = connection.Newer;
            connection.Drain();
            connection = next;
        }
    }

    /// <summary>Closes all connections immediately.</summary>
    public void CloseAll()
    {
        Loop.CheckOwned();
        while (_oldest is not null)
        {
            _oldest.Close(null);
        }
    }

    private void EndTurn()
    {
        for (var i = 0; i < _dirty.Count; i++)
        {
            var connection = _dirty[i];
            connection.IsDirty = false;
            connection.Advance();
        }

        _dirty.Clear();
        TurnNumber++;
        if (Count == 0)
        {
            Block.Release();
        }
    }

    private void ResumeDeferred()
    {
        // Connections that are deferred again during this pass wait for the next turn.
        var count = _deferred.Count;
        for (var i = 0; i < count; i++)
        {
            MarkDirty(_deferred[i]);
        }

        _deferred.RemoveRange(0, count);
    }

    private void RetryStalled()
    {
        foreach (var connection in _stalled)
        {
            connection.IsStalled = false;
            MarkDirty(connection);
        }

        _stalled.Clear();
    }

    private void Append(Connection connection)
    {
        connection.LastUsedUs = Loop.NowUs;
        connection.Older = _newest;
        connection.Newer = null;
        if (_newest is null)
        {
            _oldest = connection;
        }
        else
        {
            _newest.Newer = connection;
        }

        _newest = connection;
    }

    private void Unlink(Connection connection)
    {
        if (connection.Older is null)
        {
            _oldest = connection.Newer;
        }
        else
        {
            connection.Older.Newer = connection.Newer;
        }

        if (connection.Newer is null)
        {
            _newest = connection.Older;
        }
        else
        {
            connection.Newer.Older = connection.Older;
        }

        connection.Older = null;
        connection.Newer = null;
    }

    private void ClosePaused()
    {
        var connections = new List<Connection>();
        VisitConnections(connections.Add);
        foreach (var connection in connections.Where(each => each.IsAwaitingRestOfFrame))
        {
            if (connection.MayStallOthers && Loop.NowUs - connection.LastPartialUs >= NetworkLimits.MaxRequestPauseUs)
            {
                connection.Reject("it stopped sending in the middle of a request whose share of queued.max.request.bytes is needed");
            }
            else
            {
                WatchIncompleteFrames();
            }
        }
    }

    private void CloseIdle()
    {
        var deadlineUs = Loop.NowUs - MaxIdleUs;
        while (_oldest is not null && _oldest.LastUsedUs <= deadlineUs)
        {
            if (_oldest.IsClientWaiting)
            {
                Touch(_oldest);
            }
            else
            {
                _oldest.Close("idle for longer than connections.max.idle.ms");
            }
        }

        ArmIdleTimer();
    }

    // The largest configurable timeouts would overflow in microseconds.
    private long MaxIdleUs => Math.Min(Limits.MaxIdleMs, long.MaxValue / 4000) * 1000;

    private void ArmIdleTimer()
    {
        if (_oldest is not null && Limits.MaxIdleMs > 0)
        {
            Loop.Timers.Set(_idleTimer, _oldest.LastUsedUs + MaxIdleUs);
        }
    }

    /// <summary>Wakes the stalled connections, coalescing repeated wake-ups. Owned by the loop; any thread may post it.</summary>
    private sealed class WakeTask(NetworkLoop network) : LoopTask
    {
        private int _queued;

        public void PostOnce()
        {
            if (Interlocked.Exchange(ref _queued, 1) == 0)
            {
                network.Loop.Post(this);
            }
        }

        public override void Run()
        {
            Volatile.Write(ref _queued, 0);
            network.RetryStalled();
        }
    }
}
