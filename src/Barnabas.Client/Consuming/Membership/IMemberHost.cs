using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Client.Consuming.Membership;

/// <summary>The clock, coordinator and metadata of a group member. Callbacks run on the client's loop.</summary>
internal interface IMemberHost
{
    /// <summary>A monotonic clock in milliseconds.</summary>
    long NowMs { get; }

    /// <summary>Replaces the time of the member's next tick. <see cref="long.MaxValue"/> cancels it.</summary>
    void TickAt(long dueMs);

    /// <summary>
    /// Sends a request to the current coordinator, and retries network and coordinator errors. Other errors, such as REBALANCE_IN_PROGRESS,
    /// arrive in the response.
    /// </summary>
    /// <param name="request">The request.</param>
    /// <param name="timeoutMs">The time limit for all attempts.</param>
    /// <param name="done">Called once, with the response or with the failure of the last attempt.</param>
    void Send<TResponse>(IMessage request, long timeoutMs, Action<TResponse?, CallFailure?> done)
        where TResponse : class, IMessage<TResponse>;

    /// <summary>
    /// Looks up the replica racks of topics for the group leader, and starts watching those topics. Missing topics are omitted.
    /// </summary>
    void DescribeTopics(
        IReadOnlyCollection<string> topics,
        Action<IReadOnlyDictionary<string, IReadOnlyList<IReadOnlyCollection<string>>>> callback
    );

    /// <summary>Resolves topic IDs to names. Missing topics are omitted.</summary>
    void ResolveTopicNames(IReadOnlyCollection<Uuid> ids, Action<IReadOnlyDictionary<Uuid, string>> callback);
}
