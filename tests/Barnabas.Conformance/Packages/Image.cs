using System.Text.Json.Nodes;
using Barnabas.Shared;

namespace Barnabas.Conformance.Packages;

/// <summary>The options of <c>docker run</c>. A null value selects the image's default.</summary>
internal sealed record RunOptions
{
    /// <summary>Variables of the form NAME=VALUE.</summary>
    public string[] Environment { get; init; } = [];

    public string[]? Command { get; init; }

    public (int Id, int GroupId)? User { get; init; }

    public bool IsReadOnly { get; init; }

    public string Volume { get; init; } = "/var/lib/kafka/data";

    /// <summary>The path of a network namespace. By default, the container gets a new one with only loopback.</summary>
    public string? Network { get; init; }

    /// <summary>The lines of /etc/hosts.</summary>
    public string[] Hosts { get; init; } = ["127.0.0.1 localhost broker"];
}

/// <summary>The image that <c>./test --long</c> has built. Tests share one unpacked copy, which never changes.</summary>
internal static class Image
{
    private static readonly string AnonymousVolume = new('a', 64);
    private static readonly Lazy<string> Bundle = new(Unpack);

    public static string Archive => Directory.GetFiles(Checkout.At("artifacts/packages"), "barnabas-*-linux-x64.image.tar").Single();

    public static string Version => Path.GetFileName(Archive)["barnabas-".Length..^"-linux-x64.image.tar".Length];

    /// <summary>The unpacked file system.</summary>
    public static string Root => Path.Join(Bundle.Value, "rootfs");

    /// <summary>Starts a container without any capability.</summary>
    public static RuncContainer Run(RunOptions options) =>
        new(
            bundle =>
            {
                Command.Run("cp", ["-a", Root, Path.Join(Bundle.Value, "config.json"), bundle]).Succeeded();
                File.WriteAllLines(Path.Join(bundle, "rootfs/etc/hosts"), options.Hosts);
                Command.Run("cp", ["-a", Root + new RunOptions().Volume, Path.Join(bundle, AnonymousVolume)]).Succeeded();
            },
            config => Configure(config, options)
        );

    /// <summary>Waits until the image's health check succeeds in a container.</summary>
    public static void WaitUntilHealthy(Container container)
    {
        container.WaitFor("Kafka Server started");
        var config = JsonNode.Parse(Command.Run("skopeo", ["inspect", "--config", "--raw", $"oci-archive:{Archive}"]).Succeeded().Text)!;
        var check = config["config"]!["Healthcheck"]!["Test"]!.AsArray().GetValues<string>().ToArray();
        Assert.Equal("CMD", check[0]);
        container.WaitUntil(() => container.Run(default, check[1..]).ExitCode == 0);
    }

    private static void Configure(JsonNode config, RunOptions options)
    {
        var process = config["process"]!;
        process["capabilities"] = new JsonObject();
        process["env"] = RuncContainer.ToJson([.. process["env"]!.AsArray().GetValues<string>(), .. options.Environment]);
        if (options.Command is { } command)
        {
            process["args"] = RuncContainer.ToJson(command);
        }

        if (options.User is { } user)
        {
            process["user"] = new JsonObject { ["uid"] = user.Id, ["gid"] = user.GroupId };
        }

        config["root"]!["readonly"] = options.IsReadOnly;
        config["linux"]!["namespaces"]!.AsArray().Single(entry => (string?)entry!["type"] == "network")!["path"] = options.Network;

        // Docker creates this volume unless another one replaces it.
        RuncContainer.Mount(config, new RunOptions().Volume, "bind", AnonymousVolume, "bind");

        // Like a new named volume, this one has the owner and the permissions of the image's directory.
        RuncContainer.Mount(config, options.Volume, "bind", $"rootfs{options.Volume}", "bind");
    }

    private static string Unpack()
    {
        var folder = new TempFolder();
        TestRun.Ended += folder.Dispose;
        Command.Run("tar", ["-xf", Archive, "-C", folder.Path]).Succeeded();
        Command.Run("umoci", ["unpack", $"--image={folder.Path}:{Version}", folder.At("bundle")]).Succeeded();
        return folder.At("bundle");
    }
}
