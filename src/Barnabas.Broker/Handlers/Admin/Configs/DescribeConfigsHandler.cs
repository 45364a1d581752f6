using Barnabas.Broker.Config.Dynamic;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Admin.Configs;

/// <summary>Returns configuration values and their sources.</summary>
public sealed class DescribeConfigsHandler(AdminContext context) : MessageHandler<DescribeConfigsRequest>(ApiKey.DescribeConfigs)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, DescribeConfigsRequest message)
    {
        var response = new DescribeConfigsResponse();

        // As in Kafka, one unknown resource type fails the whole request.
        var isMalformed = message.Resources.Exists(r => !ConfigResourceDescriber.IsResourceType(r.ResourceType));
        var query = new ConfigResourceDescriber(context.Image, context.Config());
        foreach (var requested in message.Resources)
        {
            var result = new DescribeConfigsResponse.DescribeConfigsResult
            {
                ResourceType = requested.ResourceType,
                ResourceName = requested.ResourceName,
            };
            var resource = new ConfigResource((ConfigKind)requested.ResourceType, requested.ResourceName);
            var names = requested.ConfigurationKeys is { Count: > 0 } keys ? keys : null;
            var error = ConfigResourceDescriber.Malformed;
            var entries = isMalformed ? [] : query.Describe(resource, names, out error);
            result.ErrorCode = error.Error;
            result.ErrorMessage = error.IsNone ? "" : error.Message;
            foreach (var entry in entries)
            {
                result.Configs.Add(Describe(entry, message));
            }

            response.Results.Add(result);
        }

        request.Complete(response);
    }

    private static DescribeConfigsResponse.DescribeConfigsResourceResult Describe(ConfigEntry entry, DescribeConfigsRequest message) =>
        new()
        {
            Name = entry.Name,
            Value = entry.Value,
            ReadOnly = entry.IsReadOnly,
            ConfigSource = (sbyte)entry.Source,
            IsSensitive = entry.IsSensitive,
            ConfigType = (sbyte)entry.Type,
            Documentation = message.IncludeDocumentation ? entry.Description : null,
            Synonyms = message.IncludeSynonyms
                ?
                [
                    .. entry.Synonyms.Select(s => new DescribeConfigsResponse.DescribeConfigsSynonym
                    {
                        Name = s.Name,
                        Value = s.Value,
                        Source = (sbyte)s.Source,
                    }),
                ]
                : [],
        };
}
