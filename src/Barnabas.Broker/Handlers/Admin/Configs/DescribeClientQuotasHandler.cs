using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Admin.Configs;

using Component = DescribeClientQuotasRequest.ComponentData;
using EntityPart = ClientQuotaRecord.EntityData;

/// <summary>Lists the client quotas in the metadata.</summary>
public sealed class DescribeClientQuotasHandler(AdminContext context)
    : MessageHandler<DescribeClientQuotasRequest>(ApiKey.DescribeClientQuotas)
{
    private const sbyte Exact = 0,
        Default = 1,
        Any = 2;
    private const string User = "user",
        ClientId = "client-id",
        Ip = "ip";

    /// <inheritdoc/>
    protected override void Handle(Request request, DescribeClientQuotasRequest message) =>
        request.Complete(CreateResponse(context.Image.Security, message));

    /// <summary>Creates the response from the stored quotas.</summary>
    internal static DescribeClientQuotasResponse CreateResponse(SecurityImage image, DescribeClientQuotasRequest request)
    {
        if (Validate(request.Components) is var (error, message) && error != ErrorCode.None)
        {
            return new DescribeClientQuotasResponse
            {
                ErrorCode = error,
                ErrorMessage = message,
                Entries = null,
            };
        }

        var entries = new List<DescribeClientQuotasResponse.EntryData>();
        foreach (var quotas in image.Quotas.Where(quota => Matches(request, quota.Entity)).GroupBy(quota => GetEntityKey(quota.Entity)))
        {
            entries.Add(
                new DescribeClientQuotasResponse.EntryData
                {
                    Entity = quotas
                        .First()
                        .Entity.ConvertAll(part => new DescribeClientQuotasResponse.EntityData
                        {
                            EntityType = part.EntityType,
                            EntityName = part.EntityName,
                        }),
                    Values =
                    [
                        .. quotas.Select(quota => new DescribeClientQuotasResponse.ValueData { Key = quota.Key, Value = quota.Value }),
                    ],
                }
            );
        }

        return new DescribeClientQuotasResponse { Entries = entries };
    }

    private static bool Matches(DescribeClientQuotasRequest request, List<EntityPart> entity) =>
        (!request.Strict || entity.Count == request.Components.Count)
        && request.Components.TrueForAll(component => entity.Exists(part => Matches(component, part)));

    private static bool Matches(Component component, EntityPart part) =>
        part.EntityType == component.EntityType
        && component.MatchType switch
        {
            Exact => part.EntityName == component.Match,
            Default => part.EntityName is null,
            _ => true,
        };

    private static string GetEntityKey(List<EntityPart> entity) =>
        string.Join('\0', entity.Select(part => $"{part.EntityType}{(part.EntityName is null ? '-' : '=')}{part.EntityName}"));

    private static (ErrorCode Error, string? Message) Validate(List<Component> components)
    {
        var types = new HashSet<string>(StringComparer.Ordinal);
        foreach (var component in components)
        {
            var type = component.EntityType;
            if (type is not ("" or User or ClientId or Ip))
            {
                return (ErrorCode.UnsupportedVersion, $"Unsupported entity type {type}");
            }

            var problem =
                type.Length == 0 ? "Invalid empty entity type."
                : !types.Add(type) ? $"The filter repeats '{type}'. Use one component for each entity type."
                : component.MatchType switch
                {
                    Exact when component.Match is null => $"The exact match for '{type}' has no name. Add the entity's name.",
                    Default when component.Match is not null => $"The match for the default '{type}' has a name. Remove the name.",
                    Any when component.Match is not null => $"The match for any '{type}' has a name. Remove the name.",
                    Exact or Default or Any => null,
                    _ => $"Unknown match type {component.MatchType}",
                };
            if (problem is not null)
            {
                return (ErrorCode.InvalidRequest, problem);
            }
        }

        return types.Contains(Ip) && types.Count > 1
            ? (ErrorCode.InvalidRequest, "The filter mixes 'ip' with another entity type. Describe IP quotas in a separate request.")
            : (ErrorCode.None, null);
    }
}
