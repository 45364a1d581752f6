using System.Text.Json;
using Barnabas.Broker.Handlers.Admin.Configs;
using Barnabas.Broker.Handlers.Admin.Security;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;
using Barnabas.Messages.Json;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Handlers.Admin;

/// <summary>
/// Compares descriptions of quotas and SCRAM credentials with those of Kafka 4.4.0. Each line of the file is a request with its response;
/// the unfiltered responses provide the initial state. Arrays are sorted first, because Kafka's order is unspecified.
/// </summary>
public sealed class DescribeUsersTests
{
    private static readonly List<JsonElement> Lines =
    [
        .. File.ReadLines(Checkout.At("tests/Barnabas.Tests/Broker/Handlers/Admin/kafka-4.4.0.users.jsonl"))
            .Select(line => JsonDocument.Parse(line).RootElement),
    ];

    [Fact]
    public void Quota_and_credential_descriptions_match_Kafka_4_4()
    {
        var kept = Held();
        foreach (var line in Lines)
        {
            var (version, request) = (line.GetProperty("version").GetInt16(), line.GetProperty("request"));
            IMessage answer = IsOfQuotas(line)
                ? DescribeClientQuotasHandler.Answer(kept, MessageJson.Decode<DescribeClientQuotasRequest>(request, version))
                : DescribeUserScramCredentialsHandler.Answer(kept, MessageJson.Decode<DescribeUserScramCredentialsRequest>(request, version));
            var seen = JsonDocument.Parse(MessageJson.Text(answer, version)).RootElement;
            Assert.Equal($"{request} {Sorted(line.GetProperty("response"))}", $"{request} {Sorted(seen)}");
        }
    }

    private static KeptImage Held()
    {
        var kept = KeptImage.Empty;
        var quotas = MessageJson.Decode<DescribeClientQuotasResponse>(Lines.First(IsOfQuotas).GetProperty("response"), 1);
        foreach (var entry in quotas.Entries!)
        {
            var entity = entry.Entity.ConvertAll(part => new ClientQuotaRecord.EntityData
            {
                EntityType = part.EntityType, EntityName = part.EntityName,
            });
            kept = entry.Values.Aggregate(kept, (all, value) =>
                all.With(new ClientQuotaRecord { Entity = entity, Key = value.Key, Value = value.Value }));
        }

        var users = MessageJson.Decode<DescribeUserScramCredentialsResponse>(
            Lines.First(line => !IsOfQuotas(line)).GetProperty("response"), 0);
        return users.Results.Aggregate(kept, (all, user) => user.CredentialInfos.Aggregate(all, (some, info) => some.With(
            new UserScramCredentialRecord { Name = user.User, Mechanism = info.Mechanism, Iterations = info.Iterations })));
    }

    private static bool IsOfQuotas(JsonElement line) => line.GetProperty("api").GetString() == nameof(ApiKey.DescribeClientQuotas);

    /// <summary>Returns the JSON text with every array sorted.</summary>
    internal static string Sorted(JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.Array => $"[{string.Join(',', json.EnumerateArray().Select(Sorted).Order(StringComparer.Ordinal))}]",
        JsonValueKind.Object => $"{{{string.Join(',', json.EnumerateObject().Select(each => $"{each.Name}:{Sorted(each.Value)}"))}}}",
        JsonValueKind.Number => json.GetDouble().ToString(System.Globalization.CultureInfo.InvariantCulture),
        _ => json.GetRawText(),
    };
}
