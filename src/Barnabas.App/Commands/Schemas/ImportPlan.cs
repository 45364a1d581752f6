using Barnabas.App.Output;
using Barnabas.Client.Schemas;
using Barnabas.Registry;
using Barnabas.Registry.Rules;

namespace Barnabas.App.Commands.Schemas;

/// <summary>Derives the steps of an import from the difference between source and target. Used by one caller.</summary>
internal sealed class ImportPlan(RegistryClient client, RegistryExport target, bool keepsInvalid)
{
    private readonly ILookup<string?, SubjectSettings> _settings = target.Settings.ToLookup(each => each.Subject);
    private readonly ImportRehearsal _rehearsal = new(keepsInvalid);
    private readonly List<string> _problems = [];

    public List<ImportStep> Steps { get; } = [];

    public List<string> Omissions { get; } = [];

    /// <exception cref="ArgumentException">The source has invalid schemas, or conflicts with the target.</exception>
    public static async Task<ImportPlan> CreateAsync(
        RegistryClient client,
        RegistryExport source,
        bool keepsInvalid,
        CancellationToken cancellationToken
    )
    {
        var subjects = source
            .Versions.Select(each => each.Subject)
            .Union(source.Settings.Select(each => each.Subject))
            .OfType<string>()
            .ToLookup(IsSupported);
        var plan = new ImportPlan(
            client,
            await RegistryExport.ReadAsync(client, subjects[true], cancellationToken).ConfigureAwait(false),
            keepsInvalid
        );
        plan.Omissions.AddRange(subjects[false].Select(each => $"{Describe(each)}, which is in another context or has an invalid name"));
        var versions = ImportRehearsal.Order(source.Versions.FindAll(each => IsSupported(each.Subject))).ToList();
        var settings = source.Settings.FindAll(each => IsSupported(each.Subject));
        await plan.AddVersionsAsync(versions, cancellationToken).ConfigureAwait(false);
        if (plan._problems is [])
        {
            plan.AddDeletions(versions);
        }

        settings.ForEach(plan.AddConfig);
        plan.RequireWritable();
        plan.BlockRegistrations(versions.Select(each => each.Id).DefaultIfEmpty().Max());
        settings.ForEach(plan.AddMode);
        PlanOutput.Reject(plan._problems);
        return plan;
    }

    public static string Describe(string? subject) => subject is null ? "the registry" : $"the subject '{subject}'";

    private static string Describe(RegistrySchema version) => $"version {version.Version} of '{version.Subject}'";

    private static bool IsSupported(string? subject) =>
        subject is null
        || (
            subject is not ("" or "." or ".." or [':', '.' or '*', ..] or { Length: > RegistryLimits.MaxNameLength })
            && !subject.Any(char.IsControl)
        );

    private SubjectSettings GetSettings(string? subject) => _settings[subject].FirstOrDefault() ?? new();

    private async Task AddVersionsAsync(List<RegistrySchema> versions, CancellationToken cancellationToken)
    {
        var present = target.Versions.FindAll(each => IsSupported(each.Subject));
        present.ForEach(_rehearsal.Add);
        var owners = present.DistinctBy(each => each.Id).ToDictionary(each => each.Id);
        foreach (var version in versions)
        {
            // A subject that the caller may not describe can have the ID too.
            var owner = owners.GetValueOrDefault(version.Id)
                ?? await client.FindByIdAsync(version.Id, cancellationToken).ConfigureAwait(false);
            if (_rehearsal.FindProblem(version, owner) is { } problem)
            {
                _problems.Add($"{Describe(version)}: {problem}");
            }
            else if (_rehearsal.State.FindVersion(version.Subject!, version.Version) is not { } existing)
            {
                var sent = (owner ?? version) with { Subject = version.Subject, Version = version.Version, Deleted = false };
                owners[sent.Id] = sent;
                _rehearsal.Add(sent);
                Steps.Add(new("import", sent.Subject, token => RegisterAsync(sent, token), sent));
            }
            else if (existing.IsDeleted && !version.Deleted)
            {
                Omissions.Add($"{Describe(version)}, which the target has soft-deleted");
            }
        }
    }

    private async Task RegisterAsync(RegistrySchema version, CancellationToken cancellationToken)
    {
        var result = await client.ImportAsync(version, keepsInvalid, cancellationToken).ConfigureAwait(false);
        if (result.Id != version.Id)
        {
            throw new IOException($"the target assigned the ID {result.Id} instead of {version.Id}");
        }
    }

    private void AddDeletions(IEnumerable<RegistrySchema> versions)
    {
        foreach (
            var version in versions
                .Reverse()
                .Where(each => each.Deleted && _rehearsal.State.FindVersion(each.Subject!, each.Version) is { IsDeleted: false })
        )
        {
            if (_rehearsal.State.ListReferrers(version.Subject!, version.Version, includesDeleted: false).Any())
            {
                Omissions.Add($"the deletion of {Describe(version)}, which another schema references");
                continue;
            }

            _rehearsal.Add(version);
            Steps.Add(
                new(
                    "soft-delete",
                    version.Subject,
                    token => client.DeleteVersionAsync(version.Subject!, version.Version, isPermanent: false, token),
                    version
                )
            );
        }
    }

    private void AddConfig(SubjectSettings source)
    {
        var (subject, current) = (source.Subject, GetSettings(source.Subject));
        foreach (var (key, node) in source.Config ?? [])
        {
            if (node?.ToString() is not { } value || value == current.Find(key))
            {
                continue;
            }

            if (key == Settings.LevelField && subject is null && current.Find(key) != Settings.DefaultLevel)
            {
                Omissions.Add($"the global level {value}, because the target has the level {current.Find(key)}");
            }
            else if (key == Settings.LevelField)
            {
                Validate(subject, value, Settings.ParseLevel);
                Steps.Add(new($"set level {value}", subject, token => client.SetLevelAsync(subject, value, token)));
            }
            else if (Settings.Flags.Contains(key) && bool.TryParse(value, out var isSet))
            {
                Steps.Add(new($"set {key} {value}", subject, token => client.SetFlagAsync(subject, key, isSet, token)));
            }
            else
            {
                Omissions.Add($"the setting {key} of {Describe(subject)}");
            }
        }
    }

    private void RequireWritable() =>
        _problems.AddRange(
            from subject in Steps.SelectMany(step => new[] { null, step.Subject }).Distinct()
            let mode = GetSettings(subject).Mode
            where mode is not (null or Settings.ReadWrite or Settings.Import)
            select $"{Describe(subject)} has the mode {mode} on the target; change it with 'barnabas schema config'"
        );

    // Only READWRITE becomes IMPORT, and the global mode changes first and last. The target alone thus shows what a killed import has left.
    private void BlockRegistrations(int highestId)
    {
        var isResumed = GetSettings(null).Mode == Settings.Import;
        if (isResumed || Steps.Exists(step => step.Schema is not null))
        {
            var subjects = target
                .Settings.Where(each => each.Mode == Settings.ReadWrite || (isResumed && each.Mode == Settings.Import))
                .Select(each => each.Subject)
                .Prepend(null)
                .Distinct();
            Steps.InsertRange(0, subjects.Skip(1).Select(subject => CreateModeStep(subject, Settings.Import)));
            Steps.Insert(0, new($"set mode {Settings.Import}, and reserve IDs", null, token => client.BeginImportAsync(highestId, token)));
            Steps.AddRange(subjects.Reverse().Select(subject => CreateModeStep(subject, Settings.ReadWrite)));
        }
    }

    // A source is typically frozen for a migration, which must not freeze the whole target.
    private void AddMode(SubjectSettings source)
    {
        if (source is { Mode: null } or { Subject: null, Mode: Settings.ReadWrite })
        {
            return;
        }

        if (source is { Subject: null } or { Mode: Settings.Import })
        {
            Omissions.Add($"the mode {source.Mode} of {Describe(source.Subject)}");
        }
        else if (source.Mode != GetSettings(source.Subject).Mode)
        {
            Validate(source.Subject, source.Mode, Settings.ParseMode);
            Steps.Add(CreateModeStep(source.Subject, source.Mode));
        }
    }

    private ImportStep CreateModeStep(string? subject, string mode) =>
        new($"set mode {mode}", subject, token => client.SetModeAsync(subject, mode, isForced: true, token));

    private void Validate(string? subject, string value, Func<string, string> parse)
    {
        try
        {
            parse(value);
        }
        catch (RegistryException e)
        {
            _problems.Add($"{Describe(subject)}: {e.Message}");
        }
    }
}
