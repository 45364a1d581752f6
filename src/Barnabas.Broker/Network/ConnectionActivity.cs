using System.Text;

namespace Barnabas.Broker.Network;

/// <summary>The requests and bytes of a connection, per second. Immutable.</summary>
internal readonly record struct ConnectionRates(double Requests, double BytesIn, double BytesOut);

/// <summary>What a connection's client has declared about itself, and its recent traffic. Owned by the connection's loop.</summary>
internal sealed class ConnectionActivity(long connectedMs, long connectedUs)
{
    /// <summary>The longest client ID, software name or version that is kept.</summary>
    private const int MaxTextLength = 200;

    private const long WindowUs = 10_000_000,
        MinIntervalUs = 1_000_000;

    private Window _previous = new() { StartUs = connectedUs },
        _current = new() { StartUs = connectedUs };

    /// <summary>The wall-clock time at which the connection was accepted.</summary>
    public long ConnectedMs => connectedMs;

    /// <summary>The client ID of the first request, or null before that.</summary>
    public string? ClientId { get; private set; }

    public string SoftwareName { get; private set; } = "";

    public string SoftwareVersion { get; private set; } = "";

    /// <summary>The total time for which quotas have muted the connection.</summary>
    public long ThrottledMs { get; set; }

    public void SetClientId(ReadOnlySpan<byte> utf8) => ClientId = Encoding.UTF8.GetString(utf8[..Math.Min(utf8.Length, MaxTextLength)]);

    public void SetSoftware(string name, string version)
    {
        SoftwareName = name[..Math.Min(name.Length, MaxTextLength)];
        SoftwareVersion = version[..Math.Min(version.Length, MaxTextLength)];
    }

    /// <summary>Counts a completed request.</summary>
    public void Count(int bytesIn, int bytesOut, long nowUs)
    {
        Advance(nowUs);
        _current.Requests++;
        _current.BytesIn += bytesIn;
        _current.BytesOut += bytesOut;
    }

    /// <summary>Returns the rates over the last 10 to 20 seconds, or since the connection was accepted.</summary>
    public ConnectionRates GetRates(long nowUs)
    {
        Advance(nowUs);
        var seconds = Math.Max(nowUs - _previous.StartUs, MinIntervalUs) / 1e6;
        return new(
            (_previous.Requests + _current.Requests) / seconds,
            (_previous.BytesIn + _current.BytesIn) / seconds,
            (_previous.BytesOut + _current.BytesOut) / seconds
        );
    }

    private void Advance(long nowUs)
    {
        if (nowUs - _current.StartUs >= WindowUs)
        {
            _previous = nowUs - _current.StartUs < 2 * WindowUs ? _current : new Window { StartUs = nowUs - WindowUs };
            _current = new Window { StartUs = _previous.StartUs + WindowUs };
        }
    }

    private struct Window
    {
        public long StartUs,
            Requests,
            BytesIn,
            BytesOut;
    }
}
