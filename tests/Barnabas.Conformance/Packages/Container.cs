using Barnabas.Shared;

namespace Barnabas.Conformance.Packages;

/// <summary>A running container. Owned by the test that started it.</summary>
internal abstract class Container : IDisposable
{
    /// <summary>The container's standard output so far.</summary>
    public string Output => Runtime.Output;

    /// <summary>The process that runs the container, and exits with its exit code.</summary>
    protected abstract ChildProcess Runtime { get; }

    /// <summary>The host's ID of the container's PID 1.</summary>
    protected abstract string InitProcessId { get; }

    /// <summary>
    /// Starts the image in the long run, which builds it, and an emulation otherwise. Each environment variable has the form NAME=VALUE.
    /// </summary>
    public static Container Start(string[] environment, params string[] command) =>
        StartWithVolume(new RunOptions().Volume, environment, command);

    /// <summary>Like <see cref="Start"/>, with a new named volume at a directory of the image.</summary>
    public static Container StartWithVolume(string volume, string[] environment, params string[] command) =>
        Needs.GetSkipReason([Need.LongRun, Need.PackageTools]) is null
            ? Image.Run(
                new()
                {
                    Environment = environment,
                    Command = command,
                    Volume = volume,
                }
            )
            : new EmulatedContainer(volume, environment, command);

    /// <summary>Returns the host path of a file in the container.</summary>
    public abstract string At(string path);

    /// <summary>Runs a command in the container, as <c>docker exec</c> does.</summary>
    public abstract CommandResult Run(ReadOnlyMemory<byte> input, params string[] command);

    /// <summary>Runs a program of the host with the container's network and host names.</summary>
    public abstract CommandResult RunClient(ReadOnlyMemory<byte> input, params string[] command);

    /// <summary>Runs a bash script in the container, in which every command must succeed, and returns its output.</summary>
    public string RunScript(string script) => Run(default, "/bin/bash", "-eo", "pipefail", "-c", script).Succeeded().Text;

    /// <summary>Waits until the output contains the text.</summary>
    public void WaitFor(string text) => WaitUntil(() => Output.Contains(text, StringComparison.Ordinal));

    /// <summary>Waits for a condition, and fails the test if the container exits.</summary>
    public void WaitUntil(Func<bool> condition)
    {
        Polling.Until(() => Runtime.HasExited || condition());
        Assert.False(Runtime.HasExited, Output + Runtime.Errors);
    }

    /// <summary>Sends SIGTERM to PID 1, as <c>docker stop</c> does, and returns its exit code.</summary>
    public int Stop()
    {
        Command.Run("kill", ["-TERM", InitProcessId]).Succeeded();
        return Runtime.WaitForExit();
    }

    public abstract void Dispose();
}
