namespace Barnabas.TestRunner;

/// <summary>A test project, or a second run of one with other settings. Immutable.</summary>
/// <param name="Key">The value of <c>--only</c>.</param>
/// <param name="Assembly">The name of the project.</param>
/// <param name="FirstLevel">The lowest level that runs it.</param>
internal sealed record TestProject(string Key, string Assembly, Level FirstLevel = Level.Quick)
{
    public const string SettingsVariable = "BARNABAS_CONFORMANCE_SETTINGS";

    // The simulator has its own clock, so it can have a low priority. It runs long enough to gain from profile-guided compilation.
    public static readonly TestProject Simulation = new("simulation", "Barnabas.Simulation")
    {
        Prefix = ["nice", "-n", "15", "env", "DOTNET_TieredPGO=1"],
    };

    public static readonly TestProject Unit = new("tests", "Barnabas.Tests") { Threads = 3 };

    public static readonly TestProject Conformance = new("conformance", "Barnabas.Conformance", Level.Basic) { Threads = 3 };

    public static readonly TestProject Portable = Conformance with
    {
        Key = "portable",
        FirstLevel = Level.Selected,
        Name = "Barnabas.Conformance-portable",
        Prefix = ["env", $"{SettingsVariable}=barnabas.network.transport=sockets"],
        Filter = "FullyQualifiedName!~CoordinatorBounds&(Conformance.Clients|Conformance.Hostile|Operator.RunTests)",
    };

    public static readonly TestProject Aspire = new("aspire", "Barnabas.Aspire.Tests", Level.Long);

    public static readonly TestProject[] All =
    [
        Simulation,
        Unit,
        new("client", "Barnabas.Client.Tests"),
        new("connect", "Barnabas.Connect.Tests"),
        new("schemas", "Barnabas.Schemas.Tests"),
        Aspire,
        Conformance,
        Portable,
    ];

    /// <summary>The name of the run in messages and files.</summary>
    public string Name { get; private init; } = Assembly;

    /// <summary>The command that starts the test program.</summary>
    public string[] Prefix { get; private init; } = [];

    /// <summary>The classes that run concurrently, or null for one per core. These tests spend a third of their time waiting.</summary>
    public int? Threads { get; private init; }

    /// <summary>Selects the tests of this run.</summary>
    public string? Filter { get; private init; }

    public string Folder => $"tests/{Assembly}";

    /// <summary>Whether the tests run the built program.</summary>
    public bool IsBlackBox => Assembly == Conformance.Assembly;

    /// <summary>Release shares its assemblies with the program. Debug has the analyzers, which an up-to-date build would skip.</summary>
    public string GetConfiguration(Level level) => level >= Level.Full && !IsBlackBox ? "Debug" : "Release";
}
