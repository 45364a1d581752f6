using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Classic;

/// <summary>
/// Parses classic consumer subscriptions. The coordinator needs them only to keep the offsets of subscribed topics from being deleted or
/// expiring.
/// </summary>
internal static class Subscription
{
    /// <summary>
    /// Returns the topics of all members: empty for an empty group, or null if any member's metadata is not a subscription.
    /// </summary>
    public static SortedSet<string>? GetTopics(ClassicGroup group)
    {
        if (group.ProtocolType is null)
        {
            return null;
        }

        var topics = new SortedSet<string>(StringComparer.Ordinal);
        if (group.IsEmpty)
        {
            return topics;
        }

        if (!group.HasConsumers || group.ProtocolName is null)
        {
            return null;
        }

        foreach (var member in group.Members)
        {
            if (!TryRead(member.GetMetadata(group.ProtocolName), topics))
            {
                return null;
            }
        }

        return topics;
    }

    private static bool TryRead(byte[] metadata, SortedSet<string> topics)
    {
        try
        {
            var reader = new ByteReader(metadata);
            var version = reader.ReadInt16();
            if (version < 0)
            {
                return false;
            }

            // Newer versions only append fields, so they can be read as the highest known version.
            version = Math.Min(version, ConsumerProtocolSubscription.HighestVersion);
            var subscription = MessageCodec.Decode<ConsumerProtocolSubscription>(reader.ReadSpan(reader.Remaining), version);
            topics.UnionWith(subscription.Topics);
            return true;
        }
        catch (MalformedException)
        {
            return false;
        }
    }
}
