using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Features;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Tiering;
using Barnabas.Cluster.Tiering.Segments;
using Barnabas.Cluster.Topics;

namespace Barnabas.Broker.Tiering.MetadataTopic;

/// <summary>
/// The broker's client of <c>__remote_log_metadata</c>. It reads a partition only on request, and creates the topic for the first write.
/// Owned by its loop, which may block; any thread may call it.
/// </summary>
internal sealed class RemoteMetadata(BrokerContext broker, BrokerTieringDependencies dependencies) : IRemoteMetadata
{
    private readonly Loop _loop = new("tiering-metadata", broker.Threads.Background, broker.Clock, maxTasksPerTurn: 16);
    private readonly Dictionary<int, RemoteMetadataReader> _readers = [];
    private volatile bool _isStopped;

    public TopicImage? Topic => broker.Metadata.Image.Topics.Find(TopicNames.RemoteLogMetadata);

    /// <inheritdoc/>
    public bool Exists => Topic is not null;

    private ProcedureSteps Steps => field ??= new(_loop, Post);

    /// <inheritdoc/>
    public void Read(RemotePartition partition, Action<RemoteSegments, Exception?> done) =>
        Post(() =>
        {
            if (Topic is not { } topic)
            {
                done(RemoteSegments.None, null);
                return;
            }

            GetReader(topic, partition.GetMetadataPartition(topic.Partitions.Length))
                .CatchUp((state, error) => done(state.GetSegments(partition), error));
        });

    /// <summary>Reads one partition of the topic to its end. The state is valid only during the callback.</summary>
    public void ReadAll(TopicImage topic, int partition, Action<RemoteMetadataState, Exception?> done) =>
        Post(() => GetReader(topic, partition).CatchUp(done));

    /// <inheritdoc/>
    public void Write(IReadOnlyList<RemoteSegment> segments, Action<Exception?> done) => Post(() => _ = WriteAsync(segments, done));

    /// <summary>Closes the connections. Pending and later calls may never complete.</summary>
    public void Stop()
    {
        _isStopped = true;
        _loop.Post(
            new ActionTask(() =>
            {
                dependencies.Brokers.Close();
                dependencies.Producer.Close();
            })
        );
    }

    private async Procedure WriteAsync(IReadOnlyList<RemoteSegment> segments, Action<Exception?> done)
    {
        await Steps.FromCallback(prepared => dependencies.AutoTopics.Prepare(TopicNames.RemoteLogMetadata, prepared));
        if (Topic is not { } topic)
        {
            done(new TieredStorageException($"{TopicNames.RemoteLogMetadata} cannot be created yet; with ACLs, that needs Create"));
            return;
        }

        var partition = segments[0].Partition.GetMetadataPartition(topic.Partitions.Length);
        var error = await AppendAsync(topic, partition, [.. segments]);
        done(
            error == ErrorCode.None ? null : new TieredStorageException($"cannot write to {topic.Name}-{partition}: {error.ProtocolName()}")
        );
    }

    // A retry has the same segments, so a batch that exceeds a size limit would otherwise fail forever.
    private async Procedure<ErrorCode> AppendAsync(TopicImage topic, int partition, RemoteSegment[] segments)
    {
        var batch = RemoteSegmentCodec.CreateBatch(segments, broker.Config.NodeId, _loop.NowWallMs);
        var error = await Steps.FromCallback<ErrorCode>(done => dependencies.Producer.Write(topic, partition, batch, done));
        if (error is not (ErrorCode.MessageTooLarge or ErrorCode.RecordListTooLarge) || segments.Length == 1)
        {
            return error;
        }

        error = await AppendAsync(topic, partition, segments[..(segments.Length / 2)]);
        return error == ErrorCode.None ? await AppendAsync(topic, partition, segments[(segments.Length / 2)..]) : error;
    }

    private RemoteMetadataReader GetReader(TopicImage topic, int partition) =>
        _readers.TryGetValue(partition, out var reader) && reader.TopicId == topic.Id
            ? reader
            : _readers[partition] = new RemoteMetadataReader(broker, dependencies, topic.Id, partition, _loop, Steps);

    private void Post(Action action) =>
        _loop.Post(
            new ActionTask(() =>
            {
                if (!_isStopped)
                {
                    action();
                }
            })
        );
}
