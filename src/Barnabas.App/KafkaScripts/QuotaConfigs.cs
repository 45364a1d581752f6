using System.Globalization;
using Barnabas.App.Commands.Security;
using Barnabas.Client.Administering;

namespace Barnabas.App.KafkaScripts;

/// <summary><c>kafka-configs</c> for users, client IDs and IP addresses: quotas and SCRAM credentials. Stateless.</summary>
internal static class QuotaConfigs
{
    /// <summary>The quota entity types: the value of <c>--entity-type</c>, the shorthand option, and the label in the output.</summary>
    private static readonly (string Type, string Option, string Label)[] Kinds =
    [
        ("users", "user", "user-principal"),
        ("clients", "client", "client-id"),
        ("ips", "ip", "ip"),
    ];

    /// <summary>Whether the command line selects a quota entity.</summary>
    public static bool IsSelected(ToolOptions arguments) =>
        arguments.GetValues("entity-type").Any(type => Array.Exists(Kinds, kind => kind.Type == type))
        || Array.Exists(Kinds, kind => arguments.Has(kind.Option) || arguments.Has($"{kind.Option}-defaults"));

    /// <summary>Describes quotas, or alters the quotas of one entity if there are changes.</summary>
    public static async Task<int> RunAsync(
        ToolOptions arguments,
        IReadOnlyDictionary<string, string?>? changes,
        TextWriter output,
        CancellationToken cancellationToken
    )
    {
        var parts = ReadEntityParts(arguments);
        if (changes is not null && parts.Find(part => part.Name is null) is { Type: { } unnamed })
        {
            throw new ArgumentException($"--alter needs --entity-name for {unnamed}, or --entity-default for the default");
        }

        var passwords = changes?.Keys.Count(ScramConfigs.IsScramKey) ?? 0;
        if (passwords > 0 && (passwords < changes!.Count || parts is not [{ Type: "users", Name.Length: > 0 }]))
        {
            throw new ArgumentException(
                passwords < changes!.Count
                    ? "quotas and SCRAM credentials cannot be altered together; run the command once for each"
                    : "SCRAM credentials need exactly one user: --entity-type users --entity-name NAME"
            );
        }

        if (passwords > 1)
        {
            throw new ArgumentException("only one SCRAM mechanism of a user can be altered at a time; run the command once for each");
        }

        var admin = arguments.CreateAdmin();
        await using var _ = admin.ConfigureAwait(false);
        if (passwords > 0)
        {
            if (changes!.First() is { Value: null, Key: var mechanism } && !arguments.Has("force"))
            {
                await UserCommands
                    .RejectLockoutAsync(admin, arguments.Client, parts[0].Name!, mechanism, cancellationToken)
                    .ConfigureAwait(false);
            }

            await admin.Users.ChangeAsync(parts[0].Name!, ScramConfigs.Read(changes!), cancellationToken).ConfigureAwait(false);
            output.WriteLine($"Completed updating config for user {parts[0].Name}.");
            return 0;
        }

        if (changes is not null)
        {
            var entity = new QuotaEntity(GetName("users"), GetName("clients"), GetName("ips"));
            var set = (await admin.Quotas.ListAsync(cancellationToken).ConfigureAwait(false))
                .FirstOrDefault(quota => quota.Entity == entity)
                ?.Values;
            if (
                changes.Where(change => change.Value is null && set?.ContainsKey(change.Key) != true).Select(change => change.Key).ToList()
                is [_, ..] missing
            )
            {
                throw new ArgumentException($"{entity} has no {string.Join(", ", missing)} to delete");
            }

            await admin
                .Quotas.SetAsync(
                    entity,
                    changes.ToDictionary(
                        change => change.Key,
                        change => change.Value is null ? null : (double?)ParseNumber(change.Key, change.Value)
                    ),
                    cancellationToken
                )
                .ConfigureAwait(false);
            var (type, name) = parts[0];
            output.WriteLine(
                name!.Length == 0
                    ? $"Completed updating default config for {type} in the cluster."
                    : $"Completed updating config for {type[..^1]} {name}."
            );
            return 0;
        }

        foreach (var quota in await admin.Quotas.ListAsync(cancellationToken).ConfigureAwait(false))
        {
            var names = new[] { quota.Entity.User, quota.Entity.ClientId, quota.Entity.Ip };
            if (
                Enumerable
                    .Range(0, Kinds.Length)
                    .All(i =>
                        parts.Find(part => part.Type == Kinds[i].Type) is { Type: not null } requested
                            ? names[i] is { } named && (requested.Name ?? named) == named
                            : names[i] is null
                    )
            )
            {
                var entity = Kinds
                    .Zip(names)
                    .Where(pair => pair.Second is not null)
                    .Select(pair => pair.Second!.Length == 0 ? $"the default {pair.First.Label}" : $"{pair.First.Label} '{pair.Second}'");
                output.WriteLine(
                    $"Quota configs for {string.Join(", ", entity)} are "
                        + string.Join(
                            ", ",
                            quota
                                .Values.OrderBy(value => value.Key, StringComparer.Ordinal)
                                .Select(value => $"{value.Key}={JavaNumber.Format(value.Value)}")
                        )
                );
            }
        }

        if (parts is [{ Type: "users", Name: not "" }])
        {
            await ScramConfigs.DescribeAsync(admin, parts[0].Name, output, cancellationToken).ConfigureAwait(false);
        }

        return 0;

        string? GetName(string type) => parts.Find(part => part.Type == type).Name;
    }

    /// <summary>Returns the selected entity types and names. An empty name is the default entity, and null selects all entities.</summary>
    private static List<(string Type, string? Name)> ReadEntityParts(ToolOptions arguments)
    {
        var names = arguments.GetValuesInOrder("entity-name", "entity-default");
        var parts = arguments
            .GetValues("entity-type")
            .Select((type, i) => (Type: type, Name: i < names.Count ? names[i] ?? "" : null))
            .ToList();

        // The client ID is ordered before the user, because Kafka's tool names the client ID in its output when both are given.
        foreach (var (type, option, _) in Kinds.OrderBy(kind => kind.Option, StringComparer.Ordinal))
        {
            if (arguments.Has(option) || arguments.Has($"{option}-defaults"))
            {
                parts.Add((type, arguments.GetValue(option) ?? ""));
            }
        }

        if (parts.Find(part => !Array.Exists(Kinds, kind => kind.Type == part.Type)) is { Type: { } otherType })
        {
            throw new ArgumentException($"--entity-type {otherType} cannot be combined with users, clients or ips");
        }

        if (parts.Select(part => part.Type).Distinct().Count() < parts.Count)
        {
            throw new ArgumentException("each --entity-type can be given only once");
        }

        if (parts.Count > 1 && parts.Exists(part => part.Type == "ips"))
        {
            throw new ArgumentException("--entity-type ips cannot be combined with another entity type");
        }

        return parts;
    }

    private static double ParseNumber(string key, string value) =>
        double.TryParse(value, NumberStyles.Float, CultureInfo.InvariantCulture, out var number)
            ? number
            : throw new ArgumentException($"{key}={value}: expected a number");
}
