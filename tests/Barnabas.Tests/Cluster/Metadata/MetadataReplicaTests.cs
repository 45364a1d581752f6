using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Cluster.Raft.Replay;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Cluster.Controller;

namespace Barnabas.Tests.Cluster.Metadata;

/// <summary>
/// Tests a replica of a metadata log that spans several epochs: loading an uncommitted tail, appending batches, truncating, and restarting
/// from a snapshot.
/// </summary>
public sealed class MetadataReplicaTests : IDisposable
{
    private readonly QuorumFixture _leader = new QuorumFixture().Format();
    private readonly TempFolder _root = new();
    private readonly MetadataPublisher _publisher = new();

    /// <summary>The fingerprints of the leader's published images, by end offset.</summary>
    private readonly SortedDictionary<long, string> _published = [];

    public MetadataReplicaTests()
    {
        for (var epoch = 1; epoch <= 3; epoch++)
        {
            _leader.Start(pump: false);
            _leader.Driver.Publisher.Subscribe(
                new CallbackSubscriber(delta => _published[delta.After.EndOffset] = QuorumFixture.Fingerprint(delta.After))
            );
            _leader.Host.Pump();
            _leader.Register();
            _leader.Create($"a{epoch}", epoch, ("retention.ms", "5"));
            _leader.Create($"b{epoch}");
            Delete($"a{epoch - 1}");
            _leader.Stop();
        }
    }

    public void Dispose()
    {
        _leader.Dispose();
        _root.Dispose();
    }

    [Fact]
    public void Records_after_the_snapshot_are_loaded_as_uncommitted()
    {
        var snapshot = WriteSnapshot(_leader.MetadataDirectory);
        _leader.Start();
        _leader.Create("c");
        _leader.Stop();
        var replica = Load(_leader.Root);
        Assert.Equal((snapshot.EndOffset, snapshot), (replica.Log.HighWatermark, replica.LastSnapshot));
        Assert.Equal(0, replica.Log.CommittedBytes);
        Assert.NotNull(replica.Images.Latest.Topics.Find("c"));
        Assert.Same(MetadataImage.Empty, _publisher.Image);
        replica.Commit(replica.Log.EndOffset);
        Assert.NotNull(_publisher.Image.Topics.Find("c"));
        Assert.Equal(replica.Log.SizeBytes, replica.Log.CommittedBytes);
    }

    [Fact]
    public void Loaded_records_are_published_only_when_committed()
    {
        var replica = Load(_leader.Root);
        Assert.True(_published.Count > 10);
        foreach (var (end, image) in _published)
        {
            replica.Commit(end);
            Assert.Equal((end, image), (_publisher.Image.EndOffset, QuorumFixture.Fingerprint(_publisher.Image)));
        }
    }

    [Fact]
    public void Truncation_reverts_the_image_and_allows_further_appends()
    {
        var replica = Load(_leader.Root);
        var batches = ReadLeaderBatches();
        foreach (var (end, image) in _published.Reverse())
        {
            replica.TruncateTo(end);
            Assert.Equal((end, end), (replica.Log.EndOffset, replica.Images.Latest.EndOffset));
            Assert.Equal(image, QuorumFixture.Fingerprint(replica.Images.Latest));
        }

        batches.RemoveAll(batch => batch.Header.BaseOffset < replica.Log.EndOffset);
        batches.ForEach(batch => replica.Append(batch.Bytes, null, 1));
        Assert.Equal(_published.Values.Last(), QuorumFixture.Fingerprint(replica.Images.Latest));
        replica.TruncateTo(_published.Keys.First());
        Assert.Equal(_published.Values.First(), QuorumFixture.Fingerprint(replica.Images.Latest));
    }

    [Fact]
    public void Leader_batches_are_stored_verbatim_with_their_epochs()
    {
        var replica = Load(_root.Path);
        var epochs = new HashSet<int>();
        foreach (var (header, bytes) in ReadLeaderBatches())
        {
            replica.Append(bytes, null, 1);
            Assert.Throws<MalformedException>(() => replica.Append(bytes, null, 1));
            Assert.Equal((header.NextOffset, header.PartitionLeaderEpoch), (replica.Log.EndOffset, replica.LastEpoch));
            epochs.Add(header.PartitionLeaderEpoch);
        }

        Assert.Equal([1, 2, 3], epochs.Order());
        Assert.Same(MetadataImage.Empty, _publisher.Image);
        replica.Commit(replica.Log.EndOffset);
        Assert.Equal(_published.Values.Last(), QuorumFixture.Fingerprint(_publisher.Image));
        replica.Log.Close();
        Assert.Equal(File.ReadAllBytes(GetLogPath(_leader.Root)), File.ReadAllBytes(GetLogPath(_root.Path)));
    }

    [Fact]
    public void Installing_a_snapshot_removes_topics_deleted_meanwhile()
    {
        var replica = Load(_root.Path);
        var batches = ReadLeaderBatches();
        batches.FindAll(batch => batch.Header.PartitionLeaderEpoch == 1).ForEach(batch => replica.Append(batch.Bytes, null, 1));
        replica.Commit(replica.Log.EndOffset);
        var deleted = _publisher.Image.Topics.Find("a1")!;
        var deltas = new List<MetadataDelta>();
        _publisher.SubscribeToChanges(new CallbackSubscriber(deltas.Add));

        var snapshot = WriteSnapshot(Path.Join(_root.Path, MetadataLog.DirectoryName));
        replica.ResetToSnapshot(snapshot, new VoterHistory(), 1);
        Assert.Equal((snapshot.EndOffset, snapshot.Epoch), (replica.Log.EndOffset, replica.LastEpoch));
        replica.Commit(snapshot.EndOffset);
        Assert.Equal(_published.Values.Last(), QuorumFixture.Fingerprint(_publisher.Image));
        Assert.Contains(deleted.Id, Assert.Single(deltas).ChangedTopics);
        Assert.Contains(new ConfigResource(ConfigKind.Topic, "a1"), deltas[0].ChangedConfigs);
    }

    [Fact]
    public void Next_leader_completes_an_interrupted_bootstrap()
    {
        using var fixture = new QuorumFixture().Format();
        var replica = Load(fixture.Root);
        using var bytes = new ByteWriter();
        using var value = new ByteWriter();
        using var batch = new RecordBatchBuilder(bytes);
        batch.Begin(new BatchOptions { PartitionLeaderEpoch = 1 });
        MetadataRecord[] records =
        [
            new(BeginTransactionRecord.RecordType, 0, new BeginTransactionRecord { Name = "Bootstrap records" }),
            ImageRecords.CreateFeatureLevel(MetadataVersion.FeatureName, 29),
        ];
        foreach (var record in records)
        {
            value.Reset();
            record.Write(value);
            batch.Append(1, OptionalBytes.Null, value.Written);
        }

        batch.End();
        replica.Append(bytes.Written, null, 1);
        replica.Log.Close();
        fixture.Start();
        Assert.Equal((30, 2), (fixture.Image.Features.MetadataVersion.Level, fixture.Image.Features.GetLevel("transaction.version")));
    }

    private static string GetLogPath(string root) => Path.Join(root, MetadataLog.DirectoryName, "00000000000000000000.log");

    private MetadataReplica Load(string root) =>
        MetadataLoader.Load(new MetadataLocation(new FileDisk(), root, new MetadataLogConfig(), Assert.Fail), _publisher, 1).Replica;

    /// <summary>Writes a snapshot of the leader's published image.</summary>
    private SnapshotId WriteSnapshot(string directory)
    {
        var image = _leader.Image;
        var id = new SnapshotId(image.EndOffset, image.Epoch);
        var head = new SnapshotHead(image.TimestampMs, 1, new VoterSet([_leader.Self]));
        SnapshotWriter.Write(new FileDisk(), directory, id, head, ImageRecords.FromImage(image));
        return id;
    }

    private List<(RecordBatchHeader Header, byte[] Bytes)> ReadLeaderBatches()
    {
        var bytes = File.ReadAllBytes(GetLogPath(_leader.Root));
        var found = new List<(RecordBatchHeader, byte[])>();
        for (var position = 0; position < bytes.Length; )
        {
            Assert.True(RecordBatchHeader.TryRead(bytes.AsSpan(position), out var header));
            found.Add((header, bytes[position..(position + (int)header.SizeBytes)]));
            position += (int)header.SizeBytes;
        }

        return found;
    }

    private void Delete(string topic) => _leader.Send<DeleteTopicsResponse>(new DeleteTopicsRequest { Topics = [new() { Name = topic }] });

    private sealed class CallbackSubscriber(Action<MetadataDelta> callback) : IMetadataSubscriber
    {
        public void OnMetadata(MetadataDelta delta) => callback(delta);
    }
}
