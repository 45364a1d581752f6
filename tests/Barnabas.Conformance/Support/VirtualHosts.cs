using System.Net;
using Barnabas.Shared;

namespace Barnabas.Conformance.Support;

/// <summary>
/// Virtual hosts for the nodes of a test: network namespaces with separate addresses, connected by a bridge in the test process's own
/// namespace. Requires root. Owned by the test that created them, and removed on disposal.
/// </summary>
internal sealed class VirtualHosts : IDisposable
{
    // No interface has this MAC address, so packets to it are dropped silently.
    private const string BlackholeMacAddress = "02:00:00:00:00:01";
    private const string InterfaceName = "eth0";
    private static int _instanceCount;
    private readonly string name,
        network;

    /// <summary>Creates hosts numbered from 1.</summary>
    public VirtualHosts(int count)
    {
        var number = Interlocked.Increment(ref _instanceCount);
        Count = count;
        name = $"b{Environment.ProcessId % 100_000}-{number}";

        // 198.18.0.0/15 is reserved for benchmarks, so no real network uses it.
        network = $"198.18.{(((Environment.ProcessId * 16) + number) % 254) + 1}";
        try
        {
            Ip($"link add {name} type bridge");
            Ip($"address add {network}.254/24 dev {name}");
            Ip($"link set {name} up");
            for (var host = 1; host <= count; host++)
            {
                var networkNamespace = GetNamespace(host);
                Ip($"netns add {networkNamespace}");
                Ip($"link add {networkNamespace} type veth peer name {InterfaceName} netns {networkNamespace}");
                Ip($"link set {networkNamespace} master {name} up");
                Ip($"-n {networkNamespace} address add {GetAddress(host)}/24 dev {InterfaceName}");
                Ip($"-n {networkNamespace} link set {InterfaceName} up");
                Ip($"-n {networkNamespace} link set lo up");
            }
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public int Count { get; }

    /// <summary>The reason why virtual hosts are unavailable, or null.</summary>
    public static string? SkipReason { get; } = Probe();

    public IPAddress GetAddress(int host) => IPAddress.Parse($"{network}.{host}");

    /// <summary>Starts a program on a host.</summary>
    public ChildProcess Start(
        int host,
        string program,
        IEnumerable<string> arguments,
        string folder,
        IReadOnlyDictionary<string, string> environment
    ) => ChildProcess.Start("ip", ["netns", "exec", GetNamespace(host), program, .. arguments], folder, environment);

    /// <summary>Drops all packets from one host to another. The test process can still reach both.</summary>
    public void Block(int from, int to) =>
        Ip($"-n {GetNamespace(from)} neighbour replace {GetAddress(to)} lladdr {BlackholeMacAddress} nud permanent dev {InterfaceName}");

    /// <summary>Drops all packets between a host and the others.</summary>
    public void Isolate(int host)
    {
        foreach (var other in Enumerable.Range(1, Count).Where(other => other != host))
        {
            Block(host, other);
            Block(other, host);
        }
    }

    /// <summary>Restores connectivity between all hosts.</summary>
    public void Heal()
    {
        for (var host = 1; host <= Count; host++)
        {
            Ip($"-n {GetNamespace(host)} neighbour flush nud permanent dev {InterfaceName}");
        }
    }

    public void Dispose()
    {
        // A deleted namespace keeps its veth pair while it has closing sockets. Without the bridge, the pair's link-local address would
        // make the host look IPv6-only, and getaddrinfo would reject 127.0.0.1 in other tests.
        for (var host = 1; host <= Count; host++)
        {
            Command.Run("ip", ["link", "delete", GetNamespace(host)]);
            Command.Run("ip", ["netns", "delete", GetNamespace(host)]);
        }

        Command.Run("ip", ["link", "delete", name]);
    }

    private static string? Probe()
    {
        if (Needs.GetSkipReason([Need.Root, Need.PrivateNetwork]) is { } reason)
        {
            return reason;
        }

        try
        {
            using var probe = new VirtualHosts(1);
            return null;
        }
        catch (Exception e)
        {
            return $"cannot create a network namespace: {e.Message.Split('\n')[0]}";
        }
    }

    private static void Ip(string arguments) => Command.Run("ip", arguments.Split(' ')).Succeeded();

    private string GetNamespace(int host) => $"{name}n{host}";
}

/// <summary>A fact that needs <see cref="VirtualHosts"/>. Skipped, with the reason, if they are unavailable.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class VirtualHostsFactAttribute : FactAttribute
{
    public VirtualHostsFactAttribute(params Need[] needs) => Skip = Target.GetProgramSkipReason(needs) ?? VirtualHosts.SkipReason;
}
