using System.Text.Json;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Groups;

/// <summary>A consumer in a separate process (clients/python/member.py) and its output so far. Owned by the test.</summary>
internal sealed class Member : IDisposable
{
    private readonly ChildProcess child;

    public Member(string bootstrap, string topic, string group, string strategy, string? instance = null)
    {
        string[] arguments = [Checkout.At("tests/Barnabas.Conformance/clients/python/member.py"), bootstrap, topic, group, strategy];
        child = ChildProcess.Start("/usr/bin/python3", instance is null ? arguments : [.. arguments, instance]);
    }

    /// <summary>The assigned partitions, or null before the first rebalance.</summary>
    public int[]? Owned => ReadOutput("owned").Select(line => line.Deserialize<int[]>()).LastOrDefault();

    /// <summary>The number of assignment changes.</summary>
    public int Rebalances => ReadOutput("owned").Count();

    /// <summary>All consumed values.</summary>
    public IEnumerable<int> Values => ReadOutput("values").SelectMany(line => line.Deserialize<int[]>()!);

    public void Kill()
    {
        child.Signal(ChildProcess.SigKill);
        child.WaitForExit();
    }

    public void Freeze() => child.Signal(ChildProcess.SigStop);

    public void Thaw() => child.Signal(ChildProcess.SigContinue);

    /// <summary>Makes the consumer leave the group gracefully.</summary>
    public void Leave()
    {
        child.CloseInput();
        Assert.Equal(0, child.WaitForExit());
    }

    public override string ToString() => $"member {child.Id}\n{child.Output}\n{child.Errors}";

    public void Dispose() => child.Dispose();

    private IEnumerable<JsonElement> ReadOutput(string property)
    {
        foreach (var line in child.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            if (JsonDocument.Parse(line).RootElement.TryGetProperty(property, out var value))
            {
                yield return value;
            }
        }
    }
}
