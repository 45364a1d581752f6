using System.Collections.Immutable;
using Barnabas.Base;
using Barnabas.Cluster.Groups.Consumer.Patterns;
using Barnabas.Cluster.Metadata;

namespace Barnabas.Cluster.Groups.Consumer;

/// <summary>A consumer group's subscriptions, resolved against one metadata image. Created for one decision.</summary>
internal sealed class GroupTopics
{
    private readonly SortedDictionary<string, TopicImage> _topics = new(StringComparer.Ordinal);
    private readonly IReadOnlyDictionary<string, ResolvedPattern> _patterns;
    private readonly MetadataImage _image;

    private GroupTopics(IReadOnlyDictionary<string, ResolvedPattern> patterns, MetadataImage image)
    {
        _patterns = patterns;
        _image = image;
    }

    /// <summary>Resolves the existing topics that the members subscribe to.</summary>
    public static GroupTopics Resolve(ConsumerGroup group, IEnumerable<ConsumerMember> members, MetadataImage image) =>
        Resolve(group.Patterns, members, image);

    /// <summary>Resolves the members' topics with regular expression results that the group has not stored yet.</summary>
    public static GroupTopics Resolve(
        IReadOnlyDictionary<string, ResolvedPattern> patterns,
        IEnumerable<ConsumerMember> members,
        MetadataImage image
    )
    {
        var topics = new GroupTopics(patterns, image);
        ConsumerMember? last = null;
        foreach (var member in members)
        {
            // Most members of a group have the same subscription.
            if (last is not null && last.Topics.SequenceEqual(member.Topics) && last.Pattern == member.Pattern)
            {
                continue;
            }

            last = member;
            topics.Add(member);
        }

        return topics;
    }

    /// <summary>Returns a hash that changes when a topic is created, deleted, expanded or moved to other racks.</summary>
    public long Hash(MetadataImage image) => TopicHash.HashGroup(_topics.Values, image);

    /// <summary>Returns the sorted IDs of the existing topics that the member subscribes to.</summary>
    public ImmutableArray<Uuid> GetTopicIds(ConsumerMember member)
    {
        var ids = new SortedSet<Uuid>();
        foreach (var name in GetTopicNames(member))
        {
            if (_image.Topics.Find(name) is { } topic)
            {
                ids.Add(topic.Id);
            }
        }

        return [.. ids];
    }

    private void Add(ConsumerMember member)
    {
        foreach (var name in GetTopicNames(member))
        {
            if (!_topics.ContainsKey(name) && _image.Topics.Find(name) is { } topic)
            {
                _topics.Add(name, topic);
            }
        }
    }

    private IEnumerable<string> GetTopicNames(ConsumerMember member) =>
        member.Pattern.Length > 0 && _patterns.TryGetValue(member.Pattern, out var resolved)
            ? member.Topics.Concat(resolved.Topics)
            : member.Topics;
}
