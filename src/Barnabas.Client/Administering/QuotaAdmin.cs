using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Client.Administering;

/// <summary>Manages client quotas. Immutable.</summary>
public sealed class QuotaAdmin
{
    private const string User = "user",
        ClientId = "client-id",
        Ip = "ip";
    private readonly AdminCalls _calls;

    internal QuotaAdmin(AdminCalls calls) => _calls = calls;

    /// <summary>Lists all configured quotas.</summary>
    public async Task<IReadOnlyList<ClientQuota>> ListAsync(CancellationToken cancel = default)
    {
        var reply = await _calls
            .SendAsync<DescribeClientQuotasResponse>(
                RequestTarget.Any,
                new DescribeClientQuotasRequest(),
                "quotas",
                response => (response.ErrorCode, response.ErrorMessage),
                _calls.Begin(cancel)
            )
            .ConfigureAwait(false);
        return
        [
            .. (reply.Entries ?? []).Select(entry => new ClientQuota(
                new QuotaEntity(GetEntityName(entry, User), GetEntityName(entry, ClientId), GetEntityName(entry, Ip)),
                entry.Values.ToDictionary(value => value.Key, value => value.Value)
            )),
        ];
    }

    /// <summary>Changes the given quotas of an entity, and leaves its other quotas unchanged.</summary>
    /// <param name="entity">The user, client ID or IP address.</param>
    /// <param name="values">The quotas by key, such as <c>producer_byte_rate</c> in bytes per second. A null value removes the quota, if it
    /// exists.</param>
    /// <param name="cancel">Cancels the wait.</param>
    /// <exception cref="BarnabasException">A key or a value is invalid. Nothing was changed.</exception>
    public Task SetAsync(QuotaEntity entity, IReadOnlyDictionary<string, double?> values, CancellationToken cancel = default) =>
        SetAsync(entity, values, validateOnly: false, cancel);

    /// <summary>Changes the given quotas, or only lets the controller validate the change.</summary>
    internal async Task SetAsync(
        QuotaEntity entity,
        IReadOnlyDictionary<string, double?> values,
        bool validateOnly,
        CancellationToken cancel
    )
    {
        var request = new AlterClientQuotasRequest
        {
            ValidateOnly = validateOnly,
            Entries =
            [
                new()
                {
                    Entity =
                    [
                        .. new[] { (User, entity.User), (ClientId, entity.ClientId), (Ip, entity.Ip) }
                            .Where(part => part.Item2 is not null)
                            .Select(part => new AlterClientQuotasRequest.EntityData
                            {
                                EntityType = part.Item1,
                                EntityName = part.Item2!.Length == 0 ? null : part.Item2,
                            }),
                    ],
                    Ops =
                    [
                        .. values.Select(pair => new AlterClientQuotasRequest.OpData
                        {
                            Key = pair.Key,
                            Value = pair.Value ?? 0,
                            Remove = pair.Value is null,
                        }),
                    ],
                },
            ],
        };
        await _calls
            .SendAsync<AlterClientQuotasResponse>(
                RequestTarget.AnyWithoutHedging,
                request,
                $"{entity}",
                response => (AdminCalls.GetSingle(response.Entries).ErrorCode, AdminCalls.GetSingle(response.Entries).ErrorMessage),
                _calls.Begin(cancel)
            )
            .ConfigureAwait(false);
    }

    private static string? GetEntityName(DescribeClientQuotasResponse.EntryData entry, string type) =>
        entry.Entity.Find(part => part.EntityType == type) is { } part ? part.EntityName ?? "" : null;
}
