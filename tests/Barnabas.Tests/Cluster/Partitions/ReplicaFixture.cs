using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Mirroring;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Cluster.Partitions.Maintenance;
using Barnabas.Cluster.Replication.FollowerAppends;
using Barnabas.Cluster.Replication.IsrTracking;
using Barnabas.Log;
using Barnabas.Log.Epochs;
using Barnabas.Protocol.Records;
using Barnabas.Tests.Cluster.Controller;
using Barnabas.Tests.Log;

namespace Barnabas.Tests.Cluster.Partitions;

/// <summary>Node 1's replica of a partition with three replicas, on a log in a temporary directory. Owned by its test.</summary>
internal sealed class ReplicaFixture : IDisposable
{
    private readonly LogFixture _fixture;
    private readonly PumpHost _host = new(),
        _diskHost = new();
    private readonly PartitionShard _shard;

    public ReplicaFixture(LogConfig? config = null, bool isLeader = true, params int[] isr)
        : this(new LogFixture(), config, isLeader, isr) { }

    /// <summary>Uses an existing log.</summary>
    public ReplicaFixture(LogFixture log, LogConfig? config = null, bool isLeader = true, params int[] isr)
    {
        _fixture = log;
        var health = new DirectoryHealth("", (_, e) => throw e);
        _shard = new PartitionShard(0, new Loop("shard", _host, _host), health);
        var disk = new MaintenanceDisk(health, () => Checkpointed.Add(Replica!.Log.RecoveryPoint), () => { }, () => { }, () => { });
        _shard.Maintenance = new LogMaintenance(new Loop("maintenance", _diskHost, _host), () => [], new MaintenanceIntervals(), disk);
        var state = new ReplicaState(isLeader ? 1 : 2, 5, 1, isr, 3, isLeader, config ?? LogConfig.Default);
        _shard.ExtensionFactories = [MirrorLeader.CreateIfConfigured];
        Replica = new Replica(_shard, new Uuid(1, 1), _fixture.Log, 0, 1, state);
    }

    public Replica Replica { get; }

    /// <summary>The checkpointed recovery points, in order.</summary>
    public List<long> Checkpointed { get; } = [];

    /// <summary>Whether syncs, flushes and checkpoints stay in their queue.</summary>
    public bool HoldsDisk { get; set; }

    public LogView View => Replica.View;

    /// <summary>Runs the actions in one turn of the shard, and then all resulting work.</summary>
    public void Turn(params Action[] actions)
    {
        foreach (var action in actions)
        {
            _shard.Loop.Post(new ActionTask(action));
        }

        Pump();
    }

    public void Advance(long ms)
    {
        _host.Advance(ms);
        _diskHost.Advance(ms, pumps: false);
        Pump();
    }

    /// <summary>Runs the work that <see cref="HoldsDisk"/> has held.</summary>
    public void ReleaseDisk()
    {
        HoldsDisk = false;
        Pump();
    }

    public void UpdateState(Func<ReplicaState, ReplicaState> change) => Turn(() => Replica.UpdateState(change(Replica.State)));

    /// <summary>Creates an append of one record, ready to be posted.</summary>
    public Produced Produce(bool committed = true, int timeoutMs = 1_000) => new(Replica, committed, timeoutMs);

    public Produced Append(bool committed = true)
    {
        var produced = Produce(committed);
        Turn(produced.Task.Run);
        return produced;
    }

    public FollowerFetchResult Fetch(
        int follower,
        long offset,
        int lastEpoch = -1,
        int leaderEpoch = 5,
        long start = 0,
        long brokerEpoch = -1
    )
    {
        FollowerFetchResult response = default;
        Turn(() => response = Replica.Followers.OnFetch(follower, leaderEpoch, offset, lastEpoch, start, brokerEpoch));
        return response;
    }

    /// <summary>As a follower, appends a batch from the leader.</summary>
    public ErrorCode Replicate(
        int epoch,
        long offset,
        long highWatermark = 0,
        long? fetchOffset = null,
        int? leaderEpoch = null,
        long leaderStart = 0,
        int? lastEpoch = null,
        Action? then = null,
        int records = 1,
        byte[]? batch = null
    )
    {
        batch ??= LogFixture.Batch(records, new BatchOptions());
        BatchStamp.SetBaseOffset(batch, offset);
        BatchStamp.SetPartitionLeaderEpoch(batch, epoch);
        var lease = LogFixture.Lease(batch);
        var error = ErrorCode.UnknownServerError;
        var response = new LeaderResponse(
            leaderEpoch ?? Replica.State.LeaderEpoch,
            fetchOffset ?? offset,
            lastEpoch ?? Replica.Following.LastEpoch,
            lease.Piece(0, batch.Length),
            highWatermark,
            leaderStart
        );
        Turn(() => error = Replica.Following.Append(response), then ?? (() => { }));
        lease.Release();
        return error;
    }

    /// <summary>As a follower, truncates to the leader's end offset for an epoch.</summary>
    public ErrorCode Truncate(
        int epoch,
        long endOffset,
        int? leaderEpoch = null,
        long? fetchOffset = null,
        long leaderStart = 0,
        int? lastEpoch = null
    )
    {
        var error = ErrorCode.UnknownServerError;
        var response = CreateResponse(leaderEpoch, fetchOffset, leaderStart) with { LastEpoch = lastEpoch ?? Replica.Following.LastEpoch };
        Turn(() => error = Replica.Following.Truncate(response, new EpochEntry(epoch, endOffset)));
        return error;
    }

    public ErrorCode TruncateNow(int epoch, long endOffset) =>
        Replica.Following.Truncate(CreateResponse(null, null, 0), new EpochEntry(epoch, endOffset));

    public ErrorCode ResetToLeaderStart(long leaderStart, long? fetchOffset = null)
    {
        var error = ErrorCode.UnknownServerError;
        Turn(() => error = Replica.Following.ResetToLeaderStart(CreateResponse(null, fetchOffset, leaderStart)));
        return error;
    }

    private void Pump()
    {
        while (_host.Step() || (!HoldsDisk && _diskHost.Step())) { }
    }

    private LeaderResponse CreateResponse(int? leaderEpoch, long? fetchOffset, long leaderStart) =>
        new(
            leaderEpoch ?? Replica.State.LeaderEpoch,
            fetchOffset ?? View.LogEndOffset,
            Replica.Following.LastEpoch,
            default,
            0,
            leaderStart
        );

    public void Dispose()
    {
        _fixture.Log.Abandon();
        _fixture.Dispose();
    }

    /// <summary>One append and its result.</summary>
    internal sealed class Produced : AppendGroup
    {
        private readonly PartitionAppend _part;

        public Produced(Replica replica, bool committed, int timeoutMs, bool isAwaited = true)
        {
            var batch = LogFixture.Batch(1, new BatchOptions());
            _part = new PartitionAppend { Replica = replica };
            _part.ReplaceBatch(batch);
            Task = new AppendTask();
            Task.Begin(replica.Shard, this, committed, timeoutMs, isAwaited);
            Task.Add(_part);
            Arm(1);
        }

        public AppendTask Task { get; }

        /// <summary>The result, or null while the append is parked.</summary>
        public ErrorCode? Result { get; private set; }

        public long Offset => _part.BaseOffset;

        protected override void OnAppended() { }

        protected override void OnAcknowledged() => Result = _part.Error;
    }
}
