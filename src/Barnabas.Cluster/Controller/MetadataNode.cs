using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Cluster.Raft.Replay;
using Barnabas.Cluster.StateMachines;
using Barnabas.Log.Directories;
using Barnabas.Protocol.Records;

namespace Barnabas.Cluster.Controller;

/// <summary>The dependencies of a <see cref="MetadataNode"/>. Immutable.</summary>
public sealed record MetadataNodeDependencies
{
    public required IDisk Disk { get; init; }

    /// <summary>The log directory that holds <c>__cluster_metadata-0</c> and <c>bootstrap.checkpoint</c>.</summary>
    public required string LogDirectory { get; init; }

    public required RaftSettings Raft { get; init; }

    public required ControllerSettings Controller { get; init; }

    public MetadataLogConfig Log { get; init; } = new();

    /// <summary>
    /// Whether other nodes also store the metadata log. If so, this node may start with an empty log and fetch it from them.
    /// </summary>
    public bool HasPeers { get; init; }

    /// <summary>
    /// The broker's log directories. The partitions found in them at startup prove that the records that created them were committed.
    /// </summary>
    public IReadOnlyList<LogDirectory> DataDirectories { get; init; } = [];

    /// <summary>Reports a message to the operator.</summary>
    public Action<string> Report { get; init; } = _ => { };

    /// <summary>The directory of the metadata log.</summary>
    public string MetadataDirectory => Path.Join(LogDirectory, MetadataLog.DirectoryName);
}

/// <summary>
/// The components on the metadata loop: the Raft node, the metadata replica, and the controller, which is active while this node leads.
/// Loaded by the starting thread, then owned by the metadata loop, which executes the effects of <see cref="Raft"/>.
/// </summary>
public sealed class MetadataNode
{
    private MetadataNode(MetadataNodeDependencies dependencies, LoadedMetadata loaded)
    {
        Replica = loaded.Replica;
        StateFile = new QuorumStateFile(dependencies.Disk, dependencies.MetadataDirectory);
        Raft = new RaftNode(
            dependencies.Raft,
            new RaftStart(StateFile.Load(), Replica.Log.EndOffset, Replica.LastEpoch, loaded.Quorum, Replica.LastSnapshot.EndOffset)
        );
        Damage = new DamagedMetadata(dependencies.Disk, dependencies.LogDirectory);
        Raft.IsCatchingUp = WasSetAside = Damage.IsCatchingUp;
        StateLog = new MetadataStateLog(Raft, Replica);
        var errors = new StateMachineErrors(ErrorCode.NotController, ErrorCode.NotController, ErrorCode.ThrottlingQuotaExceeded);
        var stateMachine = new ControllerStateMachine(dependencies.Controller, Replica.Images)
        {
            KRaftVersion = () => Raft.KRaftVersion,
            ValidateKRaftUpgrade = () => Raft.VoterChanges!.ValidateKRaftUpgrade(),
        };
        Controller = new StateMachineHost<ControllerStateMachine, MetadataRecord>(stateMachine, StateLog, errors);
        Bootstrap = LoadBootstrapRecords(dependencies, loaded);
        Committed = new CommittedMetadata(dependencies, Replica, Raft);
    }

    public RaftNode Raft { get; }

    public MetadataReplica Replica { get; }

    /// <summary>Guards the committed records against truncation.</summary>
    public CommittedMetadata Committed { get; }

    /// <summary>Runs the controller on the Raft log.</summary>
    public StateMachineHost<ControllerStateMachine, MetadataRecord> Controller { get; }

    public MetadataStateLog StateLog { get; }

    public QuorumStateFile StateFile { get; }

    public DamagedMetadata Damage { get; }

    /// <summary>Whether this node has started without its log, because that was damaged.</summary>
    public bool WasSetAside { get; }

    /// <summary>The records that the controller writes to an empty log.</summary>
    public IReadOnlyList<MetadataRecord> Bootstrap { get; }

    /// <summary>The voter IDs that kraft.version 0 stores in quorum-state; null for later versions.</summary>
    public IReadOnlyList<int>? StaticVoters => Raft.KRaftVersion > 0 ? null : Raft.Voters.Voters.Select(voter => voter.Key.Id).ToList();

    /// <summary>Reads the latest snapshot, the log after it, and the quorum state. Blocks.</summary>
    /// <exception cref="IOException">The disk failed, or the log is corrupt.</exception>
    /// <exception cref="MalformedException">A file has unsupported contents.</exception>
    public static MetadataNode Load(MetadataNodeDependencies dependencies, MetadataPublisher publisher, long nowMs)
    {
        var location = new MetadataLocation(dependencies.Disk, dependencies.LogDirectory, dependencies.Log, dependencies.Report)
        {
            IsOnlyCopy = !dependencies.HasPeers,
        };
        return new MetadataNode(dependencies, MetadataLoader.Load(location, publisher, nowMs));
    }

    /// <summary>Truncates the log to the offset at which it diverges from the leader's log. Blocks.</summary>
    public void TruncateTo(long offset)
    {
        Replica.TruncateTo(offset);
        Raft.OnLogTruncated(Replica.Log.EndOffset, Replica.LastEpoch);
    }

    /// <summary>Replaces the entire log with a snapshot from the leader. Blocks.</summary>
    public void ResetToSnapshot(SnapshotId snapshot, long nowMs)
    {
        Replica.ResetToSnapshot(snapshot, Raft.Quorum, nowMs);
        Raft.OnSnapshotLoaded(snapshot);
    }

    // Kafka 4.4 stores the bootstrap records in the first snapshot. Older versions and Barnabas use a separate file.
    private static IReadOnlyList<MetadataRecord> LoadBootstrapRecords(MetadataNodeDependencies dependencies, LoadedMetadata loaded)
    {
        const string Name = "bootstrap.checkpoint";
        var records = loaded.Bootstrap;
        if (
            records.Count == 0
            && !loaded.Replica.Images.Latest.Features.HasMetadataVersion
            && dependencies.Disk.FileExists(Path.Join(dependencies.LogDirectory, Name))
        )
        {
            var reader = new RecordCollector();
            new SnapshotFiles(dependencies.Disk, dependencies.LogDirectory).ReadFile(Name, reader);
            records = reader.Records;
        }

        return records.Count > 0 ? records : Activation.NewCluster;
    }

    /// <summary>Collects the records of <c>bootstrap.checkpoint</c>.</summary>
    private sealed class RecordCollector : IMetadataReader
    {
        public List<MetadataRecord> Records { get; } = [];

        public void Batch(in RecordBatchHeader header) { }

        public void Record(MetadataRecord record, long offset) => Records.Add(record);

        public void Voters(VoterSet voters, long offset) { }

        public void KRaftVersion(short version, long offset) { }
    }
}
