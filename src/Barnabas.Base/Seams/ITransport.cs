using System.Net;
using Barnabas.Base.Loops;

namespace Barnabas.Base.Seams;

/// <summary>
/// The network seam: epoll or .NET sockets in production, and a simulated network in the simulator. It moves bytes and reports readiness;
/// framing, ordering and limits are left to its users. Each socket is owned by one loop, which makes all calls on it and receives all its
/// events.
/// </summary>
public interface ITransport
{
    /// <summary>Starts listening. Peers can connect as soon as this method returns.</summary>
    /// <param name="endPoint">The address. Port 0 selects a free port, which <see cref="ITransportListener.EndPoint"/> reports.</param>
    /// <param name="maxBacklog">The maximum number of connections that wait to be accepted.</param>
    /// <param name="loops">The loops that own the accepted sockets, assigned round-robin. The first also accepts. Their hosts must support
    /// this transport's events.</param>
    /// <param name="acceptor">Receives each connection.</param>
    /// <param name="paused">Whether to leave connections in the backlog until <see cref="ITransportListener.Paused"/> is set to
    /// false.</param>
    /// <exception cref="IOException">The address cannot be bound.</exception>
    ITransportListener Listen(IPEndPoint endPoint, int maxBacklog, IReadOnlyList<Loop> loops, ITransportAcceptor acceptor, bool paused);

    /// <summary>
    /// Starts connecting. The first <see cref="ITransportEvents.OnWritable"/> signals success, and <see cref="ITransportEvents.OnBroken"/>
    /// signals failure. There is no timeout; the owner closes the socket to give up.
    /// </summary>
    /// <param name="host">The host name or address that was resolved, for verifying the peer's identity.</param>
    /// <param name="endPoint">The peer's address.</param>
    /// <param name="loop">The loop that owns the socket and makes this call. Its host must support this transport's events.</param>
    /// <param name="events">Receives the socket's events, never from within this call.</param>
    ITransportSocket Connect(string host, IPEndPoint endPoint, Loop loop, ITransportEvents events);

    /// <summary>
    /// Resolves a host name without caching. <paramref name="done"/> runs in a later turn of <paramref name="loop"/>, with an empty list if
    /// the name is unknown.
    /// </summary>
    void Resolve(string host, Loop loop, Action<IReadOnlyList<IPAddress>> done);
}

/// <summary>A listening socket. Thread-safe.</summary>
public interface ITransportListener
{
    /// <summary>The bound address, with the actual port.</summary>
    IPEndPoint EndPoint { get; }

    /// <summary>Whether new connections are left in the backlog.</summary>
    bool Paused { get; set; }

    /// <summary>
    /// Releases the port. On Linux, peers are refused immediately, even if the loop hangs. Accepted connections stay open. Later calls do
    /// nothing.
    /// </summary>
    void Close();
}

/// <summary>Receives the connections of a listener.</summary>
public interface ITransportAcceptor
{
    /// <summary>Returns whether to admit a new connection; false closes it immediately. Called on the listener's first loop.</summary>
    bool Admit(IPEndPoint remote);

    /// <summary>Called on the owning loop of an admitted connection. Returns the handler for its events, or null to close it.</summary>
    ITransportEvents? OnAccepted(ITransportSocket socket, Loop loop);

    /// <summary>
    /// Called on the listener's first loop when the system fails to accept a connection, for example for lack of file descriptors.
    /// </summary>
    void OnAcceptFailed(string reason);
}

/// <summary>The events of a socket. They are raised in a turn of its loop, and never from within a call to the socket.</summary>
public interface ITransportEvents
{
    /// <summary>
    /// Data or the end of the stream is available to read. Raised at most once per turn, for as long as input is available and
    /// <see cref="ITransportSocket.Reading"/> is on. It may be raised once more after reading is turned off.
    /// </summary>
    void OnReadable();

    /// <summary>The socket can send again. Raised once after each partial send.</summary>
    void OnWritable();

    /// <summary>
    /// The connection is closed in both directions, and the owner should call <see cref="ITransportSocket.Close"/>. Raised even while
    /// reading is off, if the platform can detect it.
    /// </summary>
    void OnBroken();
}

/// <summary>One connection. Owned by its loop.</summary>
public interface ITransportSocket
{
    IPEndPoint RemoteEndPoint { get; }

    /// <summary>
    /// Whether the connection attempt was refused, which means that the host is reachable but nothing listens on the port.
    /// </summary>
    bool WasRefused { get; }

    /// <summary>Whether readable events are raised. Initially true.</summary>
    bool Reading { get; set; }

    /// <summary>Receives available bytes without blocking. Returns their count or a <see cref="TransportResult"/>.</summary>
    int Receive(Span<byte> buffer);

    /// <summary>
    /// Sends without blocking, and returns the number of bytes accepted or <see cref="TransportResult.Broken"/>. After a partial send, the
    /// owner waits for <see cref="ITransportEvents.OnWritable"/>, and its next call must start with the unsent bytes. The buffer may be
    /// reused as soon as the call returns.
    /// </summary>
    /// <param name="bytes">At least one byte.</param>
    /// <param name="more">Whether more data follows immediately, so that a small packet should be held back.</param>
    int Send(ReadOnlySpan<byte> bytes, bool more);

    /// <summary>
    /// Like <see cref="Send"/> for a range of a file, with zero-copy if the platform supports it. Returns
    /// <see cref="TransportResult.FileEnded"/> if the file has no bytes at <paramref name="position"/>.
    /// </summary>
    int SendFile(IByteSource file, long position, int length, bool more);

    /// <summary>
    /// Ends the connection without the help of its loop, which later sees it break and closes it. Any thread may call it, but not
    /// concurrently with <see cref="Close"/> or after it.
    /// </summary>
    void Shutdown() { }

    /// <summary>Closes the connection immediately in both directions. No events follow. Later calls do nothing.</summary>
    void Close();
}

/// <summary>The special values that <see cref="ITransportSocket"/> returns instead of a byte count.</summary>
public static class TransportResult
{
    /// <summary>The peer has closed its side of the connection.</summary>
    public const int Ended = 0;

    /// <summary>The call would block. An event signals when to retry.</summary>
    public const int WouldBlock = -1;

    /// <summary>The connection is lost.</summary>
    public const int Broken = -2;

    /// <summary>The file is shorter than the requested range.</summary>
    public const int FileEnded = -3;
}

/// <summary>A file that the kernel can send directly. Any other <see cref="IByteSource"/> is copied through a buffer.</summary>
public interface IKernelFile
{
    /// <summary>The open file's descriptor, valid while the file is open.</summary>
    int Descriptor { get; }
}

/// <summary>Keeps a file's bytes available while a response is being sent. Thread-safe.</summary>
public interface IFileLease
{
    /// <summary>Adds a reference.</summary>
    void Retain();

    /// <summary>Removes a reference.</summary>
    void Release();

    /// <summary>Fills the buffer without reading the file, if the bytes at this position were written a moment ago.</summary>
    bool TryReadRecent(Span<byte> buffer, long position) => false;
}
