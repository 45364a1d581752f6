using System.Buffers.Binary;
using System.Security.Authentication;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Loops;
using Barnabas.Client.OAuth;
using Barnabas.Messages;

namespace Barnabas.Client.Connections;

/// <summary>
/// One connection to a broker, with two blocking threads: one connects and writes, the other reads. The counters are owned by the client's
/// loop, and a lock guards the queues. The thread that set <c>_isWriting</c> owns the output buffer and writes to the stream: either the
/// writer thread, or the loop when it writes a small request inline.
/// </summary>
internal sealed class Connection
{
    private const int MaxWriteBytes = 128 * 1024;

    private readonly object _lock = new();
    private readonly Queue<ConnectionCall> _waiting = new(),
        _sent = new();
    private readonly Loop _loop;
    private readonly ConnectionSettings _settings;
    private readonly BrokerSocket _transport = new();
    private readonly int _addressIndex,
        _priorFailures;
    private readonly bool _probeSasl;
    private readonly Action<Connection> _onClosed;
    private readonly LoopTimer _connectTimer;
    private readonly List<ConnectionCall> _noResponseCalls = [];
    private readonly ByteWriter _output = new(MaxWriteBytes);
    private Connection? _predecessor;
    private Stream? _stream;
    private int _lastCorrelationId;
    private long _throttledUntilUs,
        _waitingSinceUs,
        _parkMs;
    private bool _isDraining,
        _isWriting;
    private volatile bool _hasResponded;

    /// <summary>Starts connecting. Call it on the loop.</summary>
    /// <param name="broker">The broker's address.</param>
    /// <param name="loop">The loop that completed calls return to.</param>
    /// <param name="settings">The client's settings.</param>
    /// <param name="addressIndex">Selects which of the host's addresses is tried first.</param>
    /// <param name="priorFailures">The number of consecutive failed connections before this one.</param>
    /// <param name="probeSasl">Whether the previous connection was closed at its first request, which suggests missing SASL.</param>
    /// <param name="predecessor">A connection to drain first, so that requests stay in order.</param>
    /// <param name="onClosed">Called on the loop when the connection closes, before its calls return.</param>
    public Connection(
        BrokerAddress broker,
        Loop loop,
        ConnectionSettings settings,
        int addressIndex,
        int priorFailures,
        bool probeSasl,
        Connection? predecessor,
        Action<Connection> onClosed
    )
    {
        Broker = broker;
        _loop = loop;
        _settings = settings;
        _addressIndex = addressIndex;
        _priorFailures = priorFailures;
        _probeSasl = probeSasl;
        _predecessor = predecessor;
        _onClosed = onClosed;
        LastUsedUs = loop.NowUs;
        var timeoutMs = settings.ConnectTimeoutMs + (predecessor is null ? 0L : settings.RequestTimeoutMs);
        _connectTimer = new LoopTimer(loop, () => Expire(_connectTimer!, timeoutMs, DescribeSetup(settings.ConnectTimeoutMs)));
        _connectTimer.Set(timeoutMs);
        ClientPlatform.Current.Connect(this, settings.ClientId);
    }

    public BrokerAddress Broker { get; }

    /// <summary>The broker's API versions; null until the handshake completes. Safe on any thread.</summary>
    public BrokerApiVersions? ApiVersions { get; private set; }

    /// <summary>Whether any response has arrived after the handshake. Safe on any thread.</summary>
    public bool HasResponded => _hasResponded;

    /// <summary>The reason why the connection closed; null while it is open. Safe on any thread.</summary>
    public CallFailure? Failure { get; private set; }

    /// <summary>When to replace the connection because its SASL session expires, in monotonic microseconds. Safe on any thread.</summary>
    public long RenewAtUs { get; private set; } = long.MaxValue;

    /// <summary>The number of calls that were passed to this connection and have not yet returned to the loop. Owned by the loop.</summary>
    public int Outstanding { get; private set; }

    /// <summary>When a call was last sent or returned, in monotonic microseconds. Owned by the loop.</summary>
    public long LastUsedUs { get; private set; }

    /// <summary>The end of the broker's throttle time (KIP-219), in monotonic microseconds. Safe on any thread.</summary>
    public long ThrottledUntilUs => Math.Max(Volatile.Read(ref _throttledUntilUs), _predecessor?.ThrottledUntilUs ?? 0);

    /// <summary>
    /// Whether a response is later than expected, not counting throttle time or the time for which the broker may park a request. Owned by
    /// the loop.
    /// </summary>
    public bool IsOverdue =>
        Outstanding > 0 && (_loop.NowUs - Math.Max(_waitingSinceUs, ThrottledUntilUs)) / 1000 >= _parkMs + _settings.OverdueMs;

    /// <summary>Makes the next call open a new connection, which starts after this one has drained. Call it on the loop.</summary>
    public void Retire() => RenewAtUs = 0;

    /// <summary>Describes which step of the connection setup timed out, and what to check. Safe on any thread.</summary>
    public string DescribeSetup(long elapsedMs) =>
        _transport.Stage switch
        {
            TransportStage.Resolving => $"the DNS lookup of {Broker.Host} did not finish within {elapsedMs} ms",
            TransportStage.Connecting =>
                $"no connection within {elapsedMs} ms: check that the broker is running and that the port is correct",
            TransportStage.TlsHandshake =>
                $"the broker accepted the connection, but the TLS handshake did not finish within {elapsedMs} ms: "
                    + "the broker or the network is slow; raise socket.connection.setup.timeout.ms",
            _ =>
                $"the broker accepted the connection, but did not finish the {(_settings.Sasl is null ? "ApiVersions" : "SASL")} handshake "
                    + $"within {elapsedMs} ms: the broker is overloaded or hung, or this is not a Kafka port",
        };

    /// <summary>Queues a call, even if the connection is not established yet. Call it on the loop.</summary>
    /// <param name="call">Returns to the loop when its response arrives or the connection closes.</param>
    /// <param name="timeoutMs">The time without a response after which the connection is closed.</param>
    public void Send(ConnectionCall call, long timeoutMs)
    {
        _loop.CheckOwned();
        call.Connection = this;
        call.Failure = null;
        call.WasSent = false;
        if (Outstanding++ == 0)
        {
            _waitingSinceUs = _loop.NowUs;
            _parkMs = 0;
        }

        // Any timeout beyond the request timeout is time for which the broker may park the request, as it does with a fetch.
        _parkMs = Math.Max(_parkMs, timeoutMs - _settings.RequestTimeoutMs);
        LastUsedUs = _loop.NowUs;
        call.TimeoutMs = timeoutMs;
        call.TimeoutTimer ??= new LoopTimer(_loop, () => call.Connection.Expire(call));
        call.TimeoutTimer.Set(timeoutMs);
        bool isClosed,
            writeInline;
        lock (_lock)
        {
            isClosed = Failure is not null;
            if (!isClosed)
            {
                _waiting.Enqueue(call);
            }

            // With no response outstanding, the socket buffer has space for a small request. Writing it inline cannot block, and avoids
            // waking a thread.
            writeInline =
                !isClosed
                && call.IsSmall
                && _stream is not null
                && !_isWriting
                && _sent.Count == 0
                && _waiting.Count == 1
                && GetRemainingThrottleMs() == 0;
            if (writeInline)
            {
                _isWriting = true;
            }
            else
            {
                Monitor.PulseAll(_lock);
            }
        }

        if (writeInline)
        {
            WriteWaiting();
        }
        else if (isClosed)
        {
            Return(call, Failure);
        }
    }

    /// <summary>Closes the connection, and fails its incomplete calls. Safe on any thread; only the first call has an effect.</summary>
    public void Close(CallFailure failure)
    {
        ConnectionCall[] incomplete;
        lock (_lock)
        {
            if (Failure is not null)
            {
                return;
            }

            Failure = failure;
            incomplete = [.. _sent, .. _waiting];
            _sent.Clear();
            _waiting.Clear();
            Monitor.PulseAll(_lock);
        }

        _transport.Dispose();
        _predecessor?.Close(failure);
        _loop.PostOrRun(
            new ActionTask(() =>
            {
                _connectTimer.Cancel();
                _onClosed(this);
            })
        );
        foreach (var call in incomplete)
        {
            Return(call, failure);
        }
    }

    /// <summary>Updates the counters when a call has returned to the loop.</summary>
    public void OnCallReturned(ConnectionCall call)
    {
        _loop.CheckOwned();
        Check.That(ReferenceEquals(call.Connection, this) && Outstanding > 0);
        Outstanding--;
        LastUsedUs = _waitingSinceUs = _loop.NowUs;
    }

    /// <summary>Connects, and then writes the calls until the connection closes. Blocks the calling thread.</summary>
    public void RunWriter()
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
            var handshakeFailed = ApiVersions is null && Failure is null && error is IOException or MalformedException;
            Close(
                handshakeFailed && new SecurityProtocolProbe(_transport, Broker, _addressIndex, _settings).FindMismatch() is { } mismatch
                    ? new CallFailure(ErrorCode.SaslAuthenticationFailed, mismatch, error)
                    : ToFailure(error)
            );
        }

        _stream?.Dispose();
        _output.Dispose();
    }

    /// <summary>Lets calls be written to a stream whose handshake is complete.</summary>
    public void Attach(Stream stream, BrokerApiVersions versions)
    {
        ApiVersions = versions;
        _loop.PostOrRun(new ActionTask(_connectTimer.Cancel));
        lock (_lock)
        {
            _stream = stream;
        }
    }

    /// <summary>Writes the queued calls to the attached stream, for a platform without a writer thread.</summary>
    public void Flush()
    {
        while (Failure is null && _waiting.Count > 0 && BeginWriting())
        {
            WriteWaiting();
        }
    }

    /// <summary>Passes a response to the oldest call that was sent.</summary>
    /// <exception cref="MalformedException">The response is malformed or unexpected.</exception>
    public void Receive(ReadOnlySpan<byte> frame, BufferLease? block)
    {
        ConnectionCall? call;
        lock (_lock)
        {
            if (!_sent.TryDequeue(out call))
            {
                throw new MalformedException("received a response without a request");
            }

            if (_isDraining)
            {
                Monitor.PulseAll(_lock);
            }
        }

        Read(call, frame, block);
    }

    private void Expire(ConnectionCall call) =>
        Expire(
            call.TimeoutTimer!,
            call.TimeoutMs,
            ApiVersions is null
                ? DescribeSetup(call.TimeoutMs)
                : $"no response to {call.Api} in time: the broker is overloaded, or the network is dropping packets",
            ErrorCode.RequestTimedOut
        );

    /// <summary>
    /// Closes the connection after a timeout. A broker reads nothing while it throttles, so the timeout counts from the end of the throttle
    /// time.
    /// </summary>
    private void Expire(LoopTimer timer, long timeoutMs, string text, ErrorCode error = ErrorCode.NetworkException)
    {
        if (ThrottledUntilUs is > 0 and var untilUs && timeoutMs + ((untilUs - _loop.NowUs) / 1000) is > 0 and var remainingMs)
        {
            timer.Set(remainingMs);
        }
        else
        {
            Close(new CallFailure(error, text));
        }
    }

    private int GetRemainingThrottleMs() =>
        Volatile.Read(ref _throttledUntilUs) is > 0 and var untilUs
            ? (int)Math.Clamp((untilUs - _loop.MeasureUs() + 999) / 1000, 0, int.MaxValue)
            : 0;

    /// <summary>Returns a call to the loop. An exception from the loop is a bug, and must not be handled as a connection failure.</summary>
    private void Return(ConnectionCall call, CallFailure? failure)
    {
        call.Failure = failure;
        try
        {
            _loop.PostOrRun(call);
        }
        catch (Exception error) when (error is not CheckFailedException)
        {
            Check.That(false, $"the client's loop threw: {error}");
        }
    }

    /// <summary>
    /// Waits for all outstanding responses, then closes the connection. Runs on the writer thread of the replacement connection, after the
    /// loop has stopped using this one.
    /// </summary>
    private void Drain()
    {
        lock (_lock)
        {
            _isDraining = true;
            while (Failure is null && _waiting.Count + _sent.Count > 0)
            {
                Monitor.Wait(_lock);
            }
        }

        Close(new CallFailure(ErrorCode.NetworkException, "the connection was renewed") { IsExpected = true });
    }

    private void Connect()
    {
        _predecessor?.Drain();
        _predecessor = null;
        var stream = _transport.Open(Broker, _addressIndex, _settings.Tls);
        var frames = new FrameReader(stream, Handshake.MaxResponseBytes);
        using (var handshake = new Handshake(stream, frames, _settings))
        {
            ApiVersions = handshake.Run(_probeSasl);

            // Replace the connection at 85% of the SASL session lifetime, because the broker rejects requests after the session expires.
            var lifetimeMs = handshake.SessionLifetimeMs;
            RenewAtUs = lifetimeMs > 0 ? _loop.MeasureUs() + (lifetimeMs * 850) : long.MaxValue;
        }

        frames.SetMaxFrameBytes(_settings.MaxResponseBytes);

        new Thread(() => RunReader(frames)) { Name = $"barnabas from {Broker}", IsBackground = true }.Start();
        Attach(stream, ApiVersions);
    }

    /// <summary>
    /// Waits until calls are queued, no throttle time remains and no other thread is writing, then sets <c>_isWriting</c>. Returns false if
    /// the connection is closed.
    /// </summary>
    private bool BeginWriting()
    {
        lock (_lock)
        {
            while (_isWriting || (Failure is null && (_waiting.Count == 0 || GetRemainingThrottleMs() > 0)))
            {
                Monitor.Wait(_lock, _isWriting || _waiting.Count == 0 ? Timeout.Infinite : GetRemainingThrottleMs());
            }

            return _isWriting = Failure is null;
        }
    }

    /// <summary>Writes queued calls up to a size limit, then clears <c>_isWriting</c>, which the caller must have set.</summary>
    private void WriteWaiting()
    {
        try
        {
            _output.Reset();
            while (_output.Length < MaxWriteBytes && DequeueWaiting() is { } call)
            {
                Write(call, _output);
            }

            _stream!.Write(_output.Written);
            ReturnNoResponseCalls(null);
        }
        catch (Exception error) when (error is not CheckFailedException)
        {
            Close(ToFailure(error));
            ReturnNoResponseCalls(Failure);
        }

        lock (_lock)
        {
            _isWriting = false;
            if (_waiting.Count > 0 || Failure is not null)
            {
                Monitor.PulseAll(_lock);
            }
        }
    }

    private ConnectionCall? DequeueWaiting()
    {
        lock (_lock)
        {
            return _waiting.TryDequeue(out var call) ? call : null;
        }
    }

    private void Write(ConnectionCall call, ByteWriter output)
    {
        call.Version = ApiVersions!.Negotiate(call.Api, call.MinVersion, call.MaxVersion);
        if (call.Version < 0)
        {
            Return(
                call,
                new CallFailure(ErrorCode.UnsupportedVersion, ApiVersions.DescribeMissing(call.Api, call.MinVersion, call.MaxVersion))
            );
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
            Return(
                call,
                new CallFailure(
                    ErrorCode.UnsupportedVersion,
                    $"the broker supports {call.Api} only up to version {call.Version}, which cannot express this request; upgrade the "
                        + $"broker ({error.Message})",
                    error
                )
            );
            return;
        }

        BinaryPrimitives.WriteInt32BigEndian(output.At(start, sizeof(int)), output.Length - start - sizeof(int));
        lock (_lock)
        {
            if (Failure is null)
            {
                call.WasSent = true;
                if (call.ExpectsResponse)
                {
                    _sent.Enqueue(call);
                }
                else
                {
                    _noResponseCalls.Add(call);
                }

                return;
            }
        }

        Return(call, Failure);
    }

    private void ReturnNoResponseCalls(CallFailure? failure)
    {
        foreach (var call in _noResponseCalls)
        {
            Return(call, failure);
        }

        _noResponseCalls.Clear();
    }

    private void RunReader(FrameReader frames)
    {
        try
        {
            while (true)
            {
                Receive(frames.ReadFrame(), frames.Block);
            }
        }
        catch (Exception error) when (error is not CheckFailedException)
        {
            Close(ToFailure(error));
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
                throw new MalformedException($"received correlation ID {correlationId}, expected {call.CorrelationId}");
            }

            if (!_hasResponded && _priorFailures > 0)
            {
                _settings.OnInformation($"Reconnected to {Broker}");
            }

            _hasResponded = true;
            call.Read(new ResponseFrame(frame, header.Position, block));
            var throttleTimeMs = call.Version >= ApiTable.Get(call.Api).FirstThrottled ? header.ReadInt32() : call.TrailingThrottleTimeMs;
            if (throttleTimeMs > 0)
            {
                Volatile.Write(ref _throttledUntilUs, Math.Max(_throttledUntilUs, _loop.MeasureUs() + (throttleTimeMs * 1000L)));
            }
        }
        catch (Exception error) when (error is not CheckFailedException)
        {
            Return(call, ToFailure(error));
            throw;
        }

        Return(call, null);
    }

    private CallFailure ToFailure(Exception error) =>
        error switch
        {
            UnsupportedVersionException => new(ErrorCode.UnsupportedVersion, error.Message, error),

            // An outage of the identity provider is retried like that of a broker.
            AuthenticationException { InnerException: TokenRequestException { IsTransient: true } } => new(
                ErrorCode.NetworkException,
                error.Message,
                error
            ),
            AuthenticationException => new(ErrorCode.SaslAuthenticationFailed, error.Message, error),
            MalformedException => new(ErrorCode.NetworkException, error.Message, error),
            _ when ApiVersions is null && error is IOException => new(
                HandshakeDisconnectError,
                _settings.Tls is null
                    ? "the broker closed the connection during the handshake: it may be out of file descriptors or at a connection "
                        + "limit, which its log shows; otherwise, check whether the listener requires TLS or SASL (security.protocol)"
                    : "the broker closed the connection after the TLS handshake: "
                        + "it may require a client certificate (ssl.certificate.location)",
                error
            ),
            _ when !_hasResponded && _settings.Sasl is null && error is IOException && !IsIdle => new(
                HandshakeDisconnectError,
                "the broker closed the connection at the first request: it may require SASL authentication (security.protocol, "
                    + "sasl.mechanism), or this is a controller's port",
                error
            ),
            _ => new(ErrorCode.NetworkException, error.Message, error) { IsExpected = error is IOException && IsIdle },
        };

    private ErrorCode HandshakeDisconnectError =>
        _priorFailures + 1 >= _settings.MaxHandshakeDisconnects ? ErrorCode.SaslAuthenticationFailed : ErrorCode.NetworkException;

    /// <summary>Whether no response is outstanding, so that closing the connection is harmless.</summary>
    private bool IsIdle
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
