namespace Barnabas.TestRunner;

/// <summary>How much a run covers. Each level includes the earlier ones.</summary>
internal enum Level
{
    Quick,
    Basic,

    /// <summary>The tests of <see cref="Full"/> without its checks, for a run that selects tests and names no level.</summary>
    Selected,
    Full,
    Long,
}

/// <summary>The command line. Immutable.</summary>
/// <param name="Level">The level.</param>
/// <param name="InstallsClients">Whether the run first installs the third-party programs.</param>
/// <param name="Only">The selected projects, or none for all of the level.</param>
/// <param name="Filter">A filter in the syntax of <c>dotnet test</c>, or null.</param>
internal sealed record Options(Level Level, bool InstallsClients, IReadOnlyList<TestProject> Only, string? Filter)
{
    /// <summary>Returns null if the arguments ask for help.</summary>
    /// <exception cref="UsageException">An argument is invalid.</exception>
    public static Options? Parse(string[] arguments)
    {
        string? level = null;
        var installs = false;
        List<TestProject> only = [];
        List<string> filters = [],
            features = [];
        var rest = new Queue<string>(arguments);
        string? TakeValue() => rest.TryDequeue(out var value) && !value.StartsWith("--", StringComparison.Ordinal) ? value : null;
        while (rest.TryDequeue(out var argument))
        {
            switch (argument)
            {
                case "--quick" or "--full" or "--long":
                    level =
                        level is null || level == argument
                            ? argument
                            : throw new UsageException($"{level} and {argument} exclude each other");
                    break;
                case "--install-clients":
                    installs = true;
                    break;
                case "--only":
                    only.Add(Find("project", TakeValue(), TestProject.All, project => project.Key));
                    break;
                case "--feature":
                    features.AddRange(Find("feature", TakeValue(), Feature.All, feature => feature.Key).Names);
                    break;
                case "--filter":
                    filters = [TakeValue() ?? throw new UsageException("--filter needs an expression, such as the name of a test class")];
                    break;
                case "-h" or "--help":
                    return null;
                default:
                    throw new UsageException($"unknown option '{argument}'; ./test --help lists them");
            }
        }

        if (only.Contains(TestProject.Aspire) && level != "--long")
        {
            throw new UsageException("--only aspire needs --long");
        }

        var filter = Filters.Combine([.. filters, string.Join('|', features)]);
        var chosen =
            level is not null ? Enum.Parse<Level>(level[2..], ignoreCase: true)
            : installs ? Level.Full
            : only.Count > 0 || filter is not null ? Level.Selected
            : Level.Basic;
        return new Options(chosen, installs, only, filter);
    }

    /// <summary>Returns the projects that can have a selected test.</summary>
    public TestProject[] SelectProjects() =>
        [
            .. TestProject.All.Where(project =>
                (Only.Count > 0 ? Only.Contains(project) : Level >= project.FirstLevel)
                // The caller's settings for all black-box tests replace those of the second run.
                && (project != TestProject.Portable || (Level != Level.Quick && TestEnvironment.Get(TestProject.SettingsVariable) is null))
                && Filters.CanMatch(Filter, project.Folder)
            ),
        ];

    private static T Find<T>(string kind, string? key, T[] known, Func<T, string> getKey) =>
        Array.Find(known, item => getKey(item) == key)
        ?? throw new UsageException($"unknown {kind} '{key}'; use one of: {string.Join(' ', known.Select(getKey))}");
}
