using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Loops;
using Barnabas.Messages;

namespace Barnabas.Client.Connections;

/// <summary>
/// One request on one connection. The client's loop creates it, and the threads of a <see cref="Connection"/> write it and read its
/// response. It returns to the loop exactly once, and is then owned by the loop again.
/// </summary>
internal abstract class ConnectionCall : LoopTask
{
    /// <summary>Sets the API and the range of versions that the caller supports.</summary>
    protected ConnectionCall(ApiKey api, short minVersion, short maxVersion)
    {
        Api = api;
        MinVersion = minVersion;
        MaxVersion = maxVersion;
    }

    public ApiKey Api { get; }

    public short MinVersion { get; }

    public short MaxVersion { get; }

    /// <summary>False for a produce request with <c>acks=0</c>, which returns as soon as it is written.</summary>
    public virtual bool ExpectsResponse => true;

    /// <summary>
    /// False if the request may exceed a few kilobytes or take long to encode, so that the loop must not write it inline.
    /// </summary>
    public virtual bool IsSmall => true;

    /// <summary>The negotiated version, which the connection sets before <see cref="Write"/>.</summary>
    public short Version { get; internal set; }

    /// <summary>The failure, or null if a response arrived.</summary>
    public CallFailure? Failure { get; internal set; }

    /// <summary>
    /// Whether any bytes may have been sent. If so, the broker may have executed the request despite <see cref="Failure"/>.
    /// </summary>
    public bool WasSent { get; internal set; }

    /// <summary>The connection on which the call was last sent.</summary>
    public Connection Connection { get; internal set; } = null!;

    internal int CorrelationId { get; set; }

    internal LoopTimer? TimeoutTimer { get; set; }

    internal long TimeoutMs { get; set; }

    /// <summary>
    /// The throttle time in milliseconds, for APIs whose response does not start with that field. Valid after <see cref="Read"/>.
    /// </summary>
    public virtual int TrailingThrottleTimeMs => 0;

    /// <summary>Encodes the body in <see cref="Version"/>. Runs on the connection's writer thread or on the loop.</summary>
    public abstract void Write(ByteWriter output);

    /// <summary>Decodes the response. Runs on the connection's reader thread.</summary>
    /// <exception cref="MalformedException">The response is malformed, which closes the connection.</exception>
    public abstract void Read(in ResponseFrame response);

    /// <summary>Called on the loop when the call has completed or failed.</summary>
    public abstract void OnAttemptCompleted();

    /// <inheritdoc/>
    public sealed override void Run()
    {
        TimeoutTimer?.Cancel();
        Connection.OnCallReturned(this);
        OnAttemptCompleted();
    }
}
