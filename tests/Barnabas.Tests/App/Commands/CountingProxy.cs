using System.Buffers.Binary;
using System.Collections.Concurrent;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Tests.App.Commands;

/// <summary>Forwards the connections of clients to a listener, and records the API of each request. Thread-safe.</summary>
internal sealed class CountingProxy : IDisposable
{
    private readonly Proxy _proxy = new();

    public CountingProxy()
    {
        _proxy.OnRequest = Record;
        _proxy.Start(TargetPort);
    }

    public int Port => _proxy.Port;

    /// <summary>The port on which the broker must listen.</summary>
    public int TargetPort { get; } = Ports.Take();

    public ConcurrentQueue<ApiKey> Requests { get; } = [];

    /// <summary>The kind of each DescribeStatistics request.</summary>
    public ConcurrentQueue<StatisticsKind> Statistics { get; } = [];

    public void Dispose() => _proxy.Dispose();

    private ProxyAction Record(byte[] request)
    {
        var api = (ApiKey)BinaryPrimitives.ReadInt16BigEndian(request);
        Requests.Enqueue(api);
        if (api == ApiKey.DescribeStatistics)
        {
            // The kind follows the header, which has 11 bytes and the client ID.
            Statistics.Enqueue((StatisticsKind)request[11 + BinaryPrimitives.ReadInt16BigEndian(request.AsSpan(8))]);
        }

        return ProxyAction.Forward;
    }
}
