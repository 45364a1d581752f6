using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.LogManagement.Decisions;
using Barnabas.Tests.Cluster.LogManagement.Moves;
using Barnabas.Tests.Cluster.Metadata;

namespace Barnabas.Tests.Cluster.LogManagement;

/// <summary>Checks the checkpoints, jobs and renames that must wait for disk space.</summary>
public sealed class ShortageTests : IDisposable
{
    private readonly MovesFixture _fixture = new();

    public void Dispose() => _fixture.Dispose();

    [Fact]
    public void Topic_is_recreated_only_after_the_checkpoints_have_dropped_its_predecessor()
    {
        var topic = _fixture.CreateTopic("t");

        // On a full disk, the new topic would go to the other directory.
        _fixture.WriteRecoveryPoints = () => throw new ResourceExhaustedException("too many open files", 24);
        _fixture.DeleteTopic(topic);
        _fixture.CreateTopic("t", id: 8);
        _fixture.Advance(2_000);
        Assert.Null(_fixture.Find());

        _fixture.WriteRecoveryPoints = () => { };
        _fixture.MaintenanceHost.Advance(0);
        _fixture.Advance(1_000);
        _fixture.Advance(1_000);
        Assert.NotNull(_fixture.Find());
    }

    [Fact]
    public void Checkpoint_entry_of_a_deleted_topic_does_not_make_its_successor_missing()
    {
        _fixture.Config = _fixture.Config with { FileDeleteDelayMs = 60_000 };
        var topic = _fixture.CreateTopic("t");
        _fixture.Fill(1);
        _fixture.Stop();
        _fixture.Start();
        _fixture.Pump();
        _fixture.WriteRecoveryPoints = () => throw new ResourceExhaustedException("too many open files", 24);
        _fixture.DeleteTopic(topic);
        _fixture.Advance(2_000);
        _fixture.Crash();

        _fixture.CreateTopic("t", id: 8, pumps: false);
        _fixture.Publish(Records.Change(new Uuid(7, 8), 0, change => change.Directories = [_fixture.A.Id]));
        _fixture.Start();
        var inspector = new ReplicaInspector(1, [_fixture.A.Files], hasUnopenedDirectory: false);
        Assert.Equal(1, _fixture.A.Files.HighWatermarks.FindLoaded(new("t", 0)));
        Assert.Equal(Absence.PossiblyRemoved, Assert.Single(inspector.InspectListed(_fixture.Image, 1)).Facts.Absence);
    }

    [Fact]
    public void Truncated_log_is_flushed_only_after_its_recovery_point_is_written()
    {
        _fixture.CreateTopic("t");
        _fixture.Fill(4);
        _fixture.Pump();
        var replica = _fixture.Find()!;
        var index = _fixture.At("a/t-0/00000000000000000000.index");
        _fixture.WriteRecoveryPoints = () => throw new DiskFullException("no space", 28);
        MovesFixture.OnShard(replica, () =>
        {
            replica.Log.TruncateTo(1);
            replica.OnLogTruncated();
            replica.Log.Roll(_fixture.Host.WallMs);
        });
        _fixture.Pump();
        Assert.False(File.Exists(index));

        _fixture.WriteRecoveryPoints = () => { };
        _fixture.Host.Advance(1_000);
        _fixture.MaintenanceHost.Advance(0);
        Assert.True(File.Exists(index));
    }

    [Fact]
    public void Rewind_of_an_append_delays_no_job_for_a_checkpoint()
    {
        _fixture.CreateTopic("t");
        var checkpoints = 0;
        _fixture.WriteRecoveryPoints = () => checkpoints++;
        var old = _fixture.Find()!;
        MovesFixture.OnShard(old, () => old.TryRun(() => throw new DiskFullException("no space", 28)));
        _fixture.Pump();
        Assert.Null(old.Failure);
        Assert.Equal(0, checkpoints);
    }

    [Fact]
    public void Rewind_of_a_truncation_writes_the_recovery_point()
    {
        _fixture.CreateTopic("t");
        _fixture.Fill(4);
        var old = _fixture.Find()!;
        MovesFixture.OnShard(old, () => old.Log.Roll(_fixture.Host.WallMs));
        _fixture.Fill(1);
        _fixture.Pump();
        var checkpoints = 0;
        _fixture.WriteRecoveryPoints = () => checkpoints++;
        _fixture.Disk.Before = (_, _) => throw new DiskFullException("no space", 28);
        MovesFixture.OnShard(old, () => Assert.False(old.TryRun(() => old.Log.TruncateTo(1))));
        _fixture.Disk.Before = null;
        _fixture.Pump();
        Assert.Equal((1, 1), (_fixture.Find()!.View.LogEndOffset, checkpoints));
    }

    [Fact]
    public void Rewound_replica_does_not_truncate_while_an_earlier_job_waits()
    {
        _fixture.CreateTopic("t");
        _fixture.Fill(4);
        var old = _fixture.Find()!;
        MovesFixture.OnShard(old, () => old.TryRun(() => throw new DiskFullException("no space", 28)));
        _fixture.Pump(all: false);
        Assert.Null(old.Failure);
        Assert.False(_fixture.Find()!.PrepareTruncation());
        _fixture.Pump();
        Assert.True(_fixture.Find()!.PrepareTruncation());
    }

    [Fact]
    public void Replica_is_recreated_only_after_its_old_directory_is_renamed()
    {
        _fixture.CreateTopic("t");
        _fixture.Fill(2);
        _fixture.Disk.Before = (call, path) =>
            _ = call == "rename" && path == _fixture.At("a/t-0") ? throw new DiskFullException("no space", 28) : 0;
        _fixture.Replicas.Post(() => _fixture.Replicas.Recreate(_fixture.Find()!));
        _fixture.Advance(1_000);
        _fixture.Advance(1_000);
        Assert.Null(_fixture.Find());

        _fixture.Disk.Before = null;
        _fixture.Advance(1_000);
        _fixture.Advance(1_000);
        Assert.Equal(0, _fixture.Find()!.View.LogEndOffset);
        Assert.Single(_fixture.ListDirectory("a"), name => name.EndsWith("-stray", StringComparison.Ordinal));
    }

    [Fact]
    public void Startup_does_not_wait_for_the_rename_of_a_stray()
    {
        var topic = _fixture.CreateTopic("t");
        _fixture.Fill(2);
        _fixture.Stop();
        _fixture.DeleteTopic(topic);
        _fixture.CreateTopic("t", id: 8);
        _fixture.Disk.Before = (call, path) =>
            _ = call == "rename" && path == _fixture.At("a/t-0") ? throw new DiskFullException("no space", 28) : 0;
        _fixture.Start();
        _fixture.Pump();
        _fixture.Advance(1_000);
        Assert.True(_fixture.HasStarted);
        Assert.Null(_fixture.Find());
        Assert.Single(_fixture.Reports, report => report.StartsWith("cannot rename", StringComparison.Ordinal));

        _fixture.Disk.Before = null;
        _fixture.Advance(1_000);
        _fixture.Advance(1_000);
        Assert.Equal(0, _fixture.Find()!.View.LogEndOffset);
    }
}
