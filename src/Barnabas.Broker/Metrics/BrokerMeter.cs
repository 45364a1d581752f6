using System.Diagnostics.Metrics;
using Barnabas.Broker.Network;
using Barnabas.Broker.Platform;
using Barnabas.Messages;

namespace Barnabas.Broker.Metrics;

/// <summary>
/// The <c>Barnabas</c> meter of one broker. Its observable instruments read counters that the loops maintain anyway, so it costs nothing
/// without a listener. Any thread may create and dispose it.
/// </summary>
public sealed class BrokerMeter : IDisposable
{
    /// <summary>The meter name, as used by dotnet-counters.</summary>
    public const string Name = "Barnabas";

    private static readonly (string Name, double Value)[] Quantiles = [("0.5", 0.5), ("0.99", 0.99), ("0.999", 0.999)];

    private readonly Meter _meter;
    private readonly NetworkTotals _network;
    private readonly IoLoopGroup _loops;
    private readonly RequestLatencies _latencies;
    private readonly KeyValuePair<string, object?>[] _apiTags = new KeyValuePair<string, object?>[ApiTable.KeyCount];

    /// <summary>Creates the instruments.</summary>
    /// <param name="nodeId">Distinguishes the brokers of one process.</param>
    /// <param name="network">The request and connection counters.</param>
    /// <param name="loops">The I/O loops, which count their turns.</param>
    /// <param name="partitions">Returns the number of partitions on the broker; called from any thread.</param>
    public BrokerMeter(int nodeId, NetworkTotals network, IoLoopGroup loops, Func<int> partitions)
    {
        _network = network;
        _loops = loops;
        _latencies = new RequestLatencies(network.Counters, Array.ConvertAll(Quantiles, quantile => quantile.Value));
        for (var key = 0; key < ApiTable.KeyCount; key++)
        {
            _apiTags[key] = new KeyValuePair<string, object?>("api", ApiTable.FindByIndex(key)?.Name ?? "unknown");
        }

        _meter = new Meter(Name, null, [new KeyValuePair<string, object?>("node.id", nodeId)]);
        CreateRequestInstruments();
        _meter.CreateObservableUpDownCounter(
            "barnabas.partitions",
            () => partitions(),
            "{partition}",
            "Number of partitions on this broker"
        );
        _meter.CreateObservableUpDownCounter(
            "barnabas.connections",
            () => network.ConnectionCount,
            "{connection}",
            "Number of open connections"
        );
        _meter.CreateObservableCounter(
            "barnabas.connections.accepted",
            () => network.AcceptedCount,
            "{connection}",
            "Number of accepted connections"
        );
        _meter.CreateObservableCounter(
            "barnabas.connections.refused",
            () => network.RejectedCount,
            "{connection}",
            "Number of rejected connections"
        );
        _meter.CreateObservableUpDownCounter(
            "barnabas.request.bytes.held",
            () => network.RequestBytesHeld,
            "By",
            "Size of the requests held in memory"
        );
        CreateLoopInstruments();
    }

    /// <inheritdoc/>
    public void Dispose() => _meter.Dispose();

    private void CreateRequestInstruments()
    {
        _meter.CreateObservableCounter(
            "barnabas.requests",
            () => PerApi((counters, key) => counters.Requests(key)),
            "{request}",
            "Number of completed requests"
        );
        _meter.CreateObservableCounter(
            "barnabas.request.time",
            () => PerApi((counters, key) => counters.LatencyUs(key)),
            "us",
            "Total time from receiving a request to sending its response"
        );
        _meter.CreateObservableGauge("barnabas.request.latency", Latencies, "us", "Request latency quantiles since the previous reading");
        _meter.CreateObservableCounter(
            "barnabas.network.bytes.in",
            () => _network.Counters.Sum(counters => counters.BytesIn),
            "By",
            "Request bytes received"
        );
        _meter.CreateObservableCounter(
            "barnabas.network.bytes.out",
            () => _network.Counters.Sum(counters => counters.BytesOut),
            "By",
            "Response bytes sent"
        );
    }

    private void CreateLoopInstruments()
    {
        _meter.CreateObservableCounter("barnabas.loop.turns", () => PerLoop(loop => loop.Turns), "{turn}", "Number of I/O loop turns");
        _meter.CreateObservableCounter(
            "barnabas.loop.turns.slow",
            () => PerLoop(loop => loop.SlowTurns),
            "{turn}",
            $"Number of turns that took more than {IoLoop.SlowTurnMs} ms"
        );
        _meter.CreateObservableGauge(
            "barnabas.loop.turn.longest",
            () => PerLoop(loop => loop.LongestTurnUs),
            "us",
            "Duration of the longest turn since startup"
        );
    }

    private IEnumerable<Measurement<long>> PerApi(Func<RequestCounters, int, long> read)
    {
        for (var key = 0; key < ApiTable.KeyCount; key++)
        {
            var sum = 0L;
            foreach (var counters in _network.Counters)
            {
                sum += read(counters, key);
            }

            if (sum > 0)
            {
                yield return new Measurement<long>(sum, _apiTags[key]);
            }
        }
    }

    private List<Measurement<long>> Latencies()
    {
        var measurements = new List<Measurement<long>>();
        foreach (var (key, quantilesUs) in _latencies.Read())
        {
            for (var i = 0; i < Quantiles.Length; i++)
            {
                measurements.Add(new Measurement<long>(quantilesUs[i], _apiTags[key], new("quantile", Quantiles[i].Name)));
            }
        }

        return measurements;
    }

    private IEnumerable<Measurement<long>> PerLoop(Func<IoLoop, long> read) =>
        _loops.Io.Select(host => new Measurement<long>(read(host.Thread), new KeyValuePair<string, object?>("loop", host.Thread.Name)));
}
