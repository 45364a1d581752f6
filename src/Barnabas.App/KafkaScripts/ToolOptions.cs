using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Barnabas.App.ClientConfig;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Commands.Security;
using Barnabas.App.Output;
using Barnabas.App.Parsing;
using Barnabas.Broker.Config;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Connections;

namespace Barnabas.App.KafkaScripts;

/// <summary>
/// The parsed arguments of one of Kafka's scripts. A script declares its options as text, such as <c>list topic= state=?</c>: <c>--list</c>
/// takes no value, <c>--topic</c> requires a value, and <c>--state</c> has an optional value. Immutable.
/// </summary>
internal sealed class ToolOptions
{
    private const string NeedsValue = "=",
        MayHaveValue = "=?",
        ServerOption = "bootstrap-server",
        ControllerOption = "bootstrap-controller";

    private readonly string _tool;
    private readonly Lazy<ClientSettings> _client;
    private readonly List<KeyValuePair<string, string?>> _given = [];

    private ToolOptions(KafkaTool tool)
    {
        _tool = tool.Name;
        _client = new(() => ReadClientSettings(tool.Clients));
    }

    /// <summary>The bootstrap servers and the client settings.</summary>
    /// <exception cref="ArgumentException">They are missing or invalid.</exception>
    public ClientSettings Client => _client.Value;

    /// <summary>Parses a command line.</summary>
    /// <exception cref="ArgumentException">An option is unknown or lacks its value.</exception>
    public static ToolOptions Parse(KafkaTool tool, string[] args)
    {
        var known = $"{tool.Options} {tool.Subcommands} help version"
            .Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries)
            .Select(option => option.Split('=', 2))
            .ToDictionary(parts => parts[0], parts => parts.Length == 1 ? "" : "=" + parts[1]);
        var parsed = new ToolOptions(tool);
        var needsSubcommand = tool.Subcommands.Length > 0;
        args = [.. args];
        for (var i = 0; i < args.Length; i++)
        {
            // The first argument that is neither an option nor a value is the subcommand.
            var isSubcommand = needsSubcommand && !args[i].StartsWith('-');
            needsSubcommand &= !isSubcommand;
            args[i] = isSubcommand ? $"--{args[i]}" : tool.ShortNames.GetValueOrDefault(args[i], args[i]);
            if (!args[i].StartsWith("--", StringComparison.Ordinal) || args[i].Length == 2)
            {
                Console.Error.WriteLine($"barnabas: ignoring '{args[i]}', which is not an option, as Kafka's tool does");
                continue;
            }

            var equals = args[i].IndexOf('=');
            var name = equals < 0 ? args[i][2..] : args[i][2..equals];
            var value = equals < 0 ? null : args[i][(equals + 1)..];
            if (!known.TryGetValue(name, out var kind))
            {
                throw new ArgumentException(DescribeUnknownOption(tool, name, known.Keys));
            }

            if (value is null && kind == NeedsValue)
            {
                value = ++i < args.Length ? args[i] : throw new ArgumentException($"--{name} needs a value");
            }
            else if (value is null && kind == MayHaveValue && i + 1 < args.Length && !args[i + 1].StartsWith('-'))
            {
                value = args[++i];
            }
            else if (value is not null && kind.Length == 0)
            {
                throw new ArgumentException($"--{name} takes no value");
            }

            parsed._given.Add(new(name, value));
        }

        return parsed;
    }

    /// <summary>Formats the declared options for the help.</summary>
    public static IEnumerable<string> Describe(string options) =>
        options
            .Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries)
            .Order(StringComparer.Ordinal)
            .Select(option => "--" + option.Replace("=?", "[=…]", StringComparison.Ordinal).Replace("=", " …", StringComparison.Ordinal));

    /// <summary>Whether an option is present.</summary>
    public bool Has(string name) => _given.Exists(option => option.Key == name);

    /// <summary>Returns the value of an option, or null.</summary>
    /// <exception cref="ArgumentException">The option is repeated.</exception>
    public string? GetValue(string name) =>
        GetValues(name) is var values && values.Count <= 1
            ? values.FirstOrDefault()
            : throw new ArgumentException($"--{name} is repeated; pass it once");

    /// <summary>Returns the values of a repeatable option.</summary>
    public IReadOnlyList<string> GetValues(string name) =>
        [.. _given.Where(option => option.Key == name && option.Value is not null).Select(option => option.Value!)];

    /// <summary>Returns the values of several options in command-line order, with null for an option without a value.</summary>
    public IReadOnlyList<string?> GetValuesInOrder(params string[] names) =>
        [.. _given.Where(option => names.Contains(option.Key)).Select(option => option.Value)];

    /// <summary>Parses the values of several options as <c>KEY=VALUE</c> pairs.</summary>
    public IReadOnlyDictionary<string, string> GetSettings(params string[] names)
    {
        var settings = new Dictionary<string, string>();
        foreach (var (key, value) in names.SelectMany(GetValues).Select(AdminCommand.ParseSetting))
        {
            settings[key] = value;
        }

        return settings;
    }

    /// <summary>Returns the value of an option as a number, or null.</summary>
    /// <exception cref="ArgumentException">The value is not a number.</exception>
    public int? GetNumber(string name) =>
        GetValue(name) is not { } text ? null
        : int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number) ? number
        : throw new ArgumentException($"--{name} {text}: expected a whole number");

    /// <inheritdoc cref="GetNumber"/>
    public long? GetLong(string name) =>
        GetValue(name) is not { } text ? null
        : long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number) ? number
        : throw new ArgumentException($"--{name} {text}: expected a number");

    /// <summary>Returns the value of a required option.</summary>
    /// <exception cref="ArgumentException">The option is missing.</exception>
    public string GetRequired(string name)
    {
        Require(name);
        return GetValue(name)!;
    }

    /// <summary>Requires an option.</summary>
    /// <exception cref="ArgumentException">The option is missing.</exception>
    public void Require(string name)
    {
        if (!Has(name))
        {
            throw new ArgumentException($"{_tool} needs --{name}");
        }
    }

    /// <summary>Returns the selected action.</summary>
    /// <exception cref="ArgumentException">No action or several actions are selected.</exception>
    public string GetAction(params string[] actions) =>
        actions.Where(Has).ToArray() is [var single]
            ? single
            : throw new ArgumentException($"{_tool} needs exactly one of --{string.Join(", --", actions)}");

    /// <summary>Rejects the options that do not apply to an action.</summary>
    /// <exception cref="ArgumentException">Such an option is present.</exception>
    public void AllowOnly(string action, string others)
    {
        var allowed = $" {others} bootstrap-server command-config {action} ";
        if (_given.Find(option => !allowed.Contains($" {option.Key} ", StringComparison.Ordinal)) is { Key: { } rejected })
        {
            throw new ArgumentException($"--{rejected} cannot be combined with --{action}");
        }
    }

    /// <summary>Creates an admin client. It retries until its timeout, because scripts often start the broker concurrently.</summary>
    public Admin CreateAdmin() => new(Client.Configure(new AdminOptions()));

    /// <summary>Creates an admin client for requests that one node must serve, and that need no metadata.</summary>
    public Admin CreateAdmin(BrokerInfo node)
    {
        var options = Client.Configure(new AdminOptions());
        options.BootstrapServers = $"{new BrokerAddress(node.Host, node.Port)}";
        return new Admin(options);
    }

    /// <summary>Creates an admin client for the brokers or, with <c>--bootstrap-controller</c>, for the active controller.</summary>
    public async Task<Admin> CreateAdminAsync(CancellationToken cancellationToken)
    {
        if (!Has(ControllerOption))
        {
            return CreateAdmin();
        }

        var admin = CreateAdmin();
        await using var _ = admin.ConfigureAwait(false);
        var cluster = await admin.Cluster.DescribeControllersAsync(cancellationToken).ConfigureAwait(false);
        return cluster.Brokers.FirstOrDefault(node => node.Id == cluster.Controller) is { } active ? CreateAdmin(active) : CreateAdmin();
    }

    /// <summary>Returns the message for an error from the cluster, with a hint if it is an authorization error.</summary>
    public string Explain(BarnabasException exception)
    {
        if (AuthorizationHint.GetResourceKind(exception.Error) is not { } kind)
        {
            return exception.Message;
        }

        var action = _given
            .Select(option => option.Key)
            .FirstOrDefault(key => key is "create" or "alter" or "delete" or "add" or "remove" or "describe" or "delete-offsets");
        var changesPassword = GetValues("add-config")
            .Concat(GetValues("delete-config"))
            .Any(value => value.Contains("SCRAM", StringComparison.Ordinal));
        var command = _tool switch
        {
            "kafka-console-producer" => "produce",
            "kafka-console-consumer" => "consume",
            "kafka-topics" => $"topic {action}",
            "kafka-acls" => $"acl {action}",
            "kafka-consumer-groups" => Has("reset-offsets") ? "group seek" : $"group {action}",
            "kafka-configs" => changesPassword ? "user add"
            : Has("alter") ? "config set"
            : "config get",
            "kafka-reassign-partitions" => "cluster reassign",
            "kafka-leader-election" => "cluster elect",
            "kafka-delete-records" => "topic trim",
            "kafka-features" or "kafka-metadata-quorum" when !Has("describe") => "features set",
            "kafka-cluster" when Has("id") => "quorum remove",
            _ => _tool,
        };
        return AuthorizationHint.Explain(exception, command, [.. GetValues(kind), .. GetValues("entity-name")], Client);
    }

    // Kafka's tools accept settings without effect, so scripts that pass them get a warning, not an error.
    private ClientSettings ReadClientSettings(ClientKinds kinds)
    {
        string[] files = ["command-config", "consumer.config", "producer.config", "admin.config"];
        string[] properties = ["command-property", "consumer-property", "producer-property"];
        var named = files.Where(Has).ToList();
        var settings =
            named.Count > 1
                ? throw new ArgumentException($"--{named[0]} cannot be combined with --{named[1]}; use one file")
                : new ClientSettings(
                    ReadBootstrapServers(),
                    named.Select(GetValue).FirstOrDefault(),
                    properties.SelectMany(GetValues),
                    kinds,
                    isServerFile: Has("add-controller")
                );
        if (settings.FindArgument("bootstrap.servers") is { } configured && configured != settings.Brokers)
        {
            ErrorOutput.Report($"bootstrap.servers={configured} has no effect: --bootstrap-server {settings.Brokers} overrides it");
        }

        settings.FindUnusedArguments().ForEach(warning => ErrorOutput.Report(warning));
        return settings;
    }

    /// <summary>Returns the bootstrap servers.</summary>
    /// <exception cref="ArgumentException">They are missing, or no host resolves, so retrying is pointless.</exception>
    private string ReadBootstrapServers()
    {
        var option = Has(ControllerOption) ? GetAction(ServerOption, ControllerOption) : ServerOption;
        var text = GetRequired(option);
        var hosts = text.Split(',')
            .Select(broker =>
                HostAndPort.TryParse(broker.Trim(), out var address) && address.Port > 0 && address.Host.Length > 0
                    ? address.Host
                    : throw new ArgumentException($"--{option} {broker}: expected HOST:PORT")
            );
        return hosts.ToList().Exists(CanResolve) ? text : throw new ArgumentException($"--{option} {text}: cannot resolve the host");
    }

    private static bool CanResolve(string host)
    {
        try
        {
            return Dns.GetHostAddresses(host).Length > 0;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    private static string DescribeUnknownOption(KafkaTool tool, string name, IEnumerable<string> known) =>
        tool.Alternatives.TryGetValue(name, out var alternative) ? $"{tool.Name} does not support --{name}: {alternative}"
        : name is "zookeeper" or "broker-list" ? $"{tool.Name} has no --{name} since Kafka 4.0: use --bootstrap-server HOST:PORT"
        : $"{tool.Name} has no option --{name}"
            + (
                Suggestions.FindOption(tool.Name, $"--{name}", [.. known.Select(option => $"--{option}")]) is { } nearest
                    ? $"; did you mean {nearest}?"
                    : ""
            );
}
