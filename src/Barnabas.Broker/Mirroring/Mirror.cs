using System.Diagnostics.CodeAnalysis;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Mirroring.Fetching;
using Barnabas.Broker.Mirroring.Source;
using Barnabas.Broker.Mirroring.Synchronizing;
using Barnabas.Messages;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Broker.Mirroring;

/// <summary>
/// One mirror on this broker: its connections to the source, the fetchers for the partitions that this broker leads, and the synchronizer
/// if this broker has that role. Owned by the mirrors' loop.
/// </summary>
internal sealed class Mirror
{
    /// <summary>How often secrets and certificates are read again, and how often while they are unusable.</summary>
    private const long ReloadMs = 60_000,
        RetryMs = 1_000;

    private readonly TargetCluster _local;
    private readonly ITransport _transport;
    private readonly SynchronizerElection _election;
    private readonly Loop _sourceLoop;
    private readonly LoopTimer _reloadTimer;
    private MirrorConfig _config;
    private SourceAccess _access;
    private SourceCluster _source;
    private MirrorFetchers _fetchers;
    private MirrorSynchronizer? _synchronizer;

    public Mirror(MirrorConfig config, TargetCluster local, ITransport transport, SynchronizerElection election)
    {
        _config = config;
        _local = local;
        _transport = transport;
        _election = election;
        var hosts = local.Broker.Threads.Io;
        _sourceLoop = new Loop($"mirror-{config.Name}", hosts[config.Name.Sum(character => character) % hosts.Count], local.Broker.Clock);
        _reloadTimer = new LoopTimer(local.Loop, Reload);
        Connect(SourceAccess.Open(config, local.Broker, transport, previous: null));
    }

    /// <summary>Applies the mirror's current settings and the latest metadata.</summary>
    public void Update(MirrorConfig config)
    {
        var isChanged = !config.Values.ToHashSet().SetEquals(_config.Values);
        _config = config;
        if (isChanged)
        {
            Reload();
        }
        else
        {
            Assign();
        }
    }

    /// <summary>Returns the mirror's status without its partitions.</summary>
    public DescribeStatisticsResponse.Mirror Describe()
    {
        var status = _synchronizer?.Describe() ?? new DescribeStatisticsResponse.Mirror { Name = _config.Name, SyncAgeMs = -1 };
        status.IsPaused = _config.IsPaused;
        return status;
    }

    public void Close()
    {
        _reloadTimer.Cancel();
        _synchronizer?.Stop();
        Disconnect();
    }

    private void Reload()
    {
        var access = SourceAccess.Open(_config, _local.Broker, _transport, _access);
        if (access != _access)
        {
            Disconnect();
            Connect(access);
        }

        _reloadTimer.Set(access.Problem is null ? ReloadMs : RetryMs);
        Assign();
        _synchronizer?.SynchronizeSoon();
    }

    [MemberNotNull(nameof(_access), nameof(_source), nameof(_fetchers))]
    private void Connect(SourceAccess access)
    {
        _access = access;
        _source = new SourceCluster(access, _sourceLoop, $"barnabas-mirror-{_config.Name}", _local.NodeId);
        _fetchers = new MirrorFetchers(_source, _local.Loop, _config, message => _local.Broker.Log.Warn("mirror", message));
        _reloadTimer.Set(access.Problem is null ? ReloadMs : RetryMs);
    }

    private void Disconnect()
    {
        _fetchers.Assign(_config, []);
        _source.Close();
        _access.Close();
    }

    private void Assign()
    {
        var topics = MirrorTopic.FindAll(_local.Image, _config.Name);
        _fetchers.Assign(
            _config,
            _config.IsPaused
                ? []
                :
                [
                    .. from topic in topics
                    where topic.Settings.State == MirrorState.Mirroring
                    from index in Enumerable.Range(0, topic.Image.Partitions.Length)
                    where topic.Image.Partitions[index].Leader == _local.NodeId
                    let replica = _local.Broker.Replicas.Table.Find(topic.Image.Id, index)
                    where replica is not null
                    select new MirrorAssignment(replica, topic.Image.Partitions[index].LeaderEpoch, topic.Settings.SourceTopicId),
                ]
        );

        if (_election.IsLocal())
        {
            (_synchronizer ??= new MirrorSynchronizer(_local, _config, _source)).Update(_config, _source, topics);
        }
        else
        {
            _synchronizer?.Stop();
            _synchronizer = null;
        }
    }
}
