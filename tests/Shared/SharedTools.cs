namespace Barnabas.Shared;

/// <summary>
/// The only way for a test to reach the maintainers' load and wire tools. It skips the test if they are absent. Stateless.
/// </summary>
public static class SharedTools
{
    /// <summary>
    /// The folder <c>../shared</c> next to the repository, which may not exist. Only the fixtures in tests/Shared use this property.
    /// </summary>
    internal static string Folder => Path.GetFullPath(Path.Combine(Checkout.Root, "..", "shared"));

    /// <summary>Resolves a path with forward slashes relative to the tools folder.</summary>
    public static string At(string relative) => Needs.Require(Path.Combine(Folder, "tools", relative), Need.Tools);
}
