namespace Barnabas.Shared;

/// <summary>Locates the repository for tests. Stateless.</summary>
public static class Checkout
{
    /// <summary>The folder that contains Barnabas.slnx.</summary>
    public static string Root { get; } = FindRoot();

    /// <summary>The executable that <c>./barnabas</c> builds. It may be missing when tests run without <c>./test</c>.</summary>
    public static string Program { get; } = Path.Combine(Root, "artifacts", "barnabas", "barnabas");

    /// <summary>Resolves a path with forward slashes relative to <see cref="Root"/>.</summary>
    public static string At(string relative) => Path.Combine(Root, relative.Replace('/', Path.DirectorySeparatorChar));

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
