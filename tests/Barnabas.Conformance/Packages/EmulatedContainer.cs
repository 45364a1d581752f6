using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Packages;

/// <summary>
/// Emulates <c>docker run</c> without Docker. Builds the image's file system over the host's /usr, and runs it in separate mount, network,
/// UTS and PID namespaces. Owned by the test that started it.
/// </summary>
internal sealed class EmulatedContainer : Container
{
    /// <summary>Prepares the namespaces, and runs the command as PID 1.</summary>
    private const string Script = """
        set -e
        root=$1 volume=$2; shift 2
        mount -o bind "$root$volume" "$root$volume"
        mount -o bind,ro /usr "$root/usr"
        mount -o bind,ro /dev "$root/dev"
        mount -t proc proc "$root/proc"
        ip link set lo up
        hostname broker
        exec env -i PATH=/opt/barnabas:/usr/bin:/usr/sbin "$@"
        """;

    private readonly TempFolder _folder = new();
    private readonly ChildProcess _process;

    /// <summary>Starts a container. Each environment variable has the form NAME=VALUE.</summary>
    public EmulatedContainer(string volume, string[] environment, params string[] command)
    {
        string[] folders = ["etc", "opt", "usr", "dev", "proc", "tmp"];
        Array.ForEach(folders, name => Directory.CreateDirectory(At(name)));
        Array.ForEach(["bin", "lib", "lib64"], name => File.CreateSymbolicLink(At(name), $"usr/{name}"));
        Command.Run("chmod", ["1777", At("tmp")]).Succeeded();
        File.WriteAllText(At("etc/hosts"), "127.0.0.1 localhost broker\n");
        File.WriteAllText(At("etc/nsswitch.conf"), "hosts: files\n");
        Directory.Move(Archives.Unpack("linux-x64", _folder.Path), At("opt/barnabas"));
        Command.Run(At("opt/barnabas/container/layout"), [At("")]).Succeeded();

        string[] chrootCommand = ["chroot", "--userspec=1000:1000", At(""), "sh", "-c", "cd /var/lib/kafka; exec \"$0\" \"$@\""];
        string[] unshareArguments =
        [
            "--mount",
            "--net",
            "--uts",
            "--pid",
            "--fork",
            "--kill-child",
            "sh",
            "-c",
            Script,
            "sh",
            At(""),
            volume,
        ];
        _process = ChildProcess.Start("unshare", [.. unshareArguments, .. environment, .. chrootCommand, .. command]);
    }

    protected override ChildProcess Runtime => _process;

    protected override string InitProcessId => File.ReadAllText($"/proc/{_process.Id}/task/{_process.Id}/children").Trim();

    public override string At(string path) => _folder.At($"root/{path}");

    public override CommandResult Run(ReadOnlyMemory<byte> input, params string[] command) =>
        Command.Run(
            "nsenter",
            ["--target", InitProcessId, "--mount", "--net", "--uts", "--pid", "--root", "--wd", "--", .. command],
            input
        );

    public override CommandResult RunClient(ReadOnlyMemory<byte> input, params string[] command) => Run(input, command);

    public override void Dispose()
    {
        _process.Dispose();
        _folder.Dispose();
    }
}
