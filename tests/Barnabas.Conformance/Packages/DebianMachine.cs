using System.Text.Json.Nodes;
using Barnabas.Shared;

namespace Barnabas.Conformance.Packages;

/// <summary>Boots the Debian of <c>tests/prepare-debian</c> with systemd, in a container that has only loopback. Stateless.</summary>
internal static class DebianMachine
{
    /// <summary>What dpkg needs to install files, and systemd to sandbox a service.</summary>
    private const string Capabilities = "CHOWN DAC_OVERRIDE FOWNER FSETID KILL SETGID SETUID SETPCAP SYS_ADMIN SYS_CHROOT";

    /// <summary>Returns a container that has finished booting.</summary>
    public static RuncContainer Boot()
    {
        var machine = new RuncContainer(CreateBundle, Configure);
        try
        {
            machine.WaitUntil(() => machine.Run(default, "systemctl", "is-active", "multi-user.target").ExitCode == 0);
            return machine;
        }
        catch
        {
            machine.Dispose();
            throw;
        }
    }

    private static void CreateBundle(string bundle)
    {
        var root = Directory.CreateDirectory(Path.Join(bundle, "rootfs")).FullName;
        Command.Run("tar", ["--numeric-owner", "--exclude=./dev/*", "-xf", Checkout.At("artifacts/debian.tar"), "-C", root]).Succeeded();
        File.WriteAllText(Path.Join(root, "etc/hosts"), "127.0.0.1 localhost broker\n");
        File.Delete(Path.Join(root, "etc/resolv.conf"));
        Command.Run("runc", ["spec", "--bundle", bundle]).Succeeded();
    }

    private static void Configure(JsonNode config)
    {
        var process = config["process"]!;
        process["args"] = RuncContainer.ToJson("env", "container=runc", "/lib/systemd/systemd");
        process["noNewPrivileges"] = false;
        process["capabilities"] = new JsonObject();
        foreach (var set in new[] { "bounding", "effective", "permitted" })
        {
            process["capabilities"]![set] = RuncContainer.ToJson(Capabilities.Split(' ').Select(name => $"CAP_{name}"));
        }

        config["root"]!["readonly"] = false;

        // In this namespace, systemd sees only the container's control groups.
        var namespaces = config["linux"]!["namespaces"]!.AsArray();
        namespaces.RemoveAll(entry => (string?)entry!["type"] == "cgroup");
        namespaces.Add(JsonNode.Parse("""{"type": "cgroup"}"""));
        RuncContainer.Mount(config, "/sys/fs/cgroup", "cgroup", "cgroup");
        RuncContainer.Mount(config, "/run", "tmpfs", "tmpfs", "mode=755");
    }
}
