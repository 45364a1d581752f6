using System.Text.Json.Nodes;
using Barnabas.Shared;

namespace Barnabas.Conformance.Packages;

/// <summary>A container that runc runs from a temporary bundle. Owned by the test that started it.</summary>
internal sealed class RuncContainer : Container
{
    private readonly TempFolder _bundle = new();
    private ChildProcess _process;

    /// <summary>Starts a container.</summary>
    /// <param name="createBundle">Creates <c>rootfs</c> and <c>config.json</c> in a directory.</param>
    /// <param name="configure">Changes that <c>config.json</c>.</param>
    public RuncContainer(Action<string> createBundle, Action<JsonNode> configure)
    {
        createBundle(_bundle.Path);
        var config = JsonNode.Parse(File.ReadAllText(_bundle.At("config.json")))!;
        config["hostname"] = "broker";
        config["process"]!["terminal"] = false;
        config["process"]!.AsObject().Remove("rlimits");
        configure(config);
        File.WriteAllText(_bundle.At("config.json"), config.ToJsonString());
        _process = Launch();
    }

    protected override ChildProcess Runtime => _process;

    protected override string InitProcessId => File.ReadAllText(_bundle.At("pid"));

    // runc names the control groups after the container, so the name must be unique on the host.
    private string Name => Path.GetFileName(_bundle.Path);

    private string StateOption => $"--root={_bundle.At("state")}";

    /// <summary>Converts strings to an array for <c>config.json</c>.</summary>
    public static JsonArray ToJson(params IEnumerable<string> items) => [.. items.Select(item => (JsonNode)item)];

    /// <summary>Adds a writable mount to <c>config.json</c>, in place of any other at its destination.</summary>
    public static void Mount(JsonNode config, string destination, string type, string source, params string[] options)
    {
        var mounts = config["mounts"]!.AsArray();
        mounts.RemoveAll(mount => (string?)mount!["destination"] == destination);
        JsonNode added = new JsonObject
        {
            ["destination"] = destination,
            ["type"] = type,
            ["source"] = source,
            ["options"] = ToJson(options),
        };
        mounts.Add(added);
    }

    public override string At(string path) => _bundle.At($"rootfs/{path}");

    public override CommandResult Run(ReadOnlyMemory<byte> input, params string[] command) =>
        Command.Run("runc", [StateOption, "exec", Name, .. command], input);

    public override CommandResult RunClient(ReadOnlyMemory<byte> input, params string[] command)
    {
        string[] withHosts = ["unshare", "--mount", "sh", "-c", "mount --bind \"$0\" /etc/hosts && exec \"$@\"", At("etc/hosts")];
        return Command.Run("nsenter", ["--target", InitProcessId, "--net", .. withHosts, .. command], input);
    }

    /// <summary>Starts the container again after <see cref="Container.Stop"/>.</summary>
    public void Restart()
    {
        _process.Dispose();
        _process = Launch();
    }

    public override void Dispose()
    {
        Command.Run("runc", [StateOption, "delete", "--force", Name]);
        _process.Dispose();
        _bundle.Dispose();
    }

    private ChildProcess Launch() => ChildProcess.Start("runc", [StateOption, "run", "--pid-file=pid", Name], _bundle.Path);
}
