namespace Barnabas.Shared;

/// <summary>Locates the repository for tests. Safe for any thread.</summary>
public static class Checkout
{
    private static readonly Lazy<string> BuiltProgram = new(BuildProgram);

    /// <summary>The folder that contains Barnabas.slnx.</summary>
    public static string Root { get; } = FindRoot();

    /// <summary>The up-to-date executable. Outside <c>./test</c>, the first use builds it or fails the test.</summary>
    public static string Program => BuiltProgram.Value;

    /// <summary>BARNABAS_PROGRAM if it is set, and otherwise the path at which <c>./barnabas</c> builds the executable.</summary>
    internal static string ProgramPath => At(Environment.GetEnvironmentVariable("BARNABAS_PROGRAM") ?? "artifacts/barnabas/barnabas");

    /// <summary>Resolves a path with forward slashes relative to <see cref="Root"/>.</summary>
    public static string At(string relative) => Path.Combine(Root, relative.Replace('/', Path.DirectorySeparatorChar));

    private static string BuildProgram()
    {
        if (Environment.GetEnvironmentVariable("BARNABAS_PROGRAM") is null)
        {
            Command.Run(At("barnabas"), ["version"], limit: TimeSpan.FromMinutes(15)).Succeeded();
        }

        return ProgramPath;
    }

    private static string FindRoot()
    {
        var folder = AppContext.BaseDirectory;
        while (folder is not null && !File.Exists(Path.Combine(folder, "Barnabas.slnx")))
        {
            folder = Path.GetDirectoryName(folder);
        }

        return folder ?? throw new InvalidOperationException($"no Barnabas.slnx above {AppContext.BaseDirectory}");
    }
}
