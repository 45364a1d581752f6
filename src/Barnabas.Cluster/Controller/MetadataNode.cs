using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Cluster.StateMachines;
using Barnabas.Log;
using Barnabas.Log.Directories;
using Barnabas.Protocol.Records;

namespace Barnabas.Cluster.Controller;

/// <summary>What a metadata node is made of. Immutable.</summary>
public sealed record MetadataNodeSetup
{
    public required IDisk Disk { get; init; }

    /// <summary>The log directory that holds <c>__cluster_metadata-0</c> and <c>bootstrap.checkpoint</c>.</summary>
    public required string LogDirectory { get; init; }

    public required RaftSetup Raft { get; init; }

    public required ControllerSettings Controller { get; init; }

    public MetadataLogConfig Log { get; init; } = new();

    /// <summary>True where other nodes have the log: this one may have lost its own, and need not have a vote.</summary>
    public bool HasPeers { get; init; }

    /// <summary>The broker's log directories. Their contents at startup prove that some records were committed.</summary>
    public IReadOnlyList<LogDirectory> DataDirectories { get; init; } = [];

    /// <summary>Takes a sentence for the operator.</summary>
    public Action<string> Report { get; init; } = _ => { };

    /// <summary>Where the metadata log lies.</summary>
    public string MetadataDirectory => Path.Join(LogDirectory, MetadataLog.DirectoryName);
}

/// <summary>
/// Everything that lives on the metadata loop: the node's part in the quorum, its replica of the metadata, and the controller, which decides
/// on that replica while this node leads. Loaded by whoever starts the node, then owned by that loop, which carries out what
/// <see cref="Raft"/> asks for.
/// </summary>
public sealed class MetadataNode
{
    private MetadataNode(MetadataNodeSetup setup, LoadedMetadata loaded)
    {
        Replica = loaded.Replica;
        StateFile = new QuorumStateFile(setup.Disk, setup.MetadataDirectory);
        Raft = new RaftNode(setup.Raft, new RaftStart(
            StateFile.Load(), Replica.Log.EndOffset, Replica.LastEpoch, loaded.Quorum, Replica.LastSnapshot.EndOffset));
        Journal = new MetadataJournal(Raft, Replica);
        var refusals = new MachineRefusals(ErrorCode.NotController, ErrorCode.NotController, ErrorCode.ThrottlingQuotaExceeded);
        var machine = new ControllerMachine(setup.Controller, Replica.Images)
        {
            KRaftVersion = () => Raft.KRaftVersion, JudgeVoterLog = () => Raft.VoterChanges!.JudgeLog(),
        };
        Controller = new MachineHost<ControllerMachine, MetadataRecord>(machine, Journal, refusals);
        Bootstrap = BootstrapOf(setup, loaded);
        Committed = new CommittedMetadata(setup, Replica, Raft);
    }

    public RaftNode Raft { get; }

    public MetadataReplica Replica { get; }

    /// <summary>The records that no leader may take from this node.</summary>
    public CommittedMetadata Committed { get; }

    /// <summary>Runs the controller over the Raft log.</summary>
    public MachineHost<ControllerMachine, MetadataRecord> Controller { get; }

    /// <summary>Where the controller's decisions go.</summary>
    public MetadataJournal Journal { get; }

    public QuorumStateFile StateFile { get; }

    /// <summary>What the controller writes into an empty log.</summary>
    public IReadOnlyList<MetadataRecord> Bootstrap { get; }

    /// <summary>Ids of the voters, as kraft.version 0 has them in quorum-state; null from version 1 on.</summary>
    public IReadOnlyList<int>? StaticVoters =>
        Raft.KRaftVersion > 0 ? null : Raft.Voters.Voters.Select(voter => voter.Key.Id).ToList();

    /// <summary>Reads the newest snapshot, the log behind it and the quorum state. Blocks.</summary>
    /// <exception cref="IOException">The disk failed, or the log is rotten.</exception>
    /// <exception cref="MalformedException">A file says what this program does not understand.</exception>
    public static MetadataNode Load(MetadataNodeSetup setup, MetadataPublisher publisher, long nowMs)
    {
        var place = new MetadataPlace(setup.Disk, setup.LogDirectory, setup.Log, setup.Report) { IsOnlyCopy = !setup.HasPeers };
        return new MetadataNode(setup, MetadataLoad.Run(place, publisher, nowMs));
    }

    /// <summary>Cuts off what lies behind an offset: another node leads, and has other records there. Blocks.</summary>
    public void TruncateTo(long offset)
    {
        Replica.TruncateTo(offset);
        Raft.LogCut(Replica.Log.EndOffset, Replica.LastEpoch);
    }

    /// <summary>Goes on behind a snapshot that came from the leader, instead of all that is here. Blocks.</summary>
    public void StartOver(SnapshotId snapshot, long nowMs)
    {
        Replica.StartOver(snapshot, Raft.Quorum, nowMs);
        Raft.StartedOver(snapshot);
    }

    // Kafka 4.4 has the levels to begin with in the first snapshot, older versions and this program in a file beside the log.
    private static IReadOnlyList<MetadataRecord> BootstrapOf(MetadataNodeSetup setup, LoadedMetadata loaded)
    {
        const string Name = "bootstrap.checkpoint";
        var records = loaded.Bootstrap;
        if (records.Count == 0 && !loaded.Replica.Images.Latest.Features.HasMetadataVersion
            && setup.Disk.FileExists(Path.Join(setup.LogDirectory, Name)))
        {
            var reader = new Collecting();
            new SnapshotFiles(setup.Disk, setup.LogDirectory).ReadFile(Name, reader);
            records = reader.Records;
        }

        return records.Count > 0 ? records : Activation.NewCluster;
    }

    /// <summary>Keeps the records of <c>bootstrap.checkpoint</c>.</summary>
    private sealed class Collecting : IMetadataReader
    {
        public List<MetadataRecord> Records { get; } = [];

        public void Batch(in RecordBatchHeader header)
        {
        }

        public void Record(MetadataRecord record, long offset) => Records.Add(record);

        public void Voters(VoterSet voters, long offset)
        {
        }

        public void KRaftVersion(short version, long offset)
        {
        }
    }
}
