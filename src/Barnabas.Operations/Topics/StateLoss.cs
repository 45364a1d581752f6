using Barnabas.Protocol;

namespace Barnabas.Operations.Topics;

/// <summary>Decides what a plan does about a change that destroys the state in a topic of <see cref="StateTopics"/>. Stateless.</summary>
internal static class StateLoss
{
    /// <summary>The option of the commands that allows such a change to the topic of a coordinator.</summary>
    public const string Override = "--allow-internal";

    /// <summary>
    /// Rejects the change for the topic of a coordinator, because brokers accept most such changes, as Kafka's do. The other state topics
    /// get only a warning, because procedures such as the removal of a mirror change them.
    /// </summary>
    /// <param name="topic">Any topic.</param>
    /// <param name="change">The change, as the words that follow "after".</param>
    /// <param name="allowsInternal">Whether the user has passed <see cref="Override"/>.</param>
    /// <param name="advice">The last sentence of a rejection.</param>
    /// <returns>The warning, if there is one.</returns>
    /// <exception cref="ArgumentException">The change is rejected.</exception>
    public static string[] Check(
        string topic,
        string change,
        bool allowsInternal,
        string advice = $"If you accept that, use the barnabas command with {Override}"
    ) =>
        StateTopics.Find(topic) switch
        {
            null => [],
            { Owner: not StateOwner.Coordinator } state => [$"{topic} is a state topic: after {change}, {state.Consequence}"],
            _ when allowsInternal => [],
            var state => throw new ArgumentException($"{topic} is an internal topic: after {change}, {state.Consequence}. {advice}"),
        };
}
