using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Membership;
using Barnabas.Messages;

namespace Barnabas.Client.Tests.Consuming.Membership;

/// <summary>A member's environment, in which the test acts as coordinator, clock and application.</summary>
internal sealed class ScriptedHost : IMemberHost, IAssignmentListener
{
    private readonly List<(IMessage Request, Action<object?, CallFailure?> Done)> _pending = [];

    public long NowMs { get; set; } = 1000;

    /// <summary>The member's events: <c>+</c> for assigned, <c>-</c> for revoked, and <c>!</c> for lost.</summary>
    public List<string> Events { get; } = [];

    public CallFailure? Failure { get; private set; }

    /// <summary>The partition count of each topic. Topic IDs are derived from the names.</summary>
    public Dictionary<string, int> Topics { get; } = new() { ["a"] = 2, ["b"] = 2 };

    /// <summary>The callbacks that complete the pending revocations.</summary>
    public Queue<Action> Released { get; } = new();

    public int PendingCount => _pending.Count;

    public static Uuid GetTopicId(string topic) => new(1, topic[0]);

    /// <summary>Returns the oldest pending request, and asserts its type.</summary>
    public TRequest Next<TRequest>() => Assert.IsType<TRequest>(_pending[0].Request);

    public void Respond(IMessage response) => End(response, null);

    public void Fault(ErrorCode error) => End(null, new CallFailure(error, "scripted"));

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

    void IMemberHost.Send<TResponse>(IMessage request, long timeoutMs, Action<TResponse?, CallFailure?> done)
        where TResponse : class => _pending.Add((request, (response, fault) => done((TResponse?)response, fault)));

    void IMemberHost.DescribeTopics(
        IReadOnlyCollection<string> topics,
        Action<IReadOnlyDictionary<string, IReadOnlyList<IReadOnlyCollection<string>>>> callback
    ) =>
        callback(
            topics
                .Where(Topics.ContainsKey)
                .ToDictionary(
                    topic => topic,
                    topic =>
                        (IReadOnlyList<IReadOnlyCollection<string>>)[.. Enumerable.Repeat<IReadOnlyCollection<string>>([], Topics[topic])]
                )
        );

    void IMemberHost.ResolveTopicNames(IReadOnlyCollection<Uuid> ids, Action<IReadOnlyDictionary<Uuid, string>> callback) =>
        callback(Topics.Keys.Where(topic => ids.Contains(GetTopicId(topic))).ToDictionary(GetTopicId));

    void IAssignmentListener.Revoke(IReadOnlyCollection<TopicPartition> partitions, Action released)
    {
        Events.AddRange(partitions.Select(at => $"-{at}"));
        Released.Enqueue(released);
    }

    void IAssignmentListener.Lose(IReadOnlyCollection<TopicPartition> partitions) => Events.AddRange(partitions.Select(at => $"!{at}"));

    void IAssignmentListener.Assign(IReadOnlyCollection<TopicPartition> partitions) => Events.AddRange(partitions.Select(at => $"+{at}"));

    void IAssignmentListener.Fail(CallFailure failure) => Failure = failure;

    private void End(object? response, CallFailure? fault)
    {
        var (_, done) = _pending[0];
        _pending.RemoveAt(0);
        done(response, fault);
    }
}
