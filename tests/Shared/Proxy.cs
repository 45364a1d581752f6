using System.Buffers.Binary;
using System.Collections.Concurrent;

namespace Barnabas.Shared;

/// <summary>What a <see cref="Proxy"/> does with a frame.</summary>
internal enum ProxyAction
{
    /// <summary>Forwards the frame.</summary>
    Forward,

    /// <summary>Drops the frame, and keeps the connection open.</summary>
    Drop,

    /// <summary>Drops the frame, and closes the connection.</summary>
    Disconnect,
}

/// <summary>
/// Forwards frames between clients and a broker. Each connection has one thread per direction, so both callbacks must be thread-safe.
/// </summary>
internal sealed class Proxy : IDisposable
{
    private readonly ProxyListener _listener = new();

    /// <summary>Called with each request frame, without its length prefix.</summary>
    public Func<byte[], ProxyAction> OnRequest { get; set; } = _ => ProxyAction.Forward;

    /// <summary>Called with the API key and each response frame, without its length prefix.</summary>
    public Func<int, byte[], ProxyAction> OnResponse { get; set; } = (_, _) => ProxyAction.Forward;

    /// <summary>The port that clients connect to.</summary>
    public int Port => _listener.Port;

    /// <summary>Starts listening, and forwards to the broker on <paramref name="brokerPort"/>.</summary>
    public void Start(int brokerPort) => _listener.Start(brokerPort, Serve);

    public void Dispose() => _listener.Dispose();

    private static void Pump(Stream from, Stream to, Func<byte[], ProxyAction> decide)
    {
        // Closing both streams ends the other direction.
        using Stream source = from,
            target = to;
        while (ProxyListener.ReadFrame(source) is var frame && decide(frame) is var action and not ProxyAction.Disconnect)
        {
            if (action == ProxyAction.Forward)
            {
                ProxyListener.WriteFrame(target, frame);
            }
        }
    }

    private void Serve(Stream client, Stream broker)
    {
        ConcurrentDictionary<int, int> apis = []; // Maps the correlation IDs of pending requests to their API keys.
        _listener.Run(() =>
            Pump(broker, client, frame =>
                OnResponse(apis.TryRemove(BinaryPrimitives.ReadInt32BigEndian(frame), out var api) ? api : -1, frame)
            )
        );
        Pump(client, broker, frame =>
        {
            apis[BinaryPrimitives.ReadInt32BigEndian(frame.AsSpan(4))] = BinaryPrimitives.ReadInt16BigEndian(frame);
            return OnRequest(frame);
        });
    }
}
