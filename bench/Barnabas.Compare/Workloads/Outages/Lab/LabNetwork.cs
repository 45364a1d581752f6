using System.Net.NetworkInformation;

namespace Barnabas.Compare.Workloads.Outages.Lab;

/// <summary>
/// Gives each node a network namespace. This process's namespace routes between them, and holds the clients. All of it disappears with the
/// processes. Owned by the round.
/// </summary>
internal sealed class LabNetwork
{
    private readonly string _folder;
    private readonly List<string> _rules = [];

    /// <exception cref="InvalidOperationException">This process does not have a new namespace.</exception>
    public LabNetwork(string folder)
    {
        _folder = folder;
        if (NetworkInterface.GetAllNetworkInterfaces().Any(each => each.GetIPProperties().UnicastAddresses.Count > 0))
        {
            throw new InvalidOperationException("an outage must run in a new network namespace");
        }

        Ip([], "link set lo up");
        File.WriteAllText("/proc/sys/net/ipv4/ip_forward", "1");
    }

    /// <summary>Creates the host of a node.</summary>
    public NodePlace AddHost(int id, string data)
    {
        // 198.18.0.0/15 is reserved for benchmarks.
        var (router, host, isReady) = ($"198.18.{id}.1", $"198.18.{id}.2", false);
        var holder = new ChildProcess(["unshare", "--net", "sh", "-c", "echo ready && exec cat"], _folder, _ => isReady = true);
        Wait.Until("the namespace exists", () => Volatile.Read(ref isReady));
        string[] launcher = ["nsenter", "--net", "--target", $"{holder.Id}"];
        Ip([], $"link add node{id} type veth peer name eth0 netns {holder.Id}", $"address add {router}/24 dev node{id}");
        Ip([], $"link set node{id} up");
        Ip(launcher, "link set lo up", $"address add {host}/24 dev eth0", "link set eth0 up", $"route add default via {router}");
        return new(host, data, launcher);
    }

    /// <summary>Silently drops all packets between two nodes.</summary>
    public void Cut(BenchBroker first, BenchBroker second)
    {
        Drop($"from {first.Host} to {second.Host}");
        Drop($"from {second.Host} to {first.Host}");
    }

    /// <summary>Silently drops the packets from a node to the listeners of another, whose own connections keep working.</summary>
    public void BlockListeners(BenchBroker from, BenchBroker to) =>
        Array.ForEach([to.Port, to.GetPort("CONTROLLER")], port => Drop($"from {from.Host} to {to.Host} ipproto tcp dport {port}"));

    /// <summary>Ends all faults.</summary>
    public void Repair()
    {
        Ip([], [.. _rules.Select(rule => $"rule delete {rule}")]);
        _rules.Clear();
    }

    private void Drop(string selector)
    {
        _rules.Add($"{selector} blackhole");
        Ip([], $"rule add {_rules[^1]}");
    }

    private void Ip(string[] launcher, params string[] commands) =>
        ChildProcess.Run([.. launcher, "ip", "-batch", "-"], _folder, string.Concat(commands.Select(command => $"{command}\n")));
}
