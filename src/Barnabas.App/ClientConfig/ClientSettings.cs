using Barnabas.App.Commands.Administration;
using Barnabas.App.Output;
using Barnabas.App.Start;
using Barnabas.Base.Text;
using Barnabas.Broker.Config.Loading;
using Barnabas.Client;
using Barnabas.Client.Connections;
using Barnabas.Client.Options;

namespace Barnabas.App.ClientConfig;

/// <summary>The clients that a command creates in addition to an admin client.</summary>
[Flags]
internal enum ClientKinds
{
    /// <summary>No other client.</summary>
    AdminOnly = 0,

    /// <summary>A producer.</summary>
    Producer = 1,

    /// <summary>A consumer.</summary>
    Consumer = 2,
}

/// <summary>
/// The cluster and the client settings of one run of a command. Flags override the properties file, and the file overrides the environment.
/// The file is read once, because it may be a pipe. Immutable.
/// </summary>
internal sealed class ClientSettings
{
    /// <summary>The environment variable that holds the bootstrap servers, and the address to use if nothing sets them.</summary>
    public const string Variable = "KAFKA_BOOTSTRAP_SERVERS",
        DefaultBrokers = "127.0.0.1:9092";

    /// <summary>The origin of an address that nothing sets.</summary>
    public const string DefaultOrigin = "the default";

    /// <summary>The keys for a schema registry. Commands that use no registry ignore them.</summary>
    public const string RegistryUrlKey = "schema.registry.url",
        RegistryUserKey = "basic.auth.user.info";

    private const string ProviderKeys = "config.providers";

    private static readonly string[] BrokerKeys = ["bootstrap.servers", "metadata.broker.list"];

    private readonly ClientKinds _kinds;
    private readonly string? _file;
    private readonly List<PropertyEntry> _entries = [];
    private readonly List<KeyValuePair<string, string>> _arguments;

    /// <summary>Reads the settings, and warns about unknown keys in the file.</summary>
    /// <param name="brokers">The value of <c>--brokers</c>, or null.</param>
    /// <param name="file">The properties file, or null.</param>
    /// <param name="arguments">The <c>KEY=VALUE</c> settings of the command line.</param>
    /// <param name="kinds">The clients of the command.</param>
    /// <param name="isServerFile">True if the file is a node's configuration, whose server keys are expected.</param>
    /// <exception cref="ArgumentException">A setting or the address is invalid.</exception>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public ClientSettings(string? brokers, string? file, IEnumerable<string> arguments, ClientKinds kinds, bool isServerFile = false)
    {
        _kinds = kinds;
        _file = file;
        _arguments =
        [
            .. arguments.Select(AdminCommand.ParseSetting).Select(pair => KeyValuePair.Create(pair.Key.Trim(), pair.Value.Trim())),
        ];
        if (file is not null)
        {
            var written = PropertiesFile.Read(
                file is ""
                    ? throw new ArgumentException($"the value of {ConnectionOptions.FileOption} is empty; name a properties file")
                    : file
            );
            _entries = ResolvePlaceholders(written);
            UnresolvedEntries = _entries == written ? null : written;
        }

        var unknown = _entries.FindAll(entry => !IsKnown(entry.Key) && !IsForRegistry(entry));
        _entries.RemoveAll(unknown.Contains);
        (Brokers, Origin) = ChooseBrokers(brokers, unknown);
        if (!BrokerAddress.TryParseList(Brokers, out _, out _))
        {
            throw new ArgumentException($"{Origin}: '{Brokers}' is not a list of brokers; expected HOST:PORT, such as {DefaultBrokers}");
        }

        foreach (var entry in isServerFile ? [] : unknown)
        {
            // Applying the entry throws if the unknown key may be a security setting.
            CreateOptions(kinds).ForEach(options => PropertiesFile.Apply(file!, [entry], options));
            Warn($"{file}, line {entry.Line}: {DescribeUnused(entry.Key)}");
        }

        CreateOptions(kinds).ForEach(options => options.SetAll(_arguments.Where(argument => !IsKnown(argument.Key))));
    }

    /// <summary>The bootstrap servers, separated by commas.</summary>
    public string Brokers { get; }

    /// <summary>The flag, file or variable that <see cref="Brokers"/> comes from.</summary>
    public string Origin { get; }

    /// <summary>
    /// The default connection timeout: short, so that a command fails fast, but longer with TLS, because a busy broker is slow to complete
    /// a handshake.
    /// </summary>
    public int DefaultConnectTimeoutMs =>
        Find("security.protocol")?.EndsWith("SSL", StringComparison.OrdinalIgnoreCase) == true ? 20_000 : 4_000;

    /// <summary>The entries of a file with <c>config.providers</c>, with their placeholders. Null for any other file.</summary>
    public IReadOnlyList<PropertyEntry>? UnresolvedEntries { get; }

    /// <summary>The keys that the command line sets.</summary>
    public IEnumerable<string> ArgumentKeys => _arguments.Select(argument => argument.Key);

    /// <summary>Reads the settings of a <c>barnabas</c> command, which rejects every <c>-X</c> setting without effect.</summary>
    /// <inheritdoc cref="ClientSettings(string, string, IEnumerable{string}, ClientKinds, bool)"/>
    public static ClientSettings ReadStrictly(string? brokers, string? file, IEnumerable<string> arguments, ClientKinds kinds)
    {
        var settings = new ClientSettings(brokers, file, arguments, kinds);
        foreach (var (key, value) in settings._arguments)
        {
            if (
                key.EndsWith(".password", StringComparison.Ordinal)
                || key.EndsWith(".jaas.config", StringComparison.Ordinal)
                || key is "ssl.keystore.key" or "ssl.key.pem"
            )
            {
                throw new ArgumentException(
                    $"-X {key}: other users of this host can read a command line; put the secret in a file for --command-config"
                );
            }

            if (BrokerKeys.Contains(key) && value != settings.Brokers)
            {
                throw new ArgumentException($"-X {key}={value} conflicts with {settings.Origin} {settings.Brokers}; name one cluster");
            }
        }

        return settings.FindUnusedArguments() is [var unused, ..] ? throw new ArgumentException($"-X: {unused}") : settings;
    }

    /// <summary>The value that the command line gives a key, or null.</summary>
    public string? FindArgument(string key) => _arguments.FindLast(argument => argument.Key == key).Value;

    /// <summary>The value of a key, from the command line or the file, or null.</summary>
    public string? Find(string key) => FindArgument(key) ?? _entries.Find(entry => entry.Key == key).Value;

    /// <summary>Returns a message for each command-line setting that has no effect on this command.</summary>
    /// <exception cref="ArgumentException">A setting is invalid.</exception>
    public List<string> FindUnusedArguments()
    {
        var clients = CreateOptions(_kinds);
        var unused = ArgumentKeys.Where(key => !clients.Exists(options => options.Keys.HasEffect(key))).Select(DescribeUnused).ToList();
        if (unused.Count == 0 && _arguments.Count > 0)
        {
            var security = Configure(new AdminOptions()).Security;
            unused.AddRange(
                ArgumentKeys
                    .Where(key => !security.UseTls && key.Contains("ssl.", StringComparison.Ordinal))
                    .Select(key => $"{key} has no effect without TLS; set security.protocol=SSL or SASL_SSL")
            );
            unused.AddRange(
                ArgumentKeys
                    .Where(key => security.Sasl == SaslMechanism.None && key.StartsWith("sasl.", StringComparison.Ordinal))
                    .Select(key => $"{key} has no effect without SASL; set security.protocol and sasl.mechanism")
            );
        }

        return unused;
    }

    /// <summary>Applies the settings to a client's options, overriding their current values.</summary>
    /// <exception cref="ArgumentException">A setting is invalid.</exception>
    public T Configure<T>(T options)
        where T : ClientOptions
    {
        options.ClientId = "barnabas-tool";
        options.ConnectTimeoutMs = DefaultConnectTimeoutMs;
        options.OnWarning = Warn;
        PropertiesFile.Apply(_file!, _entries.Where(entry => options.IsKnownKey(entry.Key) && FindArgument(entry.Key) is null), options);
        options.SetAll(_arguments.Where(argument => options.IsKnownKey(argument.Key)));
        options.BootstrapServers = Brokers;
        var missing = _entries.Find(entry =>
            options.Security.UseTls
            && FindArgument(entry.Key) is null
            && !Path.Exists(entry.Value)
            && (
                entry.Value == options.Security.CaFile
                || entry.Value == options.Security.CertificateFile
                || entry.Value == options.Security.KeyFile
            )
        );
        return missing.Key is null
            ? options
            : throw new ArgumentException(
                $"{_file}, line {missing.Line}: {missing.Key}: there is no file '{missing.Value}'; write paths with / and without quotes"
            );
    }

    private static void Warn(string warning) => ErrorOutput.Report(warning);

    private static bool IsForRegistry(PropertyEntry entry) =>
        entry
            is { Key: RegistryUrlKey or RegistryUserKey }
                or { Key: "basic.auth.credentials.source", Value: "USER_INFO" or "SASL_INHERIT" };

    private static bool IsKnown(string key) =>
        CreateOptions(ClientKinds.Producer | ClientKinds.Consumer).Exists(client => client.IsKnownKey(key));

    private static List<ClientOptions> CreateOptions(ClientKinds kinds)
    {
        List<ClientOptions> options = [new AdminOptions()];
        options.AddRange(kinds.HasFlag(ClientKinds.Producer) ? [new ProducerOptions()] : []);
        options.AddRange(kinds.HasFlag(ClientKinds.Consumer) ? [new ConsumerOptions()] : []);
        return options;
    }

    private string DescribeUnused(string key)
    {
        var clients = CreateOptions(_kinds);
        return clients.Exists(options => options.IsKnownKey(key)) ? $"{key} has no effect on this client; remove it"
            : IsKnown(key)
                ? $"{key} is a {(new ProducerOptions().IsKnownKey(key) ? "producer" : "consumer")} setting, and has no effect on "
                    + "this command; remove it"
            : clients[^1].Keys.DescribeUnknown(key);
    }

    private (string Brokers, string Origin) ChooseBrokers(string? flag, List<PropertyEntry> unknown)
    {
        if (flag is not null)
        {
            return (flag, "--brokers");
        }

        if (_arguments.FindLast(argument => BrokerKeys.Contains(argument.Key)) is { Key: not null } argument)
        {
            return (argument.Value, $"-X {argument.Key}");
        }

        if (_entries.FindLast(entry => BrokerKeys.Contains(entry.Key) && entry.Value.Length > 0) is { Key: not null } entry)
        {
            return (entry.Value, $"{_file}, line {entry.Line}");
        }

        // A misspelled bootstrap.servers is an error, not a warning: the command would otherwise run against another cluster.
        if (
            unknown.Find(client =>
                NearestName.Find(client.Key, BrokerKeys) is not null
                || client.Key.Contains(BrokerKeys[0], StringComparison.OrdinalIgnoreCase)
            ) is
            { Key: not null } misspelled
        )
        {
            throw new ArgumentException(
                $"{_file}, line {misspelled.Line}: the key {misspelled.Key} is unknown; write {BrokerKeys[0]}=HOST:PORT"
            );
        }

        return Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } value ? (value, Variable) : (DefaultBrokers, DefaultOrigin);
    }

    // Without config.providers, Kafka's clients take ${...} literally.
    private List<PropertyEntry> ResolvePlaceholders(List<PropertyEntry> entries)
    {
        if (!entries.Exists(entry => entry.Key == ProviderKeys))
        {
            return entries;
        }

        var settings = entries.ToDictionary(
            entry => entry.Key,
            entry => new ConfigSetting(entry.Key, entry.Value, $"{_file}, line {entry.Line}")
        );
        var providers = new ConfigProviders(settings, StartCommand.ReadEnvironment());
        return
        [
            .. entries
                .Where(entry => !entry.Key.StartsWith(ProviderKeys, StringComparison.Ordinal))
                .Select(entry => entry with { Value = providers.Resolve(settings[entry.Key]).Value }),
        ];
    }
}
