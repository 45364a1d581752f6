namespace Barnabas.Broker.Handlers.Groups;

/// <summary>Group error messages that match Kafka's, because some clients display them.</summary>
internal static class GroupErrorMessages
{
    public const string UnsupportedVersion = "The version of API is not supported.";
}
