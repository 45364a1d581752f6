using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Tests.Broker.Quotas;

/// <summary>Builds metadata with the quotas of a test. Stateless.</summary>
internal static class QuotaRecords
{
    /// <summary>Returns a delta that replaces other quotas with these. A null name means the default entity.</summary>
    public static MetadataDelta Change(params (string Key, double Value, (string Type, string? Name)[] Entity)[] quotas) =>
        new(Image(("request_percentage", 1, [("user", "gone")])), Image(quotas));

    private static MetadataImage Image(params (string Key, double Value, (string Type, string? Name)[] Entity)[] quotas)
    {
        var builder = new ImageBuilder();
        foreach (var (key, value, entity) in quotas)
        {
            builder.Apply(
                new MetadataRecord(
                    ClientQuotaRecord.RecordType,
                    0,
                    new ClientQuotaRecord
                    {
                        Entity =
                        [
                            .. entity.Select(part => new ClientQuotaRecord.EntityData { EntityType = part.Type, EntityName = part.Name }),
                        ],
                        Key = key,
                        Value = value,
                    }
                )
            );
        }

        return builder.Build(quotas.Length, 1, 1);
    }
}
