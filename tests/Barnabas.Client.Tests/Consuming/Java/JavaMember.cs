using System.Collections.Concurrent;

namespace Barnabas.Client.Tests.Consuming.Java;

/// <summary>A group member that runs in <see cref="JavaMembers"/>. Owned by its test; any thread may read its reported state.</summary>
internal sealed class JavaMember(Action leave)
{
    private volatile string[] _owned = [];
    private volatile bool _hasLeft;
    private volatile int _leads;

    /// <summary>The values that the member has read.</summary>
    public ConcurrentQueue<string> Read { get; } = new();

    public IReadOnlyCollection<string> Owned => _owned;

    /// <summary>The number of times that the member computed the assignment as leader.</summary>
    public int Leads => _leads;

    /// <summary>Whether the member has committed its offsets and left.</summary>
    public bool HasLeft => _hasLeft;

    public void Leave() => leave();

    /// <summary>Records an event that the member reported. Only one thread calls it.</summary>
    public void OnEvent(string eventName, string argument)
    {
        switch (eventName)
        {
            case "owns":
                _owned = argument.Split(',', StringSplitOptions.RemoveEmptyEntries);
                break;
            case "read":
                Read.Enqueue(argument);
                break;
            case "leads":
                _leads++;
                break;
            case "left":
                _hasLeft = true;
                break;
            default:
                throw new InvalidOperationException($"unexpected event from a Java member: {eventName} {argument}");
        }
    }
}
