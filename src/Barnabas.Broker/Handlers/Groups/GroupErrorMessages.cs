namespace Barnabas.Broker.Handlers.Groups;

/// <summary>The messages for group protocols that are disabled. They begin with Kafka's text, which some clients display.</summary>
internal static class GroupErrorMessages
{
    public const string UnsupportedVersion = "The version of API is not supported.";

    public const string ShareGroupsDisabled =
        $"{UnsupportedVersion} Share groups need the feature share.version at level 1 or higher; see barnabas cluster features.";

    public const string StreamsGroupsDisabled =
        $"{UnsupportedVersion} Streams groups need the feature streams.version at level 1, and streams in "
        + "group.coordinator.rebalance.protocols; see barnabas cluster features.";
}
