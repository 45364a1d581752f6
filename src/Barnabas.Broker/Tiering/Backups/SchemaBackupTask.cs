using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Features;
using Barnabas.Broker.Schemas;
using Barnabas.Cluster.Tiering;
using Barnabas.Cluster.Tiering.Tasks;
using Barnabas.Cluster.Topics;
using Barnabas.Protocol;

namespace Barnabas.Broker.Tiering.Backups;

/// <summary>
/// Uploads the schemas after each change while this broker leads their topic, because restored records need them. Owned by its loop.
/// </summary>
internal sealed class SchemaBackupTask(
    Loop loop,
    TieringDependencies tier,
    BrokerContext broker,
    BackupFolder folder,
    BrokerSchemas schemas
) : TieringTask(loop, tier, "backing up the schemas")
{
    private (SchemaSource?, long EndOffset, int Owner) _uploaded;

    protected override void BeginRound()
    {
        var image = broker.Metadata.Image;
        if (image.Topics.Find(StateTopics.Schemas)?.Find(0)?.Leader != broker.Config.NodeId || !TieredTopics.List(image).Any())
        {
            EndRound();
            return;
        }

        schemas.CatchUp(problem => Then(Upload)(problem is null ? null : new TieredStorageException(problem)));
    }

    private void Upload()
    {
        var (source, state, endOffset) = schemas.Current;
        var version = (source, endOffset, Tier.GetOwnershipVersion());
        if (source is null || _uploaded == version)
        {
            EndRound();
            return;
        }

        Tier.Workers.Run(
            TierWork.Periodic,
            0,
            () =>
            {
                Tier.VerifyOwner();
                folder.Write(state.ToRecords(writer: "backup"));
            },
            Then(() =>
            {
                _uploaded = version;
                EndRound();
            })
        );
    }
}
