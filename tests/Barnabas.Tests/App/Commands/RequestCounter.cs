using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Diagnostics;
using Barnabas.Messages;

namespace Barnabas.Tests.App.Commands;

/// <summary>Records the requests that pass the proxies of a cluster. Thread-safe.</summary>
internal sealed class RequestCounter
{
    // A client waits for at least a second before it probes or hedges, but its wait starts before a proxy receives the request.
    private static readonly TimeSpan Overdue = TimeSpan.FromSeconds(0.8);

    private readonly ConcurrentDictionary<(int Port, ApiKey Api, int CorrelationId), long> _pendingSince = [];

    /// <summary>
    /// The API of each request, except for the probes and hedged copies that a client sends while a response is overdue. Their number
    /// depends on the speed of the host.
    /// </summary>
    public ConcurrentQueue<ApiKey> Requests { get; } = [];

    /// <summary>The kind of each DescribeStatistics request.</summary>
    public ConcurrentQueue<StatisticsKind> Statistics { get; } = [];

    /// <summary>Starts a new count of <see cref="Requests"/>.</summary>
    public void Restart()
    {
        _pendingSince.Clear();
        Requests.Clear();
    }

    public void OnRequest(int port, byte[] frame)
    {
        var api = (ApiKey)BinaryPrimitives.ReadInt16BigEndian(frame);
        var isProbe = api is ApiKey.Metadata or ApiKey.DescribeCluster;
        if (!_pendingSince.Any(pending => (isProbe || pending.Key.Api == api) && Stopwatch.GetElapsedTime(pending.Value) > Overdue))
        {
            Requests.Enqueue(api);
        }

        _pendingSince[(port, api, BinaryPrimitives.ReadInt32BigEndian(frame.AsSpan(4)))] = Stopwatch.GetTimestamp();
        if (api == ApiKey.DescribeStatistics)
        {
            // The kind follows the header, which has 11 bytes and the client ID.
            Statistics.Enqueue((StatisticsKind)frame[11 + BinaryPrimitives.ReadInt16BigEndian(frame.AsSpan(8))]);
        }
    }

    public void OnResponse(int port, ApiKey api, byte[] frame) =>
        _pendingSince.TryRemove((port, api, BinaryPrimitives.ReadInt32BigEndian(frame)), out _);
}
