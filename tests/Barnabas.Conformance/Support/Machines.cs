using System.Net;
using Barnabas.Shared;

namespace Barnabas.Conformance.Support;

/// <summary>
/// Machines for the nodes of a test: network name spaces, each with an address of its own, and a bridge between them by which this process
/// reaches them too. Needs the rights of root. Owned by the test that made them; nothing of them is left when they are disposed.
/// </summary>
internal sealed class Machines : IDisposable
{
    // Nobody has it: what is sent there is lost without a word, as in a broken cable.
    private const string Nowhere = "02:00:00:00:00:01";
    private const string Cable = "eth0";
    private static int made;
    private readonly string name, network;

    /// <summary>Makes so many, with the numbers from 1 on.</summary>
    public Machines(int count)
    {
        var number = Interlocked.Increment(ref made);
        Count = count;
        name = $"b{Environment.ProcessId % 100_000}-{number}";

        // For measuring between two networks, so that no other network has these addresses.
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

    /// <summary>The reason why tests cannot have them here, or null.</summary>
    public static string? Missing { get; } = Try();

    public IPAddress AddressOf(int machine) => IPAddress.Parse($"{network}.{machine}");

    /// <summary>Starts a program on a machine.</summary>
    public Child Start(int machine, string program, IEnumerable<string> arguments, string folder, IReadOnlyDictionary<string, string> environment) =>
        Child.Start("ip", ["netns", "exec", SpaceOf(machine), program, .. arguments], folder, environment);

    /// <summary>Nothing that one sends arrives at the other any more; this process still reaches both.</summary>
    public void Cut(int from, int to) => Ip($"-n {SpaceOf(from)} neighbour replace {AddressOf(to)} lladdr {Nowhere} nud permanent dev {Cable}");

    /// <summary>Nothing arrives at a machine from the others, or from it at them.</summary>
    public void Isolate(int machine)
    {
        foreach (var other in Enumerable.Range(1, Count).Where(other => other != machine))
        {
            Cut(machine, other);
            Cut(other, machine);
        }
    }

    /// <summary>All arrives again.</summary>
    public void Heal()
    {
        for (var machine = 1; machine <= Count; machine++)
        {
            Ip($"-n {SpaceOf(machine)} neighbour flush nud permanent dev {Cable}");
        }
    }

    public void Dispose()
    {
        // With a name space goes its end of the cable, and with that the other end.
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
            return $"no network name space can be had here: {e.Message.Split('\n')[0]}";
        }
    }

    private static void Ip(string arguments) => Command.Run("ip", arguments.Split(' ')).Succeeded();

    private string SpaceOf(int machine) => $"{name}n{machine}";
}

/// <summary>A fact that needs <see cref="Machines"/>; skipped, by name and with the reason, where there can be none.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class MachineFactAttribute : FactAttribute
{
    public MachineFactAttribute(params Need[] needs) =>
        Skip = Target.Kind != BrokerKind.Barnabas ? "is about Barnabas" : Target.Missing(needs, []) ?? Machines.Missing;
}
