using Barnabas.Cluster.Schemas;

namespace Barnabas.Registry.Rules;

/// <summary>The numbers that a registration requests. Null leaves the choice to the registry. Immutable.</summary>
internal readonly record struct RequestedNumbers(int? Id, int? Version, Guid? Guid);

/// <summary>Decides the version and the ID of a schema. Owned by its request.</summary>
internal sealed class Registration(RegistryChange change, Candidate candidate, RequestedNumbers requested)
{
    private SchemaState State => change.State;

    private string Subject => candidate.Subject;

    private int NextVersion =>
        (State.ListVersions(Subject, includesDeleted: true).FirstOrDefault()?.Version ?? 0) is < int.MaxValue and var last
            ? last + 1
            : throw Reject($"The subject '{Subject}' has no free version number.");

    /// <summary>Returns the existing or the new version.</summary>
    public SchemaVersion Decide()
    {
        var live = State.ListVersions(Subject, includesDeleted: false);
        var matching = live.Where(each => (each.Id, each.Version) == (requested.Id ?? each.Id, requested.Version ?? each.Version));
        if (candidate.FindIn(matching, canRegister: State.GetMode(Subject) == Settings.ReadWrite) is { } existing)
        {
            return existing;
        }

        State.RequireWritable(Subject);
        change.RequireSpace();
        var version = State.GetMode(Subject) == Settings.Import ? Import() : Create(live.FirstOrDefault()?.ReadContent());
        change.Put(version);
        return version;
    }

    private static RegistryException Reject(string message) => new(RegistryError.NotPermitted, message);

    private SchemaVersion Create(SchemaContent? previous)
    {
        if (requested.Id is not null || (requested.Version ?? NextVersion) != NextVersion)
        {
            throw Reject($"An ID, or another version than {NextVersion}, needs the mode {Settings.Import} on the subject '{Subject}'.");
        }

        candidate.Validate();
        if (candidate.FindIncompatibilities() is [_, ..] problems)
        {
            throw new RegistryException(
                RegistryError.Incompatible,
                $"The schema is incompatible with the subject '{Subject}' at the "
                    + $"level {State.GetLevel(Subject)}.\n{string.Join('\n', problems)}"
            );
        }

        // Another registry may have stored the text as it was sent.
        var content = Inherit(candidate.CreateContent());
        var keepsMapEntries = content.Type == SchemaParser.Protobuf;
        return (FindTwin(content) ?? FindTwin(Inherit(candidate.Resolved))) is { } twin
            ? SchemaVersion.Create(Subject, NextVersion, twin.Id, twin.Guid, twin.ReadContent(), twin.KeepsMapEntries())
            : SchemaVersion.Create(Subject, NextVersion, change.NextId, GetFreeGuid(content), content, keepsMapEntries);

        SchemaContent Inherit(SchemaContent sent) =>
            sent with
            {
                Metadata = sent.Metadata ?? previous?.Metadata,
                RuleSet = sent.RuleSet ?? previous?.RuleSet,
            };
    }

    // An ID that has two schemas is not reused, because another writer can change which of them is the first.
    private SchemaVersion? FindTwin(SchemaContent content) =>
        State
            .ListByGuid(content.ComputeFingerprint())
            .DistinctBy(each => each.Id)
            .Where(each => State.ListById(each.Id).All(other => other.Fingerprint == each.Fingerprint))
            .Select(each => State.FindById(each.Id)!)
            .FirstOrDefault(each => each.ReadContent().HasSameFields(content));

    private SchemaVersion Import()
    {
        var id = requested.Id ?? throw Reject($"The subject '{Subject}' has the mode {Settings.Import}, so a registration needs an ID.");
        var number = requested.Version ?? NextVersion;
        if (State.FindVersion(Subject, number) is { } taken && taken.Id != id)
        {
            throw Reject($"Version {number} of '{Subject}' already has the ID {taken.Id}.");
        }

        if (State.FindById(id) is { } owner)
        {
            return candidate.FindIn([owner]) is null
                ? throw Reject($"The ID {id} already belongs to another schema.")
                : SchemaVersion.Create(Subject, number, id, owner.Guid, owner.ReadContent());
        }

        var content = candidate.CreateContent();
        return requested.Guid is { } guid && State.ListByGuid(guid).Any(each => candidate.FindIn([each]) is null)
            ? throw Reject($"The GUID {guid} already belongs to another schema.")
            : SchemaVersion.Create(Subject, number, id, requested.Guid ?? GetFreeGuid(content), content);
    }

    private Guid GetFreeGuid(SchemaContent content) =>
        content.ComputeFingerprint() is var fingerprint && State.ListByGuid(fingerprint).Any() ? Guid.NewGuid() : fingerprint;
}
