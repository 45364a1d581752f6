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
    private const sbyte Exact = 0, Default = 1, Any = 2;
    private const string User = "user", ClientId = "client-id", Ip = "ip";

    /// <inheritdoc/>
    protected override void Handle(Request request, DescribeClientQuotasRequest message) =>
        request.Complete(CreateResponse(context.Image.Security, message));

    /// <summary>Creates the response from the stored quotas.</summary>
    internal static DescribeClientQuotasResponse CreateResponse(SecurityImage image, DescribeClientQuotasRequest request)
    {
        if (Validate(request.Components) is var (error, message) && error != ErrorCode.None)
        {
            return new DescribeClientQuotasResponse { ErrorCode = error, ErrorMessage = message, Entries = null };
        }

        var entries = new List<DescribeClientQuotasResponse.EntryData>();
        foreach (var quotas in image.Quotas.Where(quota => Matches(request, quota.Entity)).GroupBy(quota => GetEntityKey(quota.Entity)))
        {
            entries.Add(new DescribeClientQuotasResponse.EntryData
            {
                Entity = quotas.First().Entity.ConvertAll(part => new DescribeClientQuotasResponse.EntityData
                {
                    EntityType = part.EntityType, EntityName = part.EntityName,
                }),
                Values = [.. quotas.Select(quota => new DescribeClientQuotasResponse.ValueData { Key = quota.Key, Value = quota.Value })],
            });
        }

        return new DescribeClientQuotasResponse { Entries = entries };
    }

    private static bool Matches(DescribeClientQuotasRequest request, List<EntityPart> entity) =>
        (!request.Strict || entity.Count == request.Components.Count)
        && request.Components.TrueForAll(component => entity.Exists(part => Matches(component, part)));

    private static bool Matches(Component component, EntityPart part) =>
        part.EntityType == component.EntityType && component.MatchType switch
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

            var problem = type.Length == 0 ? "Invalid empty entity type."
                : !types.Add(type) ? $"Entity type {type} cannot appear more than once in the filter."
                : component.MatchType switch
                {
                    Exact when component.Match is null => "Request specified MATCH_TYPE_EXACT, but set match string to null.",
                    Default when component.Match is not null => "Request specified MATCH_TYPE_DEFAULT, but also specified a match string.",
                    Any when component.Match is not null => "Request specified MATCH_TYPE_SPECIFIED, but also specified a match string.",
                    Exact or Default or Any => null,
                    _ => $"Unknown match type {component.MatchType}",
                };
            if (problem is not null)
            {
                return (ErrorCode.InvalidRequest, problem);
            }
        }

        return types.Contains(Ip) && types.Count > 1
            ? (ErrorCode.InvalidRequest, "Invalid entity filter component combination. IP filter component should not be used with user or "
                + "clientId filter component.")
            : (ErrorCode.None, null);
    }
}
