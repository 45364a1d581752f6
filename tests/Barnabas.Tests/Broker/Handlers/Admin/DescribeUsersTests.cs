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
        var image = CreateImage();
        foreach (var line in Lines)
        {
            var (version, request) = (line.GetProperty("version").GetInt16(), line.GetProperty("request"));
            IMessage response = IsQuotaRequest(line)
                ? DescribeClientQuotasHandler.CreateResponse(image, MessageJson.Decode<DescribeClientQuotasRequest>(request, version))
                : DescribeUserScramCredentialsHandler.CreateResponse(
                    image,
                    MessageJson.Decode<DescribeUserScramCredentialsRequest>(request, version)
                );
            var actual = JsonDocument.Parse(MessageJson.ToJson(response, version)).RootElement;
            Assert.Equal($"{request} {Sorted(line.GetProperty("response"))}", $"{request} {Sorted(actual)}");
        }
    }

    private static SecurityImage CreateImage()
    {
        var image = SecurityImage.Empty;
        var quotas = MessageJson.Decode<DescribeClientQuotasResponse>(Lines.First(IsQuotaRequest).GetProperty("response"), 1);
        foreach (var entry in quotas.Entries!)
        {
            var entity = entry.Entity.ConvertAll(part => new ClientQuotaRecord.EntityData
            {
                EntityType = part.EntityType,
                EntityName = part.EntityName,
            });
            image = entry.Values.Aggregate(image, (all, value) => all.With(
                    new ClientQuotaRecord
                    {
                        Entity = entity,
                        Key = value.Key,
                        Value = value.Value,
                    }
                ));
        }

        var users = MessageJson.Decode<DescribeUserScramCredentialsResponse>(
            Lines.First(line => !IsQuotaRequest(line)).GetProperty("response"),
            0
        );
        return users.Results.Aggregate(image, (all, user) => user.CredentialInfos.Aggregate(all, (partial, info) => partial.With(
                    new UserScramCredentialRecord
                    {
                        Name = user.User,
                        Mechanism = info.Mechanism,
                        Iterations = info.Iterations,
                    }
                )));
    }

    private static bool IsQuotaRequest(JsonElement line) => line.GetProperty("api").GetString() == nameof(ApiKey.DescribeClientQuotas);

    /// <summary>Returns the JSON text with every array sorted and the wording of error messages hidden.</summary>
    internal static string Sorted(JsonElement json) =>
        json.ValueKind switch
        {
            JsonValueKind.Array => $"[{string.Join(',', json.EnumerateArray().Select(Sorted).Order(StringComparer.Ordinal))}]",
            JsonValueKind.Object => ErrorMessages.MaskJson(
                $"{{{string.Join(',', json.EnumerateObject().Select(property => $"\"{property.Name}\":{Sorted(property.Value)}"))}}}"
            ),
            JsonValueKind.Number => json.GetDouble().ToString(System.Globalization.CultureInfo.InvariantCulture),
            _ => json.GetRawText(),
        };
}
