using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Packages;

/// <summary>
/// What <c>docker run</c> makes of the image, without Docker: the layout of the Dockerfile over this machine's /usr, in name spaces of its
/// own for files, network, host name and processes. Owned by the test that started it.
/// </summary>
internal sealed class Container : IDisposable
{
    /// <summary>Starts the command as the first process, with the rights of the image's user.</summary>
    private const string Script = """
        set -e
        root=$1; shift
        mount -o bind,ro /usr "$root/usr"
        mount -o bind,ro /dev "$root/dev"
        mount -t proc proc "$root/proc"
        ip link set lo up
        hostname broker
        exec env -i PATH=/opt/barnabas:/usr/bin:/usr/sbin "$@"
        """;

    private readonly TemporaryFolder folder = new();
    private readonly Child process;

    /// <summary>Starts a container with the environment given as NAME=VALUE.</summary>
    public Container(string[] environment, params string[] command)
    {
        string[] folders = ["etc", "opt", "usr", "dev", "proc", "tmp"];
        Array.ForEach(folders, name => Directory.CreateDirectory(At(name)));
        Array.ForEach(["bin", "lib", "lib64"], name => File.CreateSymbolicLink(At(name), $"usr/{name}"));
        Command.Run("chmod", ["1777", At("tmp")]).Succeeded();
        File.WriteAllText(At("etc/hosts"), "127.0.0.1 localhost broker\n");
        File.WriteAllText(At("etc/nsswitch.conf"), "hosts: files\n");
        Directory.Move(Archives.Unpack("linux-x64", folder.Path), At("opt/barnabas"));
        Command.Run(At("opt/barnabas/container/layout"), [At("")]).Succeeded();

        string[] user = ["chroot", "--userspec=1000:1000", At(""), "sh", "-c", "cd /var/lib/kafka; exec \"$0\" \"$@\""];
        string[] apart = ["--mount", "--net", "--uts", "--pid", "--fork", "--kill-child", "sh", "-c", Script, "sh", At("")];
        process = Child.Start("unshare", [.. apart, .. environment, .. user, .. command]);
    }

    /// <summary>What the container has printed.</summary>
    public string Output => process.Output;

    /// <summary>A path in the container's file system.</summary>
    public string At(string path) => folder.At($"root/{path}");

    /// <summary>Returns once a line of the output matches what a tool waits for.</summary>
    public void WaitFor(string text)
    {
        Patiently.Until(() => process.HasExited || Output.Contains(text, StringComparison.Ordinal));
        Assert.False(process.HasExited, Output + process.Errors);
    }

    /// <summary>Runs a command in the container, as <c>docker exec</c> does.</summary>
    public CommandResult Run(ReadOnlyMemory<byte> input, params string[] command) =>
        Command.Run("nsenter", ["--target", First(), "--mount", "--net", "--uts", "--root", "--wd", "--", .. command], input);

    /// <summary>Asks the first process to end, as <c>docker stop</c> does; its exit code.</summary>
    public int Stop()
    {
        Command.Run("kill", ["-TERM", First()]).Succeeded();
        return process.WaitForExit();
    }

    public void Dispose()
    {
        process.Dispose();
        folder.Dispose();
    }

    private string First() => File.ReadAllText($"/proc/{process.Id}/task/{process.Id}/children").Trim();
}
