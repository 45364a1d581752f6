namespace Barnabas.Broker.Handlers.Groups;

/// <summary>The messages for group protocols that are disabled.</summary>
internal static class GroupErrorMessages
{
    public const string ConsumerGroupsDisabled =
        "This protocol needs the feature group.version at level 1, and consumer in group.coordinator.rebalance.protocols.";

    public const string ShareGroupsDisabled =
        "Share groups need the feature share.version at level 1 or higher; see barnabas cluster features.";

    public const string StreamsGroupsDisabled =
        "Streams groups need the feature streams.version at level 1, and streams in "
        + "group.coordinator.rebalance.protocols; see barnabas cluster features.";
}
