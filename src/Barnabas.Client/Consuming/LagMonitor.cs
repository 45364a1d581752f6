using Barnabas.Base.Loops;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Fetching;
using Barnabas.Client.Consuming.Offsets;
using Barnabas.Client.Telemetry;

namespace Barnabas.Client.Consuming;

/// <summary>
/// Measures a consumer's lag periodically, while the metric has a listener. It requests the end offsets, because a consumer that falls
/// behind stops fetching, and would not see the log grow. Owned by the client's loop.
/// </summary>
internal sealed class LagMonitor
{
    private readonly ClientCore _core;
    private readonly ConsumerSettings _settings;
    private readonly IReadOnlyDictionary<TopicPartition, AssignedPartition> _assigned;
    private readonly LoopTimer _timer;
    private bool _isStarted,
        _isClosed;

    public LagMonitor(ClientCore core, ConsumerSettings settings, IReadOnlyDictionary<TopicPartition, AssignedPartition> assigned)
    {
        _core = core;
        _settings = settings;
        _assigned = assigned;
        _timer = new LoopTimer(core.Loop, Measure);
    }

    /// <summary>Starts the measurements, unless they have started.</summary>
    public void Start()
    {
        if (!_isStarted)
        {
            _isStarted = true;
            _timer.Set(_settings.LagIntervalMs);
        }
    }

    public void Close()
    {
        _isClosed = true;
        _timer.Cancel();
        ClientTelemetry.RemoveLags(this);
    }

    private void Measure()
    {
        if (!ClientTelemetry.MeasuresLag || _assigned.Count == 0)
        {
            Publish([]);
            return;
        }

        // A partition whose lookup fails gets no measurement.
        var times = _assigned.Keys.ToDictionary(partition => partition, _ => OffsetLookup.Latest);
        OffsetLookup.Start(_core, times, _settings.ReadsCommitted, _core.Settings.RequestTimeoutMs, (ends, _) => Publish(ends));
    }

    private void Publish(Dictionary<TopicPartition, FoundOffset> ends)
    {
        if (_isClosed)
        {
            return;
        }

        var lags =
            from end in ends
            let run = _assigned.GetValueOrDefault(end.Key)?.Run
            where run is not null && end.Value.Offset >= 0
            select (end.Key, Math.Max(0, end.Value.Offset - run.ProcessedTo));
        ClientTelemetry.SetLags(this, _settings.Member?.GroupId, _core.Settings.ClientId, lags);
        _timer.Set(_settings.LagIntervalMs);
    }
}
