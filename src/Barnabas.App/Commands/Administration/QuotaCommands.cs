using System.CommandLine;
using System.Globalization;
using Barnabas.App.Output;
using Barnabas.Base.Text;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Cluster.Quotas;

namespace Barnabas.App.Commands.Administration;

/// <summary><c>barnabas quota</c>: shows and changes client quotas. Stateless.</summary>
internal static class QuotaCommands
{
    private const string DefaultEntityLabel = "(all others)";

    /// <summary>The names of Kafka's quotas.</summary>
    private static readonly string[] Keys = [.. QuotaKeys.All];

    public static Command CreateCommand() =>
        new("quota", "Manage quotas for users, client IDs and IP addresses") { List(), Set(), Remove() };

    /// <summary>Returns the output of <c>quota list</c>, for the entities that have the requested parts.</summary>
    public static async Task<Table> ListAsync(Admin admin, QuotaEntity requested, CancellationToken cancellationToken)
    {
        var table = new Table("user", "client", "ip", "quota", "value");
        var all = await admin.Quotas.ListAsync(cancellationToken).ConfigureAwait(false);
        foreach (
            var quota in all.Where(quota =>
                    (requested.User ?? quota.Entity.User) == quota.Entity.User
                    && (requested.ClientId ?? quota.Entity.ClientId) == quota.Entity.ClientId
                    && (requested.Ip ?? quota.Entity.Ip) == quota.Entity.Ip
                )
                .OrderBy(quota => quota.Entity.User, StringComparer.Ordinal)
                .ThenBy(quota => quota.Entity.ClientId, StringComparer.Ordinal)
                .ThenBy(quota => quota.Entity.Ip, StringComparer.Ordinal)
        )
        {
            foreach (var (key, value) in quota.Values.OrderBy(pair => pair.Key, StringComparer.Ordinal))
            {
                table.Add(FormatName(quota.Entity.User), FormatName(quota.Entity.ClientId), FormatName(quota.Entity.Ip), key, value);
            }
        }

        return table;
    }

    private static Command List()
    {
        var entityOptions = new EntityOptions();
        var format = AdminCommand.CreateFormatOption();
        return AdminCommand.Create(
            "list",
            "List the quotas, optionally filtered by entity",
            [.. entityOptions.Options, format],
            async (admin, parsed, cancellationToken) =>
            {
                var table = await ListAsync(admin, entityOptions.Read(parsed), cancellationToken).ConfigureAwait(false);
                AdminCommand.Print(table, parsed.GetValue(format));
            }
        );
    }

    private static Command Set()
    {
        var entityOptions = new EntityOptions();
        var changes = new Argument<string[]>("key=value")
        {
            Description = $"The quotas and their values. The keys are {string.Join(", ", Keys)}",
            Arity = ArgumentArity.OneOrMore,
        };
        changes.CompletionSources.Add([.. Keys.Select(key => $"{key}=")]);
        return AdminCommand.Create(
            "set",
            "Set quotas for a user, a client ID or an IP address",
            [changes, .. entityOptions.Options],
            (admin, parsed, cancellationToken) =>
                ChangeAsync(
                    admin,
                    entityOptions.ReadRequired(parsed),
                    parsed
                        .GetValue(changes)!
                        .Select(AdminCommand.ParseSetting)
                        .GroupBy(change => ValidateKey(change.Key))
                        .ToDictionary(
                            duplicates => duplicates.Key,
                            duplicates => (double?)ParseNumber(duplicates.Key, duplicates.Last().Value)
                        ),
                    cancellationToken
                )
        );
    }

    private static Command Remove()
    {
        var entityOptions = new EntityOptions();
        var keys = new Argument<string[]>("key")
        {
            Description = "The quotas to remove. Default: all quotas of the entity",
            Arity = ArgumentArity.ZeroOrMore,
        };
        keys.CompletionSources.Add(Keys);
        return AdminCommand.Create(
            "remove",
            "Remove quotas from a user, a client ID or an IP address",
            [keys, .. entityOptions.Options],
            async (admin, parsed, cancellationToken) =>
            {
                var entity = entityOptions.ReadRequired(parsed);
                var set = (await FindAsync(admin, entity, cancellationToken).ConfigureAwait(false)).Keys.ToList();
                var requested = parsed.GetValue(keys) is { Length: > 0 } named ? named.Select(ValidateKey).Distinct().ToList() : set;
                if (requested.Except(set).ToList() is [var missing, ..])
                {
                    throw new ArgumentException($"{entity} has no {missing}");
                }

                if (requested.Count == 0)
                {
                    throw new ArgumentException($"{entity} has no quotas");
                }

                await ChangeAsync(admin, entity, requested.ToDictionary(key => key, _ => (double?)null), cancellationToken)
                    .ConfigureAwait(false);
            }
        );
    }

    private static async Task ChangeAsync(
        Admin admin,
        QuotaEntity entity,
        Dictionary<string, double?> changes,
        CancellationToken cancellationToken
    )
    {
        var before = await FindAsync(admin, entity, cancellationToken).ConfigureAwait(false);
        await admin.Quotas.SetAsync(entity, changes, cancellationToken).ConfigureAwait(false);
        var table = new Table("quota", "from", "to");
        foreach (var (key, value) in changes)
        {
            table.Add(key, before.TryGetValue(key, out var old) ? old : null, value);
        }

        AdminCommand.Print(table, null);
    }

    private static async Task<IReadOnlyDictionary<string, double>> FindAsync(
        Admin admin,
        QuotaEntity entity,
        CancellationToken cancellationToken
    ) =>
        (await admin.Quotas.ListAsync(cancellationToken).ConfigureAwait(false)).FirstOrDefault(quota => quota.Entity == entity)?.Values
        ?? new Dictionary<string, double>();

    private static string? FormatName(string? name) => name is { Length: 0 } ? DefaultEntityLabel : name;

    private static string ValidateKey(string key) =>
        Keys.Contains(key)
            ? key
            : throw new ArgumentException(
                $"unknown quota {key}; "
                    + (
                        NearestName.Find(key, Keys) is { } nearest
                            ? $"did you mean {nearest}?"
                            : $"the quotas are {string.Join(", ", Keys)}"
                    )
            );

    private static double ParseNumber(string key, string value) =>
        double.TryParse(value, NumberStyles.Float, CultureInfo.InvariantCulture, out var number)
            ? number
            : throw new ArgumentException($"{key}={value}: expected a number");

    /// <summary>The options that select a quota entity. Immutable.</summary>
    private sealed class EntityOptions
    {
        private readonly Option<string?> _user = CreateNameOption("--user", "The user name");
        private readonly Option<string?> _client = CreateNameOption("--client", "The client ID (client.id)");
        private readonly Option<string?> _ip = CreateNameOption("--ip", "The IP address");
        private readonly Option<bool> _users = CreateDefaultOption("--user-defaults", "The default for users without a specific quota");
        private readonly Option<bool> _clients = CreateDefaultOption(
            "--client-defaults",
            "The default for client IDs without a specific quota"
        );
        private readonly Option<bool> _ips = CreateDefaultOption("--ip-defaults", "The default for IP addresses without a specific quota");

        public IEnumerable<Symbol> Options => [_user, _client, _ip, _users, _clients, _ips];

        public QuotaEntity Read(ParseResult parsed) =>
            new(ReadComponent(parsed, _user, _users), ReadComponent(parsed, _client, _clients), ReadComponent(parsed, _ip, _ips));

        public QuotaEntity ReadRequired(ParseResult parsed) =>
            Read(parsed) is var entity && entity != default
                ? entity
                : throw new ArgumentException(
                    "select an entity with --user NAME, --client ID, both, or --ip ADDRESS; "
                        + "or a default with --user-defaults, --client-defaults or --ip-defaults"
                );

        private static string? ReadComponent(ParseResult parsed, Option<string?> named, Option<bool> all) =>
            (parsed.GetValue(named), parsed.GetValue(all)) switch
            {
                ({ Length: 0 }, _) => throw new ArgumentException($"{named.Name} needs a name; use {all.Name} for the default"),
                ({ }, true) => throw new ArgumentException($"{named.Name} cannot be combined with {all.Name}; use one of them"),
                (var name, var isAll) => isAll ? "" : name,
            };

        private static Option<string?> CreateNameOption(string name, string description) =>
            new(name) { Description = description, HelpName = "NAME" };

        private static Option<bool> CreateDefaultOption(string name, string description) => new(name) { Description = description };
    }
}
