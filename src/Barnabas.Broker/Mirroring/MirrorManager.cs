using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Messages;

namespace Barnabas.Broker.Mirroring;

/// <summary>
/// Reconciles this broker's mirrors with the latest metadata. Owned by the mirrors' loop, which may block; any thread may call it.
/// </summary>
internal sealed class MirrorManager
{
    /// <summary>Combines the changes of a burst, such as the creation of a topic's replicas, into one reconciliation.</summary>
    private const long RefreshDelayMs = 5;

    private readonly TargetCluster _local;
    private readonly ITransport _transport;
    private readonly SortedDictionary<string, Mirror> _mirrors = new(StringComparer.Ordinal);
    private readonly LoopTimer _refreshTimer;
    private readonly SynchronizerElection _election;
    private int _isRefreshQueued;
    private bool _isStopped;

    public MirrorManager(TargetCluster local, ITransport transport)
    {
        _local = local;
        _transport = transport;
        _refreshTimer = new LoopTimer(local.Loop, Reconcile);
        _election = new SynchronizerElection(local, Refresh);
    }

    /// <summary>Schedules a reconciliation.</summary>
    public void Refresh()
    {
        if (Interlocked.Exchange(ref _isRefreshQueued, 1) == 0)
        {
            _local.Post(() => _refreshTimer.Set(RefreshDelayMs));
        }
    }

    /// <inheritdoc cref="BrokerMirrors.Describe"/>
    public void Describe(string name, Action<DescribeStatisticsResponse> respond) => _local.Post(() => _ = DescribeAsync(name, respond));

    /// <summary>Closes all mirrors.</summary>
    public void Stop() =>
        _local.Post(() =>
        {
            _isStopped = true;
            Reconcile();
            _local.Close();
        });

    private async Procedure DescribeAsync(string name, Action<DescribeStatisticsResponse> respond)
    {
        var mirrors = _mirrors.Where(entry => name.Length == 0 || entry.Key == name).Select(entry => entry.Value.Describe()).ToList();
        await Procedure.ForEach(mirrors, async mirror => mirror.Partitions = await _local.DescribeLedPartitionsAsync(mirror.Name));
        respond(new DescribeStatisticsResponse { Mirrors = mirrors });
    }

    private void Reconcile()
    {
        Volatile.Write(ref _isRefreshQueued, 0);
        var configs = _isStopped ? [] : MirrorConfig.ReadAll(_local.Broker.Live.Broker).ToList();
        foreach (var name in _mirrors.Keys.Except(configs.Select(config => config.Name)).ToList())
        {
            _mirrors[name].Close();
            _mirrors.Remove(name);
        }

        foreach (var config in configs)
        {
            if (!_mirrors.TryGetValue(config.Name, out var mirror))
            {
                _mirrors[config.Name] = mirror = new Mirror(config, _local, _transport, _election);
            }

            mirror.Update(config);
        }
    }
}
