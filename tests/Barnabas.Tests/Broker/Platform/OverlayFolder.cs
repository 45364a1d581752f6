using System.Diagnostics;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Platform;

/// <summary>
/// Mounts an overlay on a directory, as a container runtime does with image layers. Owned by its test; requires
/// <see cref="Shared.Need.Overlay"/>.
/// </summary>
internal sealed class OverlayFolder : IDisposable
{
    private readonly string _path;

    public OverlayFolder(string path, string scratch)
    {
        _path = path;
        var (upper, work) = (Directory.CreateDirectory(Path.Join(scratch, "upper")), Directory.CreateDirectory(Path.Join(scratch, "work")));
        Run("mount", "-t", "overlay", "overlay", "-o", $"lowerdir={path},upperdir={upper.FullName},workdir={work.FullName}", path);
    }

    public void Dispose() => Run("umount", "-l", _path);

    private static void Run(string program, params string[] arguments)
    {
        using var process = Programs.Start(new ProcessStartInfo(program, arguments) { RedirectStandardError = true })!;
        var error = process.StandardError.ReadToEnd();
        process.WaitForExit();
        Assert.True(process.ExitCode == 0, error);
    }
}
