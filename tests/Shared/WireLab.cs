namespace Barnabas.Shared;

/// <summary>Locates the tools in tests/wirelab. Skips the test without Kafka, whose message definitions they read. Stateless.</summary>
public static class WireLab
{
    /// <summary>The folder that contains the scripts and the Python package.</summary>
    public static string Folder => Needs.Require(Checkout.At("tests/wirelab"), Need.Kafka);

    /// <summary>Resolves a path with forward slashes relative to <see cref="Folder"/>.</summary>
    public static string At(string relative) => Path.Combine(Folder, relative);
}
