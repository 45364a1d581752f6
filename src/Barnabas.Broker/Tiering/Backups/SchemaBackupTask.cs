using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Base.Text;
using Barnabas.Broker.Features;
using Barnabas.Broker.Schemas;
using Barnabas.Cluster.Schemas;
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
    BackupGenerations generations,
    BrokerSchemas schemas
) : TieringTask(loop, tier, "backing up the schemas")
{
    private (SchemaSource? Source, long EndOffset, int Owner) _uploaded;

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
                if (source != _uploaded.Source)
                {
                    KeepLostSchemas(state);
                }

                folder.Write(state.ToRecords(writer: "backup"));
            },
            Then(() =>
            {
                _uploaded = version;
                EndRound();
            })
        );
    }

    // Runs on a worker. After an election, the backup may have the last copy of the schemas of uploaded records.
    private void KeepLostSchemas(SchemaState state)
    {
        var count = (folder.ReadSchemas(isRequired: false) ?? []).Count(record =>
            record.TryParseVersion() is { } version && state.ListById(version.Id).All(each => each.Fingerprint != version.Fingerprint)
        );
        if (
            count > 0
            && generations.Create(Tier.GetTrustedTimeMs(), GenerationKind.Schemas, () => Tier.Workers.RenewDeadline(0)) is { } name
        )
        {
            Tier.Warn(
                $"{StateTopics.Schemas} lacks {Plural.Format(count, "version")} of its backup, which is kept as {name}; "
                    + "see 'Recover lost schemas' in docs/operate/restore-from-tier.md"
            );
        }
    }
}
