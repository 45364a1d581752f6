using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Packages;

/// <summary>
/// Emulates <c>docker run</c> without Docker. Builds the image's file system over the host's /usr, and runs it in separate mount, network,
/// UTS and PID namespaces. Owned by the test that started it.
/// </summary>
internal sealed class Container : IDisposable
{
    /// <summary>Prepares the namespaces, and runs the command as PID 1.</summary>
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

    private readonly TempFolder _folder = new();
    private readonly ChildProcess _process;

    /// <summary>Starts a container. Each environment variable has the form NAME=VALUE.</summary>
    public Container(string[] environment, params string[] command)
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
        string[] unshareArguments = ["--mount", "--net", "--uts", "--pid", "--fork", "--kill-child", "sh", "-c", Script, "sh", At("")];
        _process = ChildProcess.Start("unshare", [.. unshareArguments, .. environment, .. chrootCommand, .. command]);
    }

    /// <summary>The container's standard output so far.</summary>
    public string Output => _process.Output;

    /// <summary>Returns the host path of a file in the container.</summary>
    public string At(string path) => _folder.At($"root/{path}");

    /// <summary>Waits until the output contains the text.</summary>
    public void WaitFor(string text)
    {
        Polling.Until(() => _process.HasExited || Output.Contains(text, StringComparison.Ordinal));
        Assert.False(_process.HasExited, Output + _process.Errors);
    }

    /// <summary>Runs a command in the container, as <c>docker exec</c> does.</summary>
    public CommandResult Run(ReadOnlyMemory<byte> input, params string[] command) =>
        Command.Run("nsenter", ["--target", GetInitProcessId(), "--mount", "--net", "--uts", "--root", "--wd", "--", .. command], input);

    /// <summary>Sends SIGTERM to PID 1, as <c>docker stop</c> does, and returns its exit code.</summary>
    public int Stop()
    {
        Command.Run("kill", ["-TERM", GetInitProcessId()]).Succeeded();
        return _process.WaitForExit();
    }

    public void Dispose()
    {
        _process.Dispose();
        _folder.Dispose();
    }

    private string GetInitProcessId() => File.ReadAllText($"/proc/{_process.Id}/task/{_process.Id}/children").Trim();
}
