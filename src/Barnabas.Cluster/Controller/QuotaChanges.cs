using System.Net;
using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Quotas;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Controller;

using Entity = List<AlterClientQuotasRequest.EntityData>;
using Op = AlterClientQuotasRequest.OpData;

/// <summary>Decides AlterClientQuotas. Each entity succeeds or fails independently, with all of its quotas. Stateless.</summary>
public static class QuotaChanges
{
    private const string User = "user",
        ClientId = "client-id",
        Ip = "ip";

    /// <summary>The tolerance within which a value counts as an integer, as in Kafka.</summary>
    private const double IntegerTolerance = 1e-6;

    public static AlterClientQuotasResponse Decide(
        ControllerStateMachine stateMachine,
        AlterClientQuotasRequest request,
        Decision<MetadataRecord> decision
    )
    {
        var before = decision.Count;
        var results = new Dictionary<string, AlterClientQuotasResponse.EntryData>(StringComparer.Ordinal);
        foreach (var entry in request.Entries)
        {
            // If an entity type is repeated, the last entry wins.
            var entity = entry
                .Entity.GroupBy(part => part.EntityType)
                .Select(same => same.Last())
                .OrderBy(part => part.EntityType, StringComparer.Ordinal)
                .ToList();
            var entries = entity.Select(part => $"{part.EntityType}={part.EntityName ?? "null"}");
            var name = $"ClientQuotaEntity(entries={{{string.Join(", ", entries)}}})";
            var isDuplicate = results.ContainsKey(name) || entry.Ops.DistinctBy(op => op.Key).Count() < entry.Ops.Count;
            var problem = isDuplicate ? $"Ignoring duplicate entity {name}" : Validate(entity) ?? Validate(entity, entry.Ops);
            if (problem is null)
            {
                entry.Ops.ForEach(op => Add(stateMachine.Image.Security, entity, op, decision));
            }

            // A duplicate entity gets a single result.
            results[name] = new()
            {
                ErrorCode = problem is null ? ErrorCode.None : ErrorCode.InvalidRequest,
                ErrorMessage = problem,
                Entity = entity.ConvertAll(part => new AlterClientQuotasResponse.EntityData
                {
                    EntityType = part.EntityType,
                    EntityName = part.EntityName,
                }),
            };
        }

        if (request.ValidateOnly)
        {
            decision.Truncate(before);
        }

        return new AlterClientQuotasResponse { Entries = [.. results.Values] };
    }

    /// <summary>Creates the response for a request that fails as a whole.</summary>
    public static AlterClientQuotasResponse CreateErrorResponse(AlterClientQuotasRequest request, ErrorCode error, string? message) =>
        new()
        {
            Entries = request.Entries.ConvertAll(entry => new AlterClientQuotasResponse.EntryData
            {
                ErrorCode = error,
                ErrorMessage = message,
                Entity = entry.Entity.ConvertAll(part => new AlterClientQuotasResponse.EntityData
                {
                    EntityType = part.EntityType,
                    EntityName = part.EntityName,
                }),
            }),
        };

    private static void Add(SecurityImage security, Entity entity, Op op, Decision<MetadataRecord> decision)
    {
        var record = new ClientQuotaRecord
        {
            Entity = entity.ConvertAll(part => new ClientQuotaRecord.EntityData
            {
                EntityType = part.EntityType,
                EntityName = part.EntityName,
            }),
            Key = op.Key,
            Value = op.Remove ? 0 : op.Value,
            Remove = op.Remove,
        };
        if (security.FindQuota(record) is var current && (op.Remove ? current is not null : current?.Value != op.Value))
        {
            decision.Add(new MetadataRecord(ClientQuotaRecord.RecordType, 0, record));
        }
    }

    private static string? Validate(Entity entity)
    {
        foreach (var part in entity)
        {
            if (part.EntityType is not (User or ClientId or Ip))
            {
                return $"Unhandled client quota entity type: {part.EntityType}";
            }

            if (part.EntityName is { Length: 0 })
            {
                return $"Empty {part.EntityType} not supported";
            }
        }

        var address = entity.Find(part => part.EntityType == Ip);
        if (entity.Count == 0)
        {
            return "Invalid empty client quota entity";
        }

        if (address is null)
        {
            return null;
        }

        if (entity.Count > 1)
        {
            return "The entity mixes 'ip' with another type. Set the IP quota separately.";
        }

        return address.EntityName is null || IPAddress.TryParse(address.EntityName, out _)
            ? null
            : $"'{address.EntityName}' is not an IP address. Use a numeric IPv4 or IPv6 address.";
    }

    private static string? Validate(Entity entity, List<Op> ops)
    {
        foreach (var op in ops.Where(op => !op.Remove))
        {
            if (QuotaKeys.Find(op.Key) is not { } kind || (kind == QuotaKind.Connections) != (entity[0].EntityType == Ip))
            {
                return $"Invalid configuration key {op.Key}";
            }

            if (!(op.Value > 0))
            {
                return $"{op.Key} is not positive. Raise it, or remove the quota.";
            }

            var (max, type) = kind switch
            {
                QuotaKind.Connections => (int.MaxValue, "an INT"),
                QuotaKind.Produced or QuotaKind.Fetched => (long.MaxValue, "a LONG"),
                _ => (double.PositiveInfinity, ""),
            };
            if (op.Value > max)
            {
                return $"{op.Key} does not fit in {type}. Use a smaller number.";
            }

            if (type.Length > 0 && Math.Abs(op.Value - Math.Round(op.Value)) > IntegerTolerance)
            {
                return $"{op.Key} has a fraction. Use a whole number.";
            }
        }

        return null;
    }
}
