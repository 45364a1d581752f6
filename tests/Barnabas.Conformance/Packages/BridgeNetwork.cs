using Barnabas.Shared;

namespace Barnabas.Conformance.Packages;

/// <summary>
/// Containers on a bridge, as Docker connects them. Their host is a new network namespace too, so published ports are always free.
/// Owned by the test that created it.
/// </summary>
internal sealed class BridgeNetwork : IDisposable
{
    private readonly Stack<IDisposable> _resources = [];
    private readonly string[] _names;
    private readonly int _host;

    /// <summary>Creates a network for the containers with these names.</summary>
    public BridgeNetwork(params string[] names)
    {
        _names = names;
        _host = CreateNamespace();
        RunOnHost("ip link add name br0 up type bridge; ip address add 192.0.2.1/24 dev br0");
    }

    /// <summary>Starts a container of the image. Each published port has the form ADDRESS:HOST_PORT:CONTAINER_PORT.</summary>
    public RuncContainer Start(string name, RunOptions options, IEnumerable<string> ports)
    {
        var (network, address) = (CreateNamespace(), GetAddress(name));
        RunOnHost($"ip link add name {name} type veth peer name eth0 netns {network}; ip link set dev {name} master br0 up");
        Run(network, $"ip address add {address}/24 dev eth0; ip link set eth0 up");
        foreach (var port in ports.Select(port => port.Split(':')))
        {
            string[] forward = ["socat", "-d", "-d", $"TCP4-LISTEN:{port[1]},bind={port[0]},fork", $"TCP4:{address}:{port[2]}"];
            var proxy = Own(ChildProcess.Start("nsenter", [$"--target={_host}", "--net", .. forward]));
            Polling.Until(() => proxy.Errors.Contains("listening on", StringComparison.Ordinal));
        }

        string[] hosts = ["127.0.0.1 localhost", $"{address} broker", .. _names.Select(peer => $"{GetAddress(peer)} {peer}")];
        return Own(Image.Run(options with { Network = $"/proc/{network}/ns/net", Hosts = hosts }));
    }

    /// <summary>Runs a script on the containers' host, with <c>barnabas</c> on the PATH, and returns its output.</summary>
    public string RunOnHost(string script) => Run(_host, script);

    public void Dispose()
    {
        while (_resources.TryPop(out var resource))
        {
            resource.Dispose();
        }
    }

    private static string Run(int network, string script) =>
        Command
            .Run("nsenter", [$"--target={network}", "--net", "sh", "-ec", $"PATH=$0/opt/barnabas:$PATH; {script}", Image.Root])
            .Succeeded()
            .Text;

    private string GetAddress(string name) => $"192.0.2.{Array.IndexOf(_names, name) + 2}";

    /// <summary>Returns the ID of a process that keeps a new network namespace alive.</summary>
    private int CreateNamespace()
    {
        var holder = Own(ChildProcess.Start("unshare", ["--net", "sh", "-ec", "ip link set lo up; echo ready; exec cat"]));
        Polling.Until(() => holder.HasExited || holder.Output.Length > 0);
        Assert.False(holder.HasExited, holder.Errors);
        return holder.Id;
    }

    private T Own<T>(T resource)
        where T : IDisposable
    {
        _resources.Push(resource);
        return resource;
    }
}
