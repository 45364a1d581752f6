using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Features;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.ShareState;
using Barnabas.Cluster.StateMachines;
using Barnabas.Cluster.Tiering;
using Barnabas.Cluster.Tiering.Tasks;
using Barnabas.Cluster.Topics;

namespace Barnabas.Broker.Tiering.Backups;

/// <summary>
/// Uploads what a restore needs besides the segments: the metadata, and the positions of the groups that this broker coordinates. Owned by
/// its loop.
/// </summary>
internal sealed class BackupTask(Loop loop, TieringDependencies tier, BrokerContext broker, BackupFolder folder)
    : TieringTask(loop, tier, "backing up the metadata and offsets")
{
    /// <summary>The task intervals between two backups, which are five minutes by default.</summary>
    public const int Intervals = 10;

    // For each coordinator, the leader epoch, the log end offset and the ownership version at its last backup.
    private readonly Dictionary<(Uuid TopicId, int Partition), (int Epoch, long EndOffset, int Owner)> _positionsAt = [];

    private (TopicsImage, ConfigsImage, SecurityImage, int Owner)? _uploaded;
    private double _dueUs;

    // The topics that were tiered at the last backup. Only the worker uses them.
    private List<TopicBackup>? _tiered;

    protected override async Procedure RunRoundAsync()
    {
        // The backups continue after the last tiered topic is deleted, so that a restore does not bring it back.
        var image = broker.Metadata.Image;
        var isUsed = _uploaded is not null || image.Topics.Find(TopicNames.RemoteLogMetadata) is not null || TieredTopics.List(image).Any();
        var contents = (image.Topics, image.Configs, image.Security, Tier.GetOwnershipVersion());
        if (!isUsed || !Tier.HasValidSession() || (broker.Clock.MonotonicUs < _dueUs && contents == _uploaded))
        {
            return;
        }

        await UploadAsync(() => WriteMetadata(image));
        foreach (var replica in broker.Replicas.Table.Snapshot().Where(HasNewPositions).ToList())
        {
            var (version, positions) = await Steps.FromCallback<((int, long, int), PositionBackup[]?)>(done =>
                replica.Shard.Loop.Post(new ActionTask(() => done((GetVersion(replica), ReadPositions(replica)))))
            );
            if (positions is not null)
            {
                await UploadAsync(() => folder.Write(replica.Partition.Topic, replica.Partition.Partition, positions));
                _positionsAt[(replica.TopicId, replica.Partition.Partition)] = version;
            }
        }

        _uploaded = contents;

        // The round at the end of the last interval must not be too early.
        _dueUs = broker.Clock.MonotonicUs + (1000 * (Intervals - 0.5) * Tier.TaskIntervalMs);
    }

    private (int, long, int) GetVersion(Replica replica) =>
        (replica.State.LeaderEpoch, replica.View.LogEndOffset, Tier.GetOwnershipVersion());

    // Runs on a worker.
    private void WriteMetadata(MetadataImage image)
    {
        var backup = BackupContents.Create(image, broker.Live.Broker, broker.Replicas.Table.Snapshot(), broker.Clock.WallMs);
        folder.Write(broker.Config.NodeId, backup);

        // After a start, only the controller's note proves that tiering has ended. Other catalogs may belong to an abandoned history.
        List<TopicBackup> tiered = [.. backup.Topics.Where(topic => topic.Retention is not null)];
        _tiered ??=
        [
            .. backup.Topics.Where(topic => image.Configs.Find(new(ConfigKind.Topic, topic.Name), TieredTopics.HistoryKey) is not null),
        ];
        foreach (var ended in _tiered.ExceptBy(tiered.Select(topic => topic.Id), topic => topic.Id))
        {
            // The catalogs of a deleted topic stay as long as its segments.
            if (image.Topics.Find(ended.Id) is not null || !Tier.Objects.HasObjects(ended.Name, ended.Id))
            {
                folder.DeleteCatalogs(ended.Id);
            }
        }

        _tiered = tiered;
    }

    private bool HasNewPositions(Replica replica) =>
        replica is { Partition.Topic: TopicNames.ConsumerOffsets or TopicNames.ShareGroupState, State.IsLeader: true }
        && !(_positionsAt.TryGetValue((replica.TopicId, replica.Partition.Partition), out var version) && version == GetVersion(replica));

    // Runs on the replica's shard. A coordinator that is loading has only a part of its state, so the result is then null.
    private PositionBackup[]? ReadPositions(Replica replica)
    {
        if (
            replica.Extensions.Find<PartitionStateMachine<GroupCoordinator, GroupRecord>>()?.Host is
            { State: StateMachineStatus.Active } groups
        )
        {
            return
            [
                .. from record in groups.StateMachine.ListOffsets()
                let value = record.Value!
                let topicId = value.TopicId == Uuid.Zero ? broker.Metadata.Image.Topics.Find(record.Topic)?.Id : value.TopicId
                select new PositionBackup(record.GroupId, topicId ?? Uuid.Zero, record.Partition, value.Offset, value.Metadata),
            ];
        }

        return
            replica.Extensions.Find<PartitionStateMachine<ShareCoordinator, ShareStateRecord>>()?.Host
                is { State: StateMachineStatus.Active, StateMachine: var shares }
            ?
            [
                .. shares.Keys.Select(key => new PositionBackup(
                    key.GroupId,
                    key.TopicId,
                    key.Partition,
                    shares.Find(key)!.FindFirstPending(),
                    ""
                )),
            ]
            : null;
    }

    private Procedure UploadAsync(Action write) => RunAsync(TierWork.Periodic, () =>
        {
            Tier.VerifyOwner();
            write();
        });
}
