using Barnabas.Base.Failures;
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
    private const string LossSubject = "comparing the schemas with their backup";

    private (SchemaSource? Source, long EndOffset, int Owner) _uploaded;

    // The highest ID of the previous leader's backup. Only the worker uses it.
    private int _previousId;

    // The versions of earlier backups that the registry still lacks. Only the worker uses them.
    private readonly List<SchemaVersion> _lost = [];

    /// <summary>Implements <see cref="BrokerSchemas.ReadBackupId"/>. Thread-safe.</summary>
    public void ReadHighestId(Action<int?> done)
    {
        if (!Tier.Metadata.Exists)
        {
            done(0);
            return;
        }

        // The check of the owner throws for a missing mount, which would look like a store without a backup.
        int? id = null;
        Tier.Workers.Run(
            TierWork.Read,
            0,
            () =>
                id =
                    folder.ReadSchemas() is { } backup ? GetHighestId(backup)
                    : Tier.IsOwner() ? 0
                    : null,
            _ => done(id)
        );
    }

    protected override async Procedure RunRoundAsync()
    {
        var image = broker.Metadata.Image;
        if (image.Topics.Find(StateTopics.Schemas)?.Find(0)?.Leader != broker.Config.NodeId || !TieredTopics.List(image).Any())
        {
            // Only the leader would notice that lost versions have returned.
            Tier.Failures.Resolve(FailureKind.Tiering, LossSubject);
            return;
        }

        if (await Steps.FromCallback<string?>(schemas.CatchUp) is { } problem)
        {
            throw CreateFailure(new TieredStorageException(problem));
        }

        var (source, state, endOffset) = schemas.Current;
        var version = (source, endOffset, Tier.GetOwnershipVersion());
        if (source is not null && _uploaded != version)
        {
            await RunAsync(TierWork.Periodic, () => Upload(source, state));
            _uploaded = version;
        }
    }

    private static int GetHighestId(SchemaRecord[] backup) =>
        backup is [var first, ..] ? new SchemaState().Apply(first, 0, _ => { }).HighestId : 0;

    private static bool Contains(SchemaState state, SchemaVersion version) =>
        state.ListById(version.Id).Any(each => each.Fingerprint == version.Fingerprint);

    // Runs on a worker.
    private void Upload(SchemaSource? source, SchemaState state)
    {
        Tier.VerifyOwner();
        if (source != _uploaded.Source)
        {
            var previous = folder.ReadSchemas(isRequired: false) ?? [];
            _previousId = GetHighestId(previous);
            KeepLostSchemas(previous, state);
        }

        if (_lost.RemoveAll(lost => Contains(state, lost)) > 0 && _lost is [])
        {
            Tier.Failures.Resolve(FailureKind.Tiering, LossSubject);
        }

        folder.Write(state.ToRecords(writer: "backup", _previousId));
    }

    // Runs on a worker. After an election, the backup may have the last copy of the schemas of uploaded records.
    private void KeepLostSchemas(SchemaRecord[] previous, SchemaState state)
    {
        var lost = previous
            .Select(record => record.TryParseVersion())
            .OfType<SchemaVersion>()
            .Where(each => !Contains(state, each))
            .ToList();
        if (
            lost is not []
            && generations.Create(Tier.GetTrustedTimeMs(), GenerationKind.Schemas, () => Tier.Workers.RenewDeadline(0)) is { } name
        )
        {
            var problem =
                $"{StateTopics.Schemas} lacks {Plural.Format(lost.Count, "version")} of its backup, which is kept as {name}; "
                + "unless the deletion was intended, see 'Recover lost schemas' in docs/operate/restore-from-tier.md";
            _lost.AddRange(lost);
            Tier.Failures.Track(FailureKind.Tiering, LossSubject, problem);
            Tier.Warn(problem);
        }
    }
}
