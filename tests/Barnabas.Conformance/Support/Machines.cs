using System.Net;
using Barnabas.Shared;

namespace Barnabas.Conformance.Support;

/// <summary>
/// Virtual hosts for the nodes of a test: network namespaces with separate addresses, connected by a bridge that the test process can also
/// use. Requires root. Owned by the test that created them, and removed on disposal.
/// </summary>
internal sealed class Machines : IDisposable
{
    // No interface has this MAC address, so packets to it are dropped silently.
    private const string Nowhere = "02:00:00:00:00:01";
    private const string Cable = "eth0";
    private static int made;
    private readonly string name, network;

    /// <summary>Creates hosts numbered from 1.</summary>
    public Machines(int count)
    {
        var number = Interlocked.Increment(ref made);
        Count = count;
        name = $"b{Environment.ProcessId % 100_000}-{number}";

        // 198.18.0.0/15 is reserved for benchmarks, so no real network uses it.
        network = $"198.18.{(((Environment.ProcessId * 16) + number) % 254) + 1}";
        try
        {
            Ip($"link add {name} type bridge");
            Ip($"address add {network}.254/24 dev {name}");
            Ip($"link set {name} up");
            for (var machine = 1; machine <= count; machine++)
            {
                var space = SpaceOf(machine);
                Ip($"netns add {space}");
                Ip($"link add {space} type veth peer name {Cable} netns {space}");
                Ip($"link set {space} master {name} up");
                Ip($"-n {space} address add {AddressOf(machine)}/24 dev {Cable}");
                Ip($"-n {space} link set {Cable} up");
                Ip($"-n {space} link set lo up");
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
    public static string? Missing { get; } = Try();

    public IPAddress AddressOf(int machine) => IPAddress.Parse($"{network}.{machine}");

    /// <summary>Starts a program on a host.</summary>
    public Child Start(int machine, string program, IEnumerable<string> arguments, string folder, IReadOnlyDictionary<string, string> environment) =>
        Child.Start("ip", ["netns", "exec", SpaceOf(machine), program, .. arguments], folder, environment);

    /// <summary>Drops all packets from one host to another. The test process can still reach both.</summary>
    public void Cut(int from, int to) => Ip($"-n {SpaceOf(from)} neighbour replace {AddressOf(to)} lladdr {Nowhere} nud permanent dev {Cable}");

    /// <summary>Drops all packets between a host and the others.</summary>
    public void Isolate(int machine)
    {
        foreach (var other in Enumerable.Range(1, Count).Where(other => other != machine))
        {
            Cut(machine, other);
            Cut(other, machine);
        }
    }

    /// <summary>Restores connectivity between all hosts.</summary>
    public void Heal()
    {
        for (var machine = 1; machine <= Count; machine++)
        {
            Ip($"-n {SpaceOf(machine)} neighbour flush nud permanent dev {Cable}");
        }
    }

    public void Dispose()
    {
        // Deleting a namespace also deletes its veth pair.
        for (var machine = 1; machine <= Count; machine++)
        {
            Command.Run("ip", ["netns", "delete", SpaceOf(machine)]);
        }

        Command.Run("ip", ["link", "delete", name]);
    }

    private static string? Try()
    {
        if (Needs.Missing([Need.Linux, Need.Root]) is { } reason)
        {
            return reason;
        }

        try
        {
            using var tried = new Machines(1);
            return null;
        }
        catch (Exception e)
        {
            return $"cannot create a network namespace: {e.Message.Split('\n')[0]}";
        }
    }

    private static void Ip(string arguments) => Command.Run("ip", arguments.Split(' ')).Succeeded();

    private string SpaceOf(int machine) => $"{name}n{machine}";
}

/// <summary>A fact that needs <see cref="Machines"/>. Skipped, with the reason, if they are unavailable.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class MachineFactAttribute : FactAttribute
{
    public MachineFactAttribute(params Need[] needs) =>
        Skip = Target.Kind != BrokerKind.Barnabas ? "applies only to Barnabas" : Target.Missing(needs, []) ?? Machines.Missing;
}
