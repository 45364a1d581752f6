using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Dynamic;
using Barnabas.Broker.LogManagement;
using Barnabas.Broker.LogManagement.Startup;
using Barnabas.Broker.Membership;
using Barnabas.Broker.Raft;
using Barnabas.Cluster.Metadata;
using Barnabas.Log.Directories;

namespace Barnabas.Broker.Node;

/// <summary>
/// The startup steps that compare a broker's log directories with the cluster metadata, so that foreign or restored directories cause no
/// data loss. Owned by the metadata loop.
/// </summary>
internal sealed class StartupDirectoryChecks
{
    private const long RetryMs = 200;

    private readonly NodeDependencies _dependencies;
    private readonly int _nodeId;
    private readonly bool _isController;
    private readonly NodeDirectories _directories;
    private readonly QuorumDriver _driver;
    private readonly NodeFailure _failure;
    private readonly Func<DirectoryReporter> _createReports;
    private readonly RestoreDetector? _restore;
    private MetadataImage _loadedImage;
    private ErrorCode _reportError;

    /// <summary>Captures the metadata as it was loaded from disk, so it must run before Raft starts.</summary>
    public StartupDirectoryChecks(
        NodeDependencies dependencies,
        BrokerConfig config,
        NodeDirectories directories,
        QuorumDriver driver,
        NodeFailure failure,
        Func<DirectoryReporter> createReports
    )
    {
        _dependencies = dependencies;
        _nodeId = config.NodeId;
        _isController = config.HasController;
        _directories = directories;
        _driver = driver;
        _failure = failure;
        _createReports = createReports;
        _loadedImage = driver.Node.Replica.Images.Latest;
        if (config.HasBroker && config.HasPeers)
        {
            _restore = new RestoreDetector(
                dependencies.Disk,
                directories,
                _nodeId,
                driver.Dependencies.Node.Controller.IncarnationId,
                _loadedImage
            );
        }
    }

    /// <summary>The directories whose disks have failed during <see cref="HandOverSyncedLogs"/>.</summary>
    public IReadOnlyDictionary<LogDirectory, IOException> DiskFailures { get; private set; } = new Dictionary<LogDirectory, IOException>();

    /// <summary>
    /// Fails the node if its partitions contradict the metadata, and detects directories that were restored from a backup.
    /// </summary>
    public void Validate(Action done)
    {
        var image = _driver.Publisher.Image;
        var error = PartitionOwnership.Check(
            _nodeId,
            _directories.Logs,
            _loadedImage,
            image,
            _isController && _restore?.HasOldMetadata == true
        );

        // The loaded image can be large, and this object lives as long as the node.
        _loadedImage = MetadataImage.Empty;
        if (error is null && _restore is { } restore)
        {
            RunInBackground(() => restore.Detect(image), done);
        }
        else
        {
            _failure.RecordThen(done)(error);
        }
    }

    /// <summary>
    /// After a clean shutdown, does the work of <see cref="ReportReplicas"/> in the previous broker epoch, so that the registration removes
    /// only the missing replicas from their ELRs.
    /// </summary>
    public void ReportReplicasBeforeRegistration(Action done)
    {
        var epoch = _directories.PreviousBrokerEpoch;
        if (_driver.Publisher.Image.Brokers.Find(_nodeId)?.Epoch == epoch)
        {
            ReportAndRepeat(ReportReplicasBeforeRegistration, done, epoch);
            return;
        }

        done();
    }

    /// <summary>Keeps the lists of synced logs valid across the registration.</summary>
    public void HandOverSyncedLogs(LiveConfig config, Action done)
    {
        var (image, incarnationId) = (_driver.Publisher.Image, _driver.Dependencies.Node.Controller.IncarnationId);
        RunInBackground(() => DiskFailures = SyncedLogsHandover.Run(_directories.Logs, config, image, incarnationId), done);
    }

    /// <summary>Reports the replicas whose directories were removed or restored, and retries until none of them can be elected.</summary>
    public void ReportReplicas(Action done) => ReportAndRepeat(ReportReplicas, done);

    /// <summary>Records this startup in the directories, so that the next one can detect a restore.</summary>
    public void RecordStartup(BrokerLifecycle lifecycle, Action done)
    {
        if (_restore is { } restore)
        {
            RunInBackground(() => restore.Complete(lifecycle.BrokerEpoch), done);
        }
        else
        {
            done();
        }
    }

    private void RunInBackground(Action work, Action done) =>
        new Loop("start", _dependencies.Threads.Background, _dependencies.Clock).Post(
            new ActionTask(() =>
            {
                try
                {
                    work();
                }
                catch (IOException e)
                {
                    _failure.Set(e);
                }

                _driver.Post(done);
            })
        );

    private void ReportAndRepeat(Action<Action> step, Action done, long? brokerEpoch = null)
    {
        var replicas = StartupReports.FindPending(_nodeId, _directories, _driver.Publisher.Image, _restore);
        if (replicas.Count == 0)
        {
            done();
            return;
        }

        if (replicas.Count(replica => replica.DirectoryId == DirectoryIds.Outdated) is > 0 and var outdatedCount)
        {
            _dependencies.Log.Warn(
                "storage",
                $"this broker's directories are an old copy, so {outdatedCount} of its replicas will not lead until "
                    + "they have caught up. Start the other brokers. If 'barnabas doctor' then shows partitions without a leader, run the "
                    + "election that it names"
            );
        }

        _createReports()
            .Assign(replicas, brokerEpoch, error =>
            {
                if (error != ErrorCode.None && error != _reportError)
                {
                    _dependencies.Log.Warn("storage", $"reporting incomplete replicas failed with {error.ProtocolName()}; retrying");
                }

                _reportError = error;
                new LoopTimer(_driver.Loop, () => _failure.SkipAfterFailure(step)(done)).Set(RetryMs);
            });
    }
}
