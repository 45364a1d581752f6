using System.Buffers.Binary;
using System.Security.Authentication;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Loops;
using Barnabas.Messages;

namespace Barnabas.Client.Connections;

/// <summary>
/// One connection to a broker, from its making to its end: a thread that connects and writes, and one that reads, both blocking. Calls come
/// from the client's loop, which owns the counters; the queues between loop and threads are under a lock. Whoever has set <c>_isWriting</c>
/// owns output and stream: the writer thread, or the loop, which writes a small request itself when nothing else is out.
/// </summary>
internal sealed class Connection
{
    private const int WriteBytes = 128 * 1024;

    private readonly object _lock = new();
    private readonly Queue<ConnectionCall> _waiting = new(), _sent = new();
    private readonly Loop _loop;
    private readonly ConnectionSettings _settings;
    private readonly Transport _transport = new();
    private readonly int _turn, _faults;
    private readonly bool _isLoginMissed;
    private readonly Action<Connection> _ended;
    private readonly LoopTimer _connectLimit;
    private readonly List<ConnectionCall> _unanswered = [];
    private readonly ByteWriter _output = new(WriteBytes);
    private Connection? _predecessor;
    private Stream? _stream;
    private int _lastCorrelationId;
    private long _throttledUntilUs, _waitsSinceUs, _parkMs;
    private bool _isFinishing, _isWriting;
    private volatile bool _hasAnswered;

    /// <summary>Begins to connect. On the loop.</summary>
    /// <param name="broker">Where to.</param>
    /// <param name="loop">Gets the calls back.</param>
    /// <param name="settings">The client's.</param>
    /// <param name="turn">Which of the host's addresses is tried first.</param>
    /// <param name="faults">How many connections before this one were of no use.</param>
    /// <param name="isLoginMissed">True where the last one was closed at its first request.</param>
    /// <param name="predecessor">What has to be answered before this one begins, so that requests keep their order.</param>
    /// <param name="ended">Called on the loop when it is over, before its calls come back.</param>
    public Connection(
        BrokerAddress broker, Loop loop, ConnectionSettings settings, int turn, int faults, bool isLoginMissed, Connection? predecessor,
        Action<Connection> ended)
    {
        Broker = broker;
        _loop = loop;
        _settings = settings;
        (_turn, _faults, _isLoginMissed) = (turn, faults, isLoginMissed);
        _predecessor = predecessor;
        _ended = ended;
        LastUsedUs = loop.NowUs;
        var limitMs = settings.ConnectTimeoutMs + (predecessor is null ? 0L : settings.RequestTimeoutMs);
        _connectLimit = new LoopTimer(loop, () => Expire(_connectLimit!, limitMs, DescribeSetup(settings.ConnectTimeoutMs)));
        _connectLimit.Set(limitMs);
        new Thread(RunWriter) { Name = $"barnabas to {broker}", IsBackground = true }.Start();
    }

    public BrokerAddress Broker { get; }

    /// <summary>Set once the handshake is over. Any thread.</summary>
    public ServedApis? Served { get; private set; }

    /// <summary>False while it has been of no use. Any thread.</summary>
    public bool HasAnswered => _hasAnswered;

    /// <summary>Why it is over; null while it is not. Any thread.</summary>
    public CallFault? Fault { get; private set; }

    /// <summary>When the broker will want to know again who the client is, monotonic microseconds. Any thread.</summary>
    public long RenewAtUs { get; private set; } = long.MaxValue;

    /// <summary>Calls that have not come back. The loop's.</summary>
    public int Outstanding { get; private set; }

    /// <summary>When a call last went or came, monotonic microseconds. The loop's.</summary>
    public long LastUsedUs { get; private set; }

    /// <summary>Until when the broker has asked for no further request (KIP-219), monotonic microseconds. Any thread.</summary>
    public long ThrottledUntilUs => Math.Max(Volatile.Read(ref _throttledUntilUs), _predecessor?.ThrottledUntilUs ?? 0);

    /// <summary>True when calls are outstanding and the broker, without throttling them, has been silent for a while. The loop's.</summary>
    public bool IsOverdue =>
        Outstanding > 0 && (_loop.NowUs - Math.Max(_waitsSinceUs, ThrottledUntilUs)) / 1000 >= _parkMs + _settings.OverdueMs;

    /// <summary>Has the next call open a new connection, which begins when this one has all its responses. On the loop.</summary>
    public void Retire() => RenewAtUs = 0;

    /// <summary>Which step of the connection setup has not finished in so many milliseconds, and what to check. Any thread.</summary>
    public string DescribeSetup(long elapsedMs) => _transport.Stage switch
    {
        TransportStage.Resolving => $"the DNS lookup of {Broker.Host} did not finish within {elapsedMs} ms",
        TransportStage.Connecting => $"no connection within {elapsedMs} ms: is the broker up, and is it the right port?",
        TransportStage.TlsHandshake => $"the broker accepted the connection, but the TLS handshake did not finish within {elapsedMs} ms: "
            + "the broker or the network is slow; raise socket.connection.setup.timeout.ms",
        _ => $"the broker accepted the connection, but did not finish the {(_settings.Sasl is null ? "ApiVersions" : "SASL")} handshake "
            + $"within {elapsedMs} ms: it is overloaded or hangs, or this is not a Kafka port",
    };

    /// <summary>Gives a call to the connection, which need not be made yet. On the loop.</summary>
    /// <param name="call">Comes back when it is answered or the connection is over.</param>
    /// <param name="patienceMs">Without an answer for so long the connection is closed: one that is mute looks like one that is gone.</param>
    public void Send(ConnectionCall call, long patienceMs)
    {
        _loop.CheckOwned();
        call.Connection = this;
        call.Fault = null;
        call.WasSent = false;
        if (Outstanding++ == 0)
        {
            (_waitsSinceUs, _parkMs) = (_loop.NowUs, 0);
        }

        // Patience beyond the request timeout is time for which the broker may park the request, as it does with a fetch.
        _parkMs = Math.Max(_parkMs, patienceMs - _settings.RequestTimeoutMs);
        LastUsedUs = _loop.NowUs;
        call.PatienceMs = patienceMs;
        call.Patience ??= new LoopTimer(_loop, () => call.Connection.Expire(call));
        call.Patience.Set(patienceMs);
        bool isLost, isAlone;
        lock (_lock)
        {
            isLost = Fault is not null;
            if (!isLost)
            {
                _waiting.Enqueue(call);
            }

            // With no answer outstanding the socket has room for a small request: writing it cannot block, and wakes no thread.
            isAlone = !isLost && call.IsSmall && _stream is not null && !_isWriting && _sent.Count == 0 && _waiting.Count == 1
                && ThrottleLeftMs() == 0;
            if (isAlone)
            {
                _isWriting = true;
            }
            else
            {
                Monitor.PulseAll(_lock);
            }
        }

        if (isAlone)
        {
            WriteWaiting();
        }
        else if (isLost)
        {
            Return(call, Fault);
        }
    }

    /// <summary>Ends the connection; all that is not answered comes back with the fault. Any thread; later ones change nothing.</summary>
    public void Close(CallFault fault)
    {
        ConnectionCall[] left;
        lock (_lock)
        {
            if (Fault is not null)
            {
                return;
            }

            Fault = fault;
            left = [.. _sent, .. _waiting];
            _sent.Clear();
            _waiting.Clear();
            Monitor.PulseAll(_lock);
        }

        _transport.Dispose();
        _predecessor?.Close(fault);
        _loop.PostOrRun(new ActionTask(() =>
        {
            _connectLimit.Cancel();
            _ended(this);
        }));
        foreach (var call in left)
        {
            Return(call, fault);
        }
    }

    /// <summary>A call is back on the loop.</summary>
    public void Took(ConnectionCall call)
    {
        _loop.CheckOwned();
        Check.That(ReferenceEquals(call.Connection, this) && Outstanding > 0);
        Outstanding--;
        LastUsedUs = _waitsSinceUs = _loop.NowUs;
    }

    private void Expire(ConnectionCall call) => Expire(
        call.Patience!, call.PatienceMs,
        Served is null ? DescribeSetup(call.PatienceMs)
            : $"no answer to {call.Api} in time: the broker is overloaded, or the network swallows packets",
        ErrorCode.RequestTimedOut);

    /// <summary>
    /// Closes the connection, unless it was throttled: the broker reads nothing then, so a timeout counts from the end of that.
    /// </summary>
    private void Expire(LoopTimer timer, long timeoutMs, string text, ErrorCode error = ErrorCode.NetworkException)
    {
        if (ThrottledUntilUs is > 0 and var untilUs && timeoutMs + ((untilUs - _loop.NowUs) / 1000) is > 0 and var leftMs)
        {
            timer.Set(leftMs);
        }
        else
        {
            Close(new CallFault(error, text));
        }
    }

    private int ThrottleLeftMs() => Volatile.Read(ref _throttledUntilUs) is > 0 and var untilUs
        ? (int)Math.Clamp((untilUs - _loop.MeasureUs() + 999) / 1000, 0, int.MaxValue)
        : 0;

    /// <summary>Gives a call back. What the loop throws is a bug, not a fault of this connection, and must not end as one.</summary>
    private void Return(ConnectionCall call, CallFault? fault)
    {
        call.Fault = fault;
        try
        {
            _loop.PostOrRun(call);
        }
        catch (Exception error) when (error is not CheckFailedException)
        {
            Check.That(false, $"the client's loop threw: {error}");
        }
    }

    /// <summary>Waits until all is answered, then closes. On the successor's thread, after the loop has stopped to send here.</summary>
    private void Finish()
    {
        lock (_lock)
        {
            _isFinishing = true;
            while (Fault is null && _waiting.Count + _sent.Count > 0)
            {
                Monitor.Wait(_lock);
            }
        }

        Close(new CallFault(ErrorCode.NetworkException, "the connection was renewed") { IsPlanned = true });
    }

    private void RunWriter()
    {
        try
        {
            Connect();
            while (BeginWriting())
            {
                WriteWaiting();
            }
        }
        catch (Exception error) when (error is not CheckFailedException)
        {
            var wasTurnedAway = Served is null && Fault is null && error is IOException or MalformedException;
            Close(wasTurnedAway && new PortLook(_transport, Broker, _turn, _settings).Misfit() is { } misfit
                ? new CallFault(ErrorCode.SaslAuthenticationFailed, misfit, error) : FaultOf(error));
        }

        _stream?.Dispose();
        _output.Dispose();
    }

    private void Connect()
    {
        _predecessor?.Finish();
        _predecessor = null;
        var stream = _transport.Open(Broker, _turn, _settings.Tls);
        var frames = new FrameReader(stream, Handshake.AnswerBytesMax);
        using (var handshake = new Handshake(stream, frames, _settings))
        {
            Served = handshake.Run(_isLoginMissed);

            // Well before the end, since the broker answers nothing afterwards.
            var lifetimeMs = handshake.SessionLifetimeMs;
            RenewAtUs = lifetimeMs > 0 ? _loop.MeasureUs() + (lifetimeMs * 850) : long.MaxValue;
        }

        frames.Allow(_settings.AnswerBytesMax);

        _loop.PostOrRun(new ActionTask(_connectLimit.Cancel));
        new Thread(() => RunReader(frames)) { Name = $"barnabas from {Broker}", IsBackground = true }.Start();
        lock (_lock)
        {
            _stream = stream;
        }
    }

    /// <summary>Waits until there is something to write and nobody else writes. False when the connection is closed.</summary>
    private bool BeginWriting()
    {
        lock (_lock)
        {
            while (_isWriting || (Fault is null && (_waiting.Count == 0 || ThrottleLeftMs() > 0)))
            {
                Monitor.Wait(_lock, _isWriting || _waiting.Count == 0 ? Timeout.Infinite : ThrottleLeftMs());
            }

            return _isWriting = Fault is null;
        }
    }

    /// <summary>Writes what waits, up to a bound, and lets go. By whoever has begun to write.</summary>
    private void WriteWaiting()
    {
        try
        {
            _output.Reset();
            while (_output.Length < WriteBytes && Next() is { } call)
            {
                Write(call, _output);
            }

            _stream!.Write(_output.Written);
            ReturnUnanswered(null);
        }
        catch (Exception error) when (error is not CheckFailedException)
        {
            Close(FaultOf(error));
            ReturnUnanswered(Fault);
        }

        lock (_lock)
        {
            _isWriting = false;
            if (_waiting.Count > 0 || Fault is not null)
            {
                Monitor.PulseAll(_lock);
            }
        }
    }

    private ConnectionCall? Next()
    {
        lock (_lock)
        {
            return _waiting.TryDequeue(out var call) ? call : null;
        }
    }

    private void Write(ConnectionCall call, ByteWriter output)
    {
        call.Version = Served!.Pick(call.Api, call.LowestVersion, call.HighestVersion);
        if (call.Version < 0)
        {
            Return(call, new CallFault(
                ErrorCode.UnsupportedVersion, Served.DescribeMissing(call.Api, call.LowestVersion, call.HighestVersion)));
            return;
        }

        var start = output.Length;
        output.WriteInt32(0);
        FrameCodec.WriteRequestHeader(output, call.Api, call.Version, ++_lastCorrelationId, _settings.ClientId);
        call.CorrelationId = _lastCorrelationId;
        try
        {
            call.Write(output);
        }
        catch (UnsupportedVersionException error)
        {
            output.Truncate(start);
            Return(call, new CallFault(
                ErrorCode.UnsupportedVersion,
                $"the broker supports {call.Api} only up to version {call.Version}, which cannot express this request; upgrade the broker "
                + $"({error.Message})",
                error));
            return;
        }

        BinaryPrimitives.WriteInt32BigEndian(output.At(start, sizeof(int)), output.Length - start - sizeof(int));
        lock (_lock)
        {
            if (Fault is null)
            {
                call.WasSent = true;
                if (call.HasAnswer)
                {
                    _sent.Enqueue(call);
                }
                else
                {
                    _unanswered.Add(call);
                }

                return;
            }
        }

        Return(call, Fault);
    }

    private void ReturnUnanswered(CallFault? fault)
    {
        foreach (var call in _unanswered)
        {
            Return(call, fault);
        }

        _unanswered.Clear();
    }

    private void RunReader(FrameReader frames)
    {
        try
        {
            while (true)
            {
                var frame = frames.Next();
                ConnectionCall? call;
                lock (_lock)
                {
                    if (!_sent.TryDequeue(out call))
                    {
                        throw new MalformedException("an answer without a request");
                    }

                    if (_isFinishing)
                    {
                        Monitor.PulseAll(_lock);
                    }
                }

                Read(call, frame, frames.Block);
            }
        }
        catch (Exception error) when (error is not CheckFailedException)
        {
            Close(FaultOf(error));
        }

        frames.Dispose();
    }

    private void Read(ConnectionCall call, ReadOnlySpan<byte> frame, BufferLease? block)
    {
        try
        {
            var header = new ByteReader(frame);
            var correlationId = FrameCodec.ReadResponseHeader(ref header, call.Api, call.Version);
            if (correlationId != call.CorrelationId)
            {
                throw new MalformedException($"answer {correlationId} to request {call.CorrelationId}");
            }

            if (!_hasAnswered && _faults > 0)
            {
                _settings.Information($"Reconnected to {Broker}");
            }

            _hasAnswered = true;
            call.Read(new Answer(frame, header.Position, block));
            var throttleTimeMs = call.Version >= ApiTable.Get(call.Api).FirstThrottled ? header.ReadInt32() : call.TrailingThrottleTimeMs;
            if (throttleTimeMs > 0)
            {
                Volatile.Write(ref _throttledUntilUs, Math.Max(_throttledUntilUs, _loop.MeasureUs() + (throttleTimeMs * 1000L)));
            }
        }
        catch (Exception error) when (error is not CheckFailedException)
        {
            Return(call, FaultOf(error));
            throw;
        }

        Return(call, null);
    }

    private CallFault FaultOf(Exception error) => error switch
    {
        UnsupportedVersionException => new(ErrorCode.UnsupportedVersion, error.Message, error),
        AuthenticationException => new(ErrorCode.SaslAuthenticationFailed, error.Message, error),
        MalformedException => new(ErrorCode.NetworkException, error.Message, error),
        _ when Served is null && error is IOException => new(
            HangUp, _settings.Tls is null ? "the broker ended the connection in the handshake: does the port want TLS, SASL or neither?"
                : "the broker ended the connection behind the handshake of TLS: does it want a certificate of this client (ssl.certificate.location)?", error),
        _ when !_hasAnswered && _settings.Sasl is null && error is IOException && !IsQuiet => new(
            HangUp, "the broker ends the connection at the first request: does it want a login (security.protocol, sasl.mechanism), or is this the port of a controller?", error),
        _ => new(ErrorCode.NetworkException, error.Message, error) { IsPlanned = error is IOException && IsQuiet },
    };

    private ErrorCode HangUp => _faults + 1 >= _settings.HangUpsMax ? ErrorCode.SaslAuthenticationFailed : ErrorCode.NetworkException;

    /// <summary>True when nobody waits for an answer: that it is over harms no one.</summary>
    private bool IsQuiet
    {
        get
        {
            lock (_lock)
            {
                return _sent.Count == 0;
            }
        }
    }
}
