using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Client.Administering;

/// <summary>What clients are held to. Immutable; any thread.</summary>
public sealed class QuotaAdmin
{
    private const string User = "user", ClientId = "client-id", Ip = "ip";
    private readonly AdminCalls _calls;

    internal QuotaAdmin(AdminCalls calls) => _calls = calls;

    /// <summary>All quotas that are set.</summary>
    public async Task<IReadOnlyList<ClientQuota>> ListAsync(CancellationToken cancel = default)
    {
        var answer = await _calls.AskAsync<DescribeClientQuotasResponse>(
            Target.Any, new DescribeClientQuotasRequest(), "quotas", response => (response.ErrorCode, response.ErrorMessage), _calls.Begin(cancel))
            .ConfigureAwait(false);
        return [.. (answer.Entries ?? []).Select(entry => new ClientQuota(
            new QuotaEntity(NameOf(entry, User), NameOf(entry, ClientId), NameOf(entry, Ip)),
            entry.Values.ToDictionary(value => value.Key, value => value.Value)))];
    }

    /// <summary>Sets some quotas of an entity, and leaves the others. Null removes one, and is nothing where there is none.</summary>
    /// <param name="entity">Whom they are for.</param>
    /// <param name="values">By key, such as <c>producer_byte_rate</c>: bytes in a second.</param>
    /// <param name="cancel">Ends the wait.</param>
    /// <exception cref="BarnabasException">Nothing was changed: a key or a value is wrong.</exception>
    public async Task SetAsync(QuotaEntity entity, IReadOnlyDictionary<string, double?> values, CancellationToken cancel = default)
    {
        var request = new AlterClientQuotasRequest
        {
            Entries =
            [
                new()
                {
                    Entity = [.. new[] { (User, entity.User), (ClientId, entity.ClientId), (Ip, entity.Ip) }
                        .Where(part => part.Item2 is not null)
                        .Select(part => new AlterClientQuotasRequest.EntityData { EntityType = part.Item1, EntityName = part.Item2!.Length == 0 ? null : part.Item2 })],
                    Ops = [.. values.Select(pair => new AlterClientQuotasRequest.OpData { Key = pair.Key, Value = pair.Value ?? 0, Remove = pair.Value is null })],
                },
            ],
        };
        await _calls.AskAsync<AlterClientQuotasResponse>(
            Target.One, request, $"{entity}",
            response => (AdminCalls.One(response.Entries).ErrorCode, AdminCalls.One(response.Entries).ErrorMessage), _calls.Begin(cancel))
            .ConfigureAwait(false);
    }

    private static string? NameOf(DescribeClientQuotasResponse.EntryData entry, string type) =>
        entry.Entity.Find(part => part.EntityType == type) is { } part ? part.EntityName ?? "" : null;
}
