using System.Globalization;
using Barnabas.Base;
using Barnabas.Cluster;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Topics;

namespace Barnabas.Broker.Config.Dynamic;

/// <summary>Resolves the resources of a DescribeConfigs request to their entries or to an error. Immutable; created per request.</summary>
public sealed class ConfigResourceDescriber(MetadataImage image, BrokerConfig config)
{
    /// <summary>The error for a request with an unknown resource type.</summary>
    public static ApiError Malformed { get; } =
        new(ErrorCode.InvalidRequest, "The broker cannot describe this request's resources. Check each resource's type and name.");

    /// <summary>Returns whether a number identifies a resource type.</summary>
    public static bool IsResourceType(sbyte number) => number != 0 && Enum.IsDefined((ConfigKind)number);

    /// <summary>
    /// Returns the entries of a resource, or an empty list and an error. A null <paramref name="names"/> requests all keys.
    /// </summary>
    public List<ConfigEntry> Describe(ConfigResource resource, List<string>? names, out ApiError error)
    {
        error = ApiError.None;
        var values = image.Configs.GetValues(resource).Entries;
        switch (resource.Kind)
        {
            case ConfigKind.Topic when TopicNames.Validate(resource.Name) is { } problem:
                error = new ApiError(ErrorCode.InvalidTopicException, problem);
                return [];
            case ConfigKind.Topic when image.Topics.Find(resource.Name) is null:
                error = new ApiError(ErrorCode.UnknownTopicOrPartition, "");
                return [];
            case ConfigKind.Topic:
                return ConfigDescriber.Topic(config, config.GetTopicConfig(values), names);
            case ConfigKind.Broker when resource.Name.Length == 0:
                return ConfigDescriber.AllBrokers(config, names);
            case ConfigKind.Broker or ConfigKind.BrokerLogger:
                error = CheckBroker(resource);
                return error.IsNone && resource.Kind == ConfigKind.Broker ? ConfigDescriber.Broker(config, names) : [];
            case ConfigKind.Group when resource.Name.Length == 0:
                error = new ApiError(ErrorCode.InvalidRequest, "The group resource has no name. Give the group's ID.");
                return [];
            case ConfigKind.Group:
                return ConfigDescriber.Group(config, new Dictionary<string, string>(values), names);
            case ConfigKind.ClientMetrics when resource.Name.Length == 0:
                error = new ApiError(ErrorCode.InvalidRequest, "The client metrics resource has no name. Name a subscription.");
                return [];
            case ConfigKind.ClientMetrics:
                return ConfigDescriber.ClientMetrics(new Dictionary<string, string>(values), names);
            default:
                error = Malformed;
                return [];
        }
    }

    private ApiError CheckBroker(ConfigResource resource)
    {
        var name = resource.Name;
        if (!int.TryParse(name, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var id))
        {
            return new ApiError(ErrorCode.InvalidRequest, $"'{name}' is not a broker ID. Use the broker's numeric node.id.");
        }

        return id == config.NodeId
            ? ApiError.None
            : new ApiError(
                ErrorCode.InvalidRequest,
                $"Unexpected broker id, expected {config.NodeId}"
                    + (resource.Kind == ConfigKind.Broker ? " or empty string, but" : " but")
                    + $" received {name}"
            );
    }
}
