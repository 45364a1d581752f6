using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Topics;
using Barnabas.Messages;
using Barnabas.Protocol;

namespace Barnabas.Cluster.Controller.Policies;

/// <summary>
/// The requests that a broker must reject while Kafka or an earlier release is the controller. Any other controller decides them itself,
/// because the broker's metadata may be outdated. Stateless.
/// </summary>
public static class UnenforcedPolicies
{
    /// <summary>Returns whether the topic of the schema registry is protected.</summary>
    public static bool ProtectsSchemas(MetadataImage image) =>
        TopicFlags.IsTrue(image.Configs.Find(new(ConfigKind.Topic, StateTopics.Schemas), StateTopics.SchemasProtectionKey));

    /// <summary>Returns why a topic must not be deleted, if it must not.</summary>
    public static ApiError CheckDeletion(MetadataImage image, string topic) =>
        TopicPolicy.FindError(policy => policy.CheckDeletion(image, topic));

    /// <inheritdoc cref="TopicPolicy.MustDecide"/>
    public static bool NeedsPolicy(MetadataImage image, string topic, ConfigChange change) =>
        TopicPolicy.All.Any(policy => policy.MustDecide(image, topic, change));

    /// <summary>
    /// Returns no error only if the result of a probe shows that the controller has the policies. A deletion cannot be undone, so it needs
    /// a probe that succeeded, whatever the text of an error says.
    /// </summary>
    public static ApiError Interpret(ErrorCode failure, IncrementalAlterConfigsResponse? response, bool isDeletion) =>
        response?.Responses switch
        {
            // The unknown key may also be one that the topic already has.
            [{ ErrorCode: ErrorCode.InvalidConfig, ErrorMessage: { } text }] when text.Contains("Unknown topic config") => new(
                ErrorCode.InvalidConfig,
                $"This change needs a controller of Barnabas 0.2.0 or later that knows the topic's keys. It responded: {text}"
            ),

            // A policy may object to the topic's other settings, which the request may correct.
            [{ ErrorCode: ErrorCode.InvalidConfig }] when !isDeletion => ApiError.None,
            [var result] => new(result.ErrorCode, result.ErrorMessage),
            _ => new(failure == ErrorCode.None ? ErrorCode.UnknownServerError : failure, null),
        };

    /// <summary>Creates the request that protects a topic. Such a controller does not know its key, so it serves as a probe.</summary>
    public static IncrementalAlterConfigsRequest CreateProtection(string topic, bool validateOnly) =>
        new()
        {
            ValidateOnly = validateOnly,
            Resources =
            [
                new()
                {
                    ResourceType = (sbyte)ConfigKind.Topic,
                    ResourceName = topic,
                    Configs = [new() { Name = StateTopics.SchemasProtectionKey, Value = "true" }],
                },
            ],
        };
}
