using System.CommandLine;
using System.Globalization;
using Barnabas.App.Commands.Completion;
using Barnabas.App.Output;
using Barnabas.Base.Text;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Cluster.Quotas;

namespace Barnabas.App.Commands.Administration;

/// <summary><c>barnabas quota</c>: shows and changes client quotas. Stateless.</summary>
internal static class QuotaCommands
{
    private const string Everybody = "(all others)";

    /// <summary>Kafka's quota keys. The last key applies only to IP addresses.</summary>
    private static readonly string[] Keys = [.. QuotaKeys.All];

    /// <summary>Creates the command and its subcommands.</summary>
    public static Command New() => new("quota", "Manage quotas for users, client IDs and IP addresses") { List(), Set(), Remove() };

    private static Command List()
    {
        var (whom, format) = (new Whom(), AdminCommand.Format());
        return AdminCommand.New("list", "List the quotas, optionally filtered by entity", [.. whom.Options, format], async (admin, parsed, cancel) =>
        {
            var asked = whom.Read(parsed);
            var table = new Table("user", "client", "ip", "quota", "value");
            var all = await admin.Quotas.ListAsync(cancel).ConfigureAwait(false);
            foreach (var quota in all.Where(quota => (asked.User ?? quota.Entity.User) == quota.Entity.User
                && (asked.ClientId ?? quota.Entity.ClientId) == quota.Entity.ClientId && (asked.Ip ?? quota.Entity.Ip) == quota.Entity.Ip)
                .OrderBy(quota => quota.Entity.User, StringComparer.Ordinal).ThenBy(quota => quota.Entity.ClientId, StringComparer.Ordinal)
                .ThenBy(quota => quota.Entity.Ip, StringComparer.Ordinal))
            {
                foreach (var (key, value) in quota.Values.OrderBy(pair => pair.Key, StringComparer.Ordinal))
                {
                    table.Add(Text(quota.Entity.User), Text(quota.Entity.ClientId), Text(quota.Entity.Ip), key, value);
                }
            }

            AdminCommand.Print(table, parsed.GetValue(format));
        });
    }

    private static Command Set()
    {
        var (whom, changes) = (new Whom(), new Argument<string[]>("key=value") { Description = $"The quotas and their values. The keys are {string.Join(", ", Keys)}", Arity = ArgumentArity.OneOrMore });
        changes.CompletionSources.Add([.. Keys.Select(key => $"{key}=")]);
        return AdminCommand.New("set", "Set quotas for a user, a client ID or an IP address", [changes, .. whom.Options], (admin, parsed, cancel) =>
            ChangeAsync(admin, whom.ReadOne(parsed), parsed.GetValue(changes)!.Select(AdminCommand.Setting)
                .GroupBy(change => Known(change.Key)).ToDictionary(same => same.Key, same => (double?)Number(same.Key, same.Last().Value)), cancel));
    }

    private static Command Remove()
    {
        var (whom, keys) = (new Whom(), new Argument<string[]>("key") { Description = "The quotas to remove. Default: all quotas of the entity", Arity = ArgumentArity.ZeroOrMore });
        keys.CompletionSources.Add(Keys);
        return AdminCommand.New("remove", "Remove quotas from a user, a client ID or an IP address", [keys, .. whom.Options], async (admin, parsed, cancel) =>
        {
            var entity = whom.ReadOne(parsed);
            var set = (await FindAsync(admin, entity, cancel).ConfigureAwait(false)).Keys.ToList();
            var asked = parsed.GetValue(keys) is { Length: > 0 } named ? named.Select(Known).Distinct().ToList() : set;
            if (asked.Except(set).ToList() is [var missing, ..])
            {
                throw new ArgumentException($"{entity} has no {missing}");
            }

            if (asked.Count == 0)
            {
                throw new ArgumentException($"{entity} has no quotas");
            }

            await ChangeAsync(admin, entity, asked.ToDictionary(key => key, _ => (double?)null), cancel).ConfigureAwait(false);
        });
    }

    private static async Task ChangeAsync(Admin admin, QuotaEntity entity, Dictionary<string, double?> changes, CancellationToken cancel)
    {
        var before = await FindAsync(admin, entity, cancel).ConfigureAwait(false);
        await admin.Quotas.SetAsync(entity, changes, cancel).ConfigureAwait(false);
        var table = new Table("quota", "from", "to");
        foreach (var (key, value) in changes)
        {
            table.Add(key, before.TryGetValue(key, out var old) ? old : null, value);
        }

        AdminCommand.Print(table, null);
    }

    private static async Task<IReadOnlyDictionary<string, double>> FindAsync(Admin admin, QuotaEntity entity, CancellationToken cancel) =>
        (await admin.Quotas.ListAsync(cancel).ConfigureAwait(false)).FirstOrDefault(quota => quota.Entity == entity)?.Values
            ?? new Dictionary<string, double>();

    private static string? Text(string? name) => name is { Length: 0 } ? Everybody : name;

    private static string Known(string key) => Keys.Contains(key) ? key
        : throw new ArgumentException($"unknown quota {key}; " + (NearestName.Find(key, Keys) is { } nearest ? $"did you mean {nearest}?" : $"the quotas are {string.Join(", ", Keys)}"));

    private static double Number(string key, string value) => double.TryParse(value, NumberStyles.Float, CultureInfo.InvariantCulture, out var number)
        ? number : throw new ArgumentException($"{key}={value}: expected a number");

    /// <summary>The options that select a quota entity. Immutable.</summary>
    private sealed class Whom
    {
        private readonly Option<string?> _user = Named("--user", "The user name");
        private readonly Option<string?> _client = Named("--client", "The client ID (client.id)");
        private readonly Option<string?> _ip = Named("--ip", "The IP address");
        private readonly Option<bool> _users = Default("--user-defaults", "The default for users without a specific quota");
        private readonly Option<bool> _clients = Default("--client-defaults", "The default for client IDs without a specific quota");
        private readonly Option<bool> _ips = Default("--ip-defaults", "The default for IP addresses without a specific quota");

        public IEnumerable<Symbol> Options => [_user, _client, _ip, _users, _clients, _ips];

        public QuotaEntity Read(ParseResult parsed) => new(Part(parsed, _user, _users), Part(parsed, _client, _clients), Part(parsed, _ip, _ips));

        public QuotaEntity ReadOne(ParseResult parsed) => Read(parsed) is var entity && entity != default ? entity
            : throw new ArgumentException("select an entity with --user NAME, --client ID, both, or --ip ADDRESS; or a default with --user-defaults, --client-defaults or --ip-defaults");

        private static string? Part(ParseResult parsed, Option<string?> named, Option<bool> all) => (parsed.GetValue(named), parsed.GetValue(all)) switch
        {
            ({ Length: 0 }, _) => throw new ArgumentException($"{named.Name} needs a name; use {all.Name} for the default"),
            ({ }, true) => throw new ArgumentException($"{named.Name} cannot be combined with {all.Name}; use one of them"),
            (var name, var isAll) => isAll ? "" : name,
        };

        private static Option<string?> Named(string name, string description) => new(name) { Description = description, HelpName = "NAME" };

        private static Option<bool> Default(string name, string description) => new(name) { Description = description };
    }
}
