using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Loops;
using Barnabas.Messages;

namespace Barnabas.Client.Connections;

/// <summary>
/// One request on one connection. Made on the client's loop and given to a <see cref="Connection"/>, whose threads write and read it; it
/// comes back to the loop exactly once, and from then on no connection touches what belongs to it.
/// </summary>
internal abstract class ConnectionCall : LoopTask
{
    /// <summary>What is asked, and the versions that the caller can write and read.</summary>
    protected ConnectionCall(ApiKey api, short lowestVersion, short highestVersion)
    {
        Api = api;
        LowestVersion = lowestVersion;
        HighestVersion = highestVersion;
    }

    public ApiKey Api { get; }

    public short LowestVersion { get; }

    public short HighestVersion { get; }

    /// <summary>False for a produce without acknowledgement, which comes back when it is written.</summary>
    public virtual bool HasAnswer => true;

    /// <summary>False for what may be more than some kilobytes, or takes long to write.</summary>
    public virtual bool IsSmall => true;

    /// <summary>Chosen by the connection before <see cref="Write"/>.</summary>
    public short Version { get; internal set; }

    /// <summary>Null when there was an answer.</summary>
    public CallFault? Fault { get; internal set; }

    /// <summary>True once bytes may have gone out: the broker may have carried the request out, whatever <see cref="Fault"/> says.</summary>
    public bool WasSent { get; internal set; }

    /// <summary>The connection that has or had it.</summary>
    public Connection Connection { get; internal set; } = null!;

    internal int CorrelationId { get; set; }

    internal LoopTimer? Patience { get; set; }

    internal long PatienceMs { get; set; }

    /// <summary>The throttle time of a response that does not begin with it, in milliseconds. Valid after <see cref="Read"/>.</summary>
    public virtual int TrailingThrottleTimeMs => 0;

    /// <summary>Writes the body in <see cref="Version"/>. On the connection's writer thread, or on the loop.</summary>
    public abstract void Write(ByteWriter output);

    /// <summary>Takes what it needs of the answer. On the connection's reader thread.</summary>
    /// <exception cref="MalformedException">The answer is none; the connection is closed.</exception>
    public abstract void Read(in Answer answer);

    /// <summary>The call is over; <see cref="Fault"/> says how. On the loop.</summary>
    public abstract void Returned();

    /// <inheritdoc/>
    public sealed override void Run()
    {
        Patience?.Cancel();
        Connection.Took(this);
        Returned();
    }
}
