using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Membership;
using Barnabas.Messages;

namespace Barnabas.Client.Tests.Consuming.Membership;

/// <summary>A member's environment, in which the test acts as coordinator, clock and application.</summary>
internal sealed class ScriptedHost : IMemberHost, IPartitionKeeper
{
    private readonly List<(IMessage Request, Action<object?, CallFault?> Done)> _asked = [];

    public long NowMs { get; set; } = 1000;

    /// <summary>The member's events: <c>+</c> for assigned, <c>-</c> for revoked, and <c>!</c> for lost.</summary>
    public List<string> Events { get; } = [];

    public CallFault? Failure { get; private set; }

    /// <summary>The partition count of each topic. Topic IDs are derived from the names.</summary>
    public Dictionary<string, int> Topics { get; } = new() { ["a"] = 2, ["b"] = 2 };

    /// <summary>The callbacks that complete the pending revocations.</summary>
    public Queue<Action> Released { get; } = new();

    public int Waiting => _asked.Count;

    public static Uuid IdOf(string topic) => new(1, topic[0]);

    /// <summary>Returns the oldest pending request, and asserts its type.</summary>
    public TRequest Next<TRequest>() => Assert.IsType<TRequest>(_asked[0].Request);

    public void Answer(IMessage response) => End(response, null);

    public void Fault(ErrorCode error) => End(null, new CallFault(error, "scripted"));

    public string TakeEvents()
    {
        var text = string.Join(' ', Events);
        Events.Clear();
        return text;
    }

    void IMemberHost.TickAt(long dueMs)
    {
        // The test calls Tick explicitly.
    }

    void IMemberHost.Ask<TResponse>(IMessage request, long limitMs, Action<TResponse?, CallFault?> done)
        where TResponse : class => _asked.Add((request, (response, fault) => done((TResponse?)response, fault)));

    void IMemberHost.Describe(
        IReadOnlyCollection<string> topics, Action<IReadOnlyDictionary<string, IReadOnlyList<IReadOnlyCollection<string>>>> then) =>
        then(topics.Where(Topics.ContainsKey).ToDictionary(
            topic => topic, topic => (IReadOnlyList<IReadOnlyCollection<string>>)[.. Enumerable.Repeat<IReadOnlyCollection<string>>([], Topics[topic])]));

    void IMemberHost.Name(IReadOnlyCollection<Uuid> ids, Action<IReadOnlyDictionary<Uuid, string>> then) =>
        then(Topics.Keys.Where(topic => ids.Contains(IdOf(topic))).ToDictionary(IdOf));

    void IPartitionKeeper.Revoke(IReadOnlyCollection<TopicPartition> partitions, Action released)
    {
        Events.AddRange(partitions.Select(at => $"-{at}"));
        Released.Enqueue(released);
    }

    void IPartitionKeeper.Lose(IReadOnlyCollection<TopicPartition> partitions) => Events.AddRange(partitions.Select(at => $"!{at}"));

    void IPartitionKeeper.Assign(IReadOnlyCollection<TopicPartition> partitions) => Events.AddRange(partitions.Select(at => $"+{at}"));

    void IPartitionKeeper.Fail(CallFault fault) => Failure = fault;

    private void End(object? response, CallFault? fault)
    {
        var (_, done) = _asked[0];
        _asked.RemoveAt(0);
        done(response, fault);
    }
}
