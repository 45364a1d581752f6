using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Protocol;

namespace Barnabas.Operations.Topics;

/// <summary>The checked creation of topics. Immutable.</summary>
internal sealed class TopicCreationPlan
{
    private readonly IReadOnlyList<NewTopic> _topics;

    private TopicCreationPlan(IReadOnlyList<NewTopic> topics) => _topics = topics;

    /// <summary>Plans the creation of a topic that is not expected to exist.</summary>
    /// <exception cref="ArgumentException">An internal topic lacks the cleanup settings with which the brokers create it.</exception>
    public static TopicCreationPlan Create(NewTopic topic)
    {
        Check(topic);
        return new([topic]);
    }

    /// <summary>Plans the creation of topics that may exist. An existing topic is not checked, because it does not change.</summary>
    /// <inheritdoc cref="Create" path="/exception"/>
    public static async Task<TopicCreationPlan> CreateAsync(
        Admin admin,
        IReadOnlyList<NewTopic> topics,
        CancellationToken cancellationToken
    )
    {
        var internalTopics = topics.Where(topic => StateTopics.Find(topic.Name) is { Owner: StateOwner.Coordinator }).ToList();
        var existing = internalTopics.Count == 0 ? [] : await admin.Topics.ListAsync(cancellationToken).ConfigureAwait(false);
        foreach (var topic in internalTopics.ExceptBy(existing.Select(each => each.Name), each => each.Name))
        {
            Check(topic);
        }

        return new(topics);
    }

    /// <summary>Creates the topics.</summary>
    /// <exception cref="AdminException">The topics that the exception lists were not created; all others were.</exception>
    public Task ExecuteAsync(Admin admin, CancellationToken cancellationToken) => admin.Topics.CreateAsync(_topics, cancellationToken);

    private static void Check(NewTopic topic)
    {
        // A new topic has no state to lose, and the other owners reject an unsafe topic before they write to it.
        if (StateTopics.Find(topic.Name) is not { Owner: StateOwner.Coordinator } state)
        {
            return;
        }

        // The default of retention.bytes is safe.
        var required = state.SafeSettings.Where(safe => safe.Key != "retention.bytes" || topic.Configs.ContainsKey(safe.Key));
        if (required.Any(safe => topic.Configs.GetValueOrDefault(safe.Key)?.Trim() != safe.Value))
        {
            var settings = string.Join(" and ", required.Select(safe => $"{safe.Key}={safe.Value}"));
            StateLoss.Check(
                topic.Name,
                $"creating it without {settings}",
                allowsInternal: false,
                "The brokers create it when it is first needed"
            );
        }
    }
}
