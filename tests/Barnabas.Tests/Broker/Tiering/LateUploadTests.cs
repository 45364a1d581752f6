using Barnabas.Cluster.Tiering.Segments;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Tiering;

/// <summary>Tests uploads that continue after another broker has deleted them, as after a long pause.</summary>
[Trait("Category", "Slow")]
public sealed class LateUploadTests : TieredNodes
{
    // The upload succeeds if all objects arrive after the deletion, and otherwise fails its verification.
    [Theory]
    [InlineData(".log"), InlineData(".rsm-manifest")]
    public async Task Upload_that_another_broker_has_deleted_leaves_no_objects(string suffix)
    {
        var attempt = await StartStalledUploadAsync(suffix);
        Array.ForEach(ListObjects(), File.Delete);
        RecordDeletion(attempt);

        Store.Heal();

        Polling.Until(() => Partition.LocalStart == 2 && ListObjects().Length == 3);
        Assert.Equal("abc", Partition.Read());
    }

    [Fact]
    public async Task Former_replica_deletes_its_objects_once_it_reads_the_deletion()
    {
        var attempt = await StartStalledUploadAsync(".indexes");
        var path = Assert.Single(ListObjects());
        await SetAsync("remote.log.copy.disable=true local.retention.bytes=-2");
        var replica = Node.Replicas.Find("t", 0)!;
        await JoinAsync();
        await ReassignAsync(2);

        // The replica leaves the table before its shard ends it, and an upload that finishes in between keeps its objects.
        Polling.Until(() => replica.HasEnded);
        Store.Heal();
        Polling.Until(() => ListObjects() is []);
        File.WriteAllText(path, "late");
        AwaitRounds();
        Assert.Single(ListObjects());

        RecordDeletion(attempt);

        Polling.Until(() => ListObjects() is []);
    }

    [Fact]
    public async Task Late_objects_stay_while_another_cluster_uses_the_store()
    {
        var attempt = await StartStalledUploadAsync(".log");
        var claim = Path.Combine(Root, "barnabas/clusters/other");
        File.WriteAllText(claim, "");
        RecordDeletion(attempt);
        Store.Heal();
        Polling.Until(() => Node.Log.Contains("deleting the objects of late uploads"));
        Assert.Equal(3, ListObjects($"{attempt.Id}*").Length);

        File.Delete(claim);

        Polling.Until(() => ListObjects($"{attempt.Id}*") is []);
    }

    [Fact]
    public async Task Replacement_of_the_metadata_topic_deletes_no_upload()
    {
        var attempt = await StartStalledUploadAsync(".log");
        await SetAsync("remote.storage.enable=false remote.log.delete.on.disable=true");
        await Admin.Topics.DeleteAsync(MetadataTopic);
        Polling.Until(() => Node.Replicas.Find(MetadataTopic, 0) is null);
        Node.CreateTopic(MetadataTopic);
        Record(attempt with { Id = new(1, 1) });

        Store.Heal();

        Polling.Until(() => Store.Count("Read", ".rsm-manifest") > 0);
        AwaitRounds();
        Assert.Equal(3, ListObjects().Length);
    }

    [Fact]
    public void Partitions_of_one_metadata_topic_have_different_replays()
    {
        var segment = new RemoteSegment(new("t", new(1, 1), 0), new(1, 1), 0, 2, [new(0, 0)]) { SizeBytes = 1, MaxTimestampMs = 0 };
        var state = new RemoteMetadataState(default);

        Assert.Same(Replay(state), Replay(state));
        Assert.NotEqual(Replay(state), Replay(new(state.TopicId)));

        object? Replay(RemoteMetadataState target)
        {
            target.Replay(RemoteSegmentCodec.CreateBatch([segment], brokerId: 1, nowMs: 0), (_, error) => throw error);
            return target.GetSegments(segment.Partition).Replay;
        }
    }

    [Fact]
    public async Task Failing_deletion_does_not_block_that_of_a_later_upload()
    {
        var first = await StartStalledUploadAsync(".log");
        RecordDeletion(first);
        Store.DeniedDeletions = $"{first.Id}";
        Store.Heal();
        Polling.Until(() => Partition.LocalStart == 2 && Store.Count("Delete", $"{first.Id}") > 0);
        RecordDeletion(StallUpload(".log", "de"));

        Store.Heal();

        Polling.Until(() => Partition.LocalStart == 4 && ListObjects().Length == 9);
        Assert.Equal(3, ListObjects($"{first.Id}*").Length);
    }

    [Fact]
    public async Task Last_upload_before_the_deletion_of_its_topic_is_retained()
    {
        // While the cleaner hangs on the first attempt, it cannot see that the later uploads finish.
        Configure(Node, "barnabas.tier.deleted.topic.retention.ms");
        var first = await StartStalledUploadAsync(".log");
        RecordDeletion(first);
        Store.DeniedDeletions = $"{first.Id}";
        Store.Heal();
        Store.Stall("Delete", $"{first.Id}");
        Store.DeniedDeletions = null;
        Polling.Until(() => Store.Stalled == 1 && Partition.LocalStart == 2);
        Partition.Write("de");
        Polling.Until(() => Partition.LocalStart == 4);

        await Admin.Topics.DeleteAsync("t");
        Polling.Until(() => Directory.Exists(Path.Join(Root, "barnabas/deletions")));
        Store.Heal();
        Polling.Until(() => ListObjects($"{first.Id}*") is []);
        AwaitRounds();

        Assert.Equal(6, ListObjects().Length);
    }

    private async Task<RemoteSegment> StartStalledUploadAsync(string suffix)
    {
        await StartAsync(broker: OneMetadataReplica);
        return StallUpload(suffix, "abc");
    }

    private RemoteSegment StallUpload(string suffix, string keys)
    {
        Store.Stall("Put", suffix);
        Partition.Write(keys);
        Polling.Until(() => Store.Stalled == 1);
        var state = new RemoteMetadataState(default);
        state.Replay(GetPartition(MetadataTopic).Fetch(0).Records, (_, error) => throw error);
        return Assert.Single(state.GetSegments(state.Partitions.Single()).All, each => each.State == RemoteSegmentState.CopyStarted);
    }

    private void RecordDeletion(RemoteSegment attempt) => Record(attempt with { State = RemoteSegmentState.DeleteFinished });

    private void Record(RemoteSegment segment) =>
        GetPartition(MetadataTopic).Produce(RemoteSegmentCodec.CreateBatch([segment], brokerId: 2, TieredPartition.NowMs));
}
