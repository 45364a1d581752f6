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
    private readonly Dictionary<TopicPartition, long> _lags = [];

    /// <summary>The partitions whose lookup is running, with their leader at its start.</summary>
    private readonly Dictionary<TopicPartition, BrokerAddress?> _pending = [];
    private readonly LoopTimer _timer,
        _publishSoon;
    private bool _isStarted,
        _isClosed;

    public LagMonitor(ClientCore core, ConsumerSettings settings, IReadOnlyDictionary<TopicPartition, AssignedPartition> assigned)
    {
        _core = core;
        _settings = settings;
        _assigned = assigned;
        _timer = new LoopTimer(core.Loop, Measure);
        _publishSoon = new LoopTimer(core.Loop, Publish);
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
        _publishSoon.Cancel();
        ClientTelemetry.RemoveLags(this);
    }

    private void Measure()
    {
        _timer.Set(_settings.LagIntervalMs);
        var isWanted = ClientTelemetry.MeasuresLag;

        // An outdated value would hide a growing lag, so a partition whose last lookup has not succeeded gets none.
        foreach (
            var partition in _lags.Keys.Where(each => !isWanted || !_assigned.ContainsKey(each) || _pending.ContainsKey(each)).ToArray()
        )
        {
            _lags.Remove(partition);
        }

        Publish();
        if (!isWanted)
        {
            return;
        }

        // Each leader has a separate lookup, so that an unavailable one does not delay the retries for the others.
        var due =
            from partition in _assigned.Keys
            let leader = _core.Metadata.FindLeader(partition.Topic, partition.Partition)
            where !_pending.TryGetValue(partition, out var asked) || asked != leader
            group partition by leader;
        foreach (var partitions in due.ToArray())
        {
            StartLookup(partitions.Key, [.. partitions]);
        }
    }

    private void StartLookup(BrokerAddress? leader, TopicPartition[] partitions)
    {
        var remaining = partitions.ToHashSet();
        Array.ForEach(partitions, partition => _pending[partition] = leader);
        OffsetLookup.Start(
            _core,
            partitions,
            _ => OffsetLookup.Latest,
            _settings.ReadsCommitted,
            _core.Settings.RequestTimeoutMs,
            (partition, end) => Complete(partition, end.Offset),
            _ => Array.ForEach([.. remaining], partition => Complete(partition, -1))
        );

        void Complete(TopicPartition partition, long end)
        {
            // The lookup at a later leader may have replaced this one.
            remaining.Remove(partition);
            if (_isClosed || !_pending.TryGetValue(partition, out var asked) || asked != leader)
            {
                return;
            }

            _pending.Remove(partition);
            if (end >= 0 && _assigned.GetValueOrDefault(partition)?.Run is { } run)
            {
                _lags[partition] = Math.Max(0, end - run.ProcessedTo);
            }
            else
            {
                _lags.Remove(partition);
            }

            // Offsets arrive in bulk, so one update covers a whole response.
            _publishSoon.Set(0);
        }
    }

    private void Publish() =>
        ClientTelemetry.SetLags(this, _settings.Member?.GroupId, _core.Settings.ClientId, _lags.Select(each => (each.Key, each.Value)));
}
