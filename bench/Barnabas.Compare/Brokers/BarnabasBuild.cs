namespace Barnabas.Compare.Brokers;

/// <summary>Identifies the measured Barnabas. Immutable.</summary>
/// <param name="Version">The version that the executable prints.</param>
/// <param name="Commit">The checkout's commit, with "-dirty" if files are modified, or null if Git cannot report it.</param>
/// <param name="IsNative">Whether the executable is the native one.</param>
/// <param name="IsExternal">Whether --program selected the executable, which may then come from another commit.</param>
internal sealed record BarnabasBuild(string Version, string? Commit, bool IsNative, bool IsExternal)
{
    /// <summary>Identifies an executable, or the checkout's if the path is null.</summary>
    public static BarnabasBuild Read(string? program)
    {
        var path = program ?? BrokerProgram.BuiltProgram;
        var commit = ReadLine("git", "describe", "--always", "--dirty", "--abbrev=8", "--exclude=*");
        return new(ReadLine(path, "--version") ?? "unknown", commit, IsNativeExecutable(path), IsExternal: program is not null);
    }

    /// <summary>Returns false for the managed program's launcher, and for a script, which could start either program.</summary>
    public static bool IsNativeExecutable(string path)
    {
        var target = File.ResolveLinkTarget(path, returnFinalTarget: true)?.FullName ?? path;
        using var reader = new BinaryReader(File.OpenRead(target));
        return reader.ReadBytes(4).AsSpan().SequenceEqual("\u007fELF"u8)
            && !File.Exists(Path.Combine(Path.GetDirectoryName(target)!, "barnabas.dll"));
    }

    public override string ToString() =>
        $"{Version}{(IsNative ? "" : " (not native)")}{(IsExternal ? " from --program" : "")}, checkout {Commit ?? "unknown"}";

    private static string? ReadLine(params string[] command)
    {
        try
        {
            string? first = null;
            ChildProcess.Run(command, BrokerProgram.RepositoryRoot, onLine: line => first ??= line);
            return first;
        }
        catch (Exception error) when (Comparison.IsEnvironmentFailure(error))
        {
            return null;
        }
    }
}
