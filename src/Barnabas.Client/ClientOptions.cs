using System.ComponentModel;
using Barnabas.Client.Connections;
using Barnabas.Client.Options;

namespace Barnabas.Client;

/// <summary>
/// The options that producers, consumers and admin clients share. Set properties, or call <see cref="Set"/> with the keys of a Java or
/// librdkafka client.
/// </summary>
/// <remarks>A client copies its options when it is created. Instances are not thread-safe. Setting a duration to
/// <see cref="Timeout.InfiniteTimeSpan"/> selects <see cref="int.MaxValue"/> milliseconds.</remarks>
public abstract class ClientOptions
{
    private readonly List<string> _unknownKeys = [];
    private readonly OrderedDictionary<string, string?> _warnings = new(StringComparer.Ordinal);

    // The configuration binder sets properties in the order of declaration. The aliases come first, so that the current names win.

    /// <summary>The former name of <see cref="MaxConnectionIdleMs"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int ConnectionIdleMsMax
    {
        get => MaxConnectionIdleMs;
        set => MaxConnectionIdleMs = value;
    }

    /// <summary>The former name of <see cref="MaxBackoffMs"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int BackoffMsMax
    {
        get => MaxBackoffMs;
        set => MaxBackoffMs = value;
    }

    /// <summary>The former name of <see cref="MaxMetadataAgeMs"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int MetadataAgeMsMax
    {
        get => MaxMetadataAgeMs;
        set => MaxMetadataAgeMs = value;
    }

    /// <summary>The former name of <see cref="OnWarning"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Action<string>? Notice
    {
        get => OnWarning;
        set => OnWarning = value;
    }

    /// <summary>
    /// A comma-separated list of <c>host:port</c> addresses for discovering the cluster (<c>bootstrap.servers</c>). Required. The default
    /// port is 9092.
    /// </summary>
    public string BootstrapServers { get; set; } = "";

    /// <summary>The name that identifies the client in broker logs and quotas (<c>client.id</c>). The default is <c>barnabas</c>.</summary>
    public string ClientId { get; set; } = "barnabas";

    /// <summary>
    /// How long to wait for a response before closing the connection, in milliseconds (<c>request.timeout.ms</c>). Must be positive. The
    /// default is 30,000.
    /// </summary>
    public int RequestTimeoutMs { get; set; } = 30_000;

    /// <summary>
    /// The time limit for establishing a connection, including the DNS lookup and the handshakes, in milliseconds
    /// (<c>socket.connection.setup.timeout.ms</c>). Must be positive. The default is 10,000.
    /// </summary>
    public int ConnectTimeoutMs { get; set; } = 10_000;

    /// <summary>
    /// The time after which an idle connection is closed, in milliseconds (<c>connections.max.idle.ms</c>). Must be positive. The default
    /// is 180,000, because some cloud load balancers drop idle connections after four minutes.
    /// </summary>
    public int MaxConnectionIdleMs { get; set; } = 180_000;

    /// <summary>
    /// The initial delay before reconnecting to a broker, in milliseconds (<c>reconnect.backoff.ms</c>). It doubles up to
    /// <see cref="MaxBackoffMs"/>. Must not be negative. The default is 50.
    /// </summary>
    public int ReconnectBackoffMs { get; set; } = 50;

    /// <summary>
    /// The initial delay before retrying a request, in milliseconds (<c>retry.backoff.ms</c>). It doubles up to <see cref="MaxBackoffMs"/>.
    /// Must not be negative. The default is 100.
    /// </summary>
    public int RetryBackoffMs { get; set; } = 100;

    /// <summary>
    /// The maximum delay before a reconnect or a retry, in milliseconds (<c>reconnect.backoff.max.ms</c>, <c>retry.backoff.max.ms</c>).
    /// Must not be negative. The default is 1,000.
    /// </summary>
    public int MaxBackoffMs { get; set; } = 1000;

    /// <summary>
    /// The interval of periodic metadata refreshes, in milliseconds (<c>metadata.max.age.ms</c>). Must be positive. The default is 300,000.
    /// </summary>
    public int MaxMetadataAgeMs { get; set; } = 300_000;

    /// <summary><see cref="RequestTimeoutMs"/> as a duration. The default is 30 seconds.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is not positive.</exception>
    public TimeSpan RequestTimeout
    {
        get => TimeSpan.FromMilliseconds(RequestTimeoutMs);
        set => RequestTimeoutMs = Durations.ToMs(value, 1);
    }

    /// <summary><see cref="ConnectTimeoutMs"/> as a duration. The default is 10 seconds.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is not positive.</exception>
    public TimeSpan ConnectTimeout
    {
        get => TimeSpan.FromMilliseconds(ConnectTimeoutMs);
        set => ConnectTimeoutMs = Durations.ToMs(value, 1);
    }

    /// <summary><see cref="MaxConnectionIdleMs"/> as a duration. The default is 3 minutes.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is not positive.</exception>
    public TimeSpan MaxConnectionIdleTime
    {
        get => TimeSpan.FromMilliseconds(MaxConnectionIdleMs);
        set => MaxConnectionIdleMs = Durations.ToMs(value, 1);
    }

    /// <summary><see cref="ReconnectBackoffMs"/> as a duration. The default is 50 milliseconds.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is negative.</exception>
    public TimeSpan ReconnectBackoff
    {
        get => TimeSpan.FromMilliseconds(ReconnectBackoffMs);
        set => ReconnectBackoffMs = Durations.ToMs(value, 0);
    }

    /// <summary><see cref="RetryBackoffMs"/> as a duration. The default is 100 milliseconds.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is negative.</exception>
    public TimeSpan RetryBackoff
    {
        get => TimeSpan.FromMilliseconds(RetryBackoffMs);
        set => RetryBackoffMs = Durations.ToMs(value, 0);
    }

    /// <summary><see cref="MaxBackoffMs"/> as a duration. The default is 1 second.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is negative.</exception>
    public TimeSpan MaxBackoff
    {
        get => TimeSpan.FromMilliseconds(MaxBackoffMs);
        set => MaxBackoffMs = Durations.ToMs(value, 0);
    }

    /// <summary><see cref="MaxMetadataAgeMs"/> as a duration. The default is 5 minutes.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is not positive.</exception>
    public TimeSpan MaxMetadataAge
    {
        get => TimeSpan.FromMilliseconds(MaxMetadataAgeMs);
        set => MaxMetadataAgeMs = Durations.ToMs(value, 1);
    }

    /// <summary>The TLS and SASL settings. By default, connections use plaintext without authentication.</summary>
    public ClientSecurity Security { get; } = new();

    /// <summary>
    /// Receives warnings, such as an unreachable broker or a setting that has no effect. It runs on the client's threads and must not
    /// block. Its exceptions are ignored.
    /// </summary>
    public Action<string>? OnWarning { get; set; }

    /// <summary>
    /// A message for each unknown key, with a suggestion if a similar key exists. The messages are also passed to <see cref="OnWarning"/>
    /// when a client is created.
    /// </summary>
    public IReadOnlyList<string> UnknownKeys => _unknownKeys;

    /// <summary>The configuration keys of this type of client.</summary>
    internal abstract ClientKeyTable Keys { get; }

    /// <summary>
    /// Sets an option by its Java or librdkafka configuration key, such as <c>linger.ms</c>. Unknown keys are added to
    /// <see cref="UnknownKeys"/>.
    /// </summary>
    /// <exception cref="ArgumentException">A value is invalid, or a key is unsafe to ignore, such as an unknown security key.</exception>
    public void Set(string key, string value)
    {
        ComesFromLibrdkafka |= LibrdkafkaOrigin.IsShownByKey(key);
        Apply(key, value);
    }

    /// <summary>Sets a key without drawing a conclusion about the origin of the settings.</summary>
    internal void Apply(string key, string value)
    {
        if (!Keys.TrySet(this, key, value))
        {
            _unknownKeys.Add(Keys.DescribeUnknown(key));
        }
    }

    /// <summary>Returns whether <see cref="Set"/> recognizes a configuration key.</summary>
    public bool IsKnownKey(string key) => Keys.Has(key);

    /// <summary>Calls <see cref="Set"/> for each key and value, in order. It accepts Confluent's configuration objects.</summary>
    /// <inheritdoc cref="Set" path="/exception"/>
    public void SetAll(IEnumerable<KeyValuePair<string, string>> settings)
    {
        ComesFromLibrdkafka |= LibrdkafkaOrigin.IsShownByType(settings);
        foreach (var (key, value) in settings)
        {
            Set(key, value);
        }
    }

    /// <summary>Sets options from a properties file, such as <c>client.properties</c>.</summary>
    /// <exception cref="IOException">The file cannot be read.</exception>
    /// <exception cref="ArgumentException">The file is not a properties file, or contains an invalid setting.</exception>
    public void SetFile(string path) => PropertiesFile.Apply(path, PropertiesFile.Read(path), this);

    /// <summary>
    /// The number of consecutive connections that a broker may close before its first response. At this number, the client assumes wrong
    /// security settings and stops retrying. Unlimited by default, because a proxy also closes connections while its broker starts.
    /// </summary>
    internal int MaxHandshakeDisconnects { get; set; } = int.MaxValue;

    /// <summary>
    /// Receives informational events, such as a reconnect. It runs on the client's threads and must not block. Its exceptions are ignored.
    /// </summary>
    internal Action<string>? OnInformation { get; set; }

    /// <inheritdoc cref="ConnectionSettings.HedgeDelayMs"/>
    internal int HedgeDelayMs { get; set; } = ConnectionSettings.DefaultHedgeDelayMs;

    /// <inheritdoc cref="ConnectionSettings.MinPartitionOutageMs"/>
    internal int MinPartitionOutageMs { get; set; } = ConnectionSettings.DefaultMinPartitionOutageMs;

    /// <summary>False for <c>metadata.recovery.strategy=none</c>.</summary>
    internal bool AllowsRebootstrap { get; set; } = true;

    /// <summary>Whether the settings were evidently written for librdkafka or for Confluent's .NET client.</summary>
    internal bool ComesFromLibrdkafka { get; set; }

    /// <summary>Reports the problems that only one type of client has, when that client is created.</summary>
    private protected virtual void ReportProblems(Action<string> warn) { }

    /// <summary>Sets or clears the warning about a configuration key. Warnings are reported when a client is created.</summary>
    internal void SetWarning(string key, string? warning) => _warnings[key] = warning;

    internal void Warn(string warning) => Invoke(OnWarning, warning);

    internal static void Invoke(Action<string>? callback, string message)
    {
        try
        {
            callback?.Invoke(message);
        }
        catch (Exception)
        {
            // A failing callback must not stop the client.
        }
    }

    /// <summary>Reports lost or misplaced records, on standard error if <see cref="OnWarning"/> is not set.</summary>
    private protected void WarnAlways(string message)
    {
        if (OnWarning is null)
        {
            Console.Error.WriteLine($"Barnabas.Client ({ClientId}): {message}");
        }
        else
        {
            Warn(message);
        }
    }

    /// <summary>Writes on the thread pool, because the console can block and the client's loop must not.</summary>
    private static void WarnOnConsole(string warning) =>
        ThreadPool.UnsafeQueueUserWorkItem(static text => Console.Error.WriteLine($"Barnabas.Client: {text}"), warning, preferLocal: false);

    /// <summary>Returns the connection settings of a consumer, whose warnings go to standard error by default.</summary>
    internal ConnectionSettings ToConsumerConnectionSettings() => ToConnectionSettings(OnWarning is null ? WarnOnConsole : Warn);

    /// <summary>Validates the options, and copies those that connections use.</summary>
    internal ConnectionSettings ToConnectionSettings() => ToConnectionSettings(Warn);

    private ConnectionSettings ToConnectionSettings(Action<string> warn)
    {
        if (!BrokerAddress.TryParseList(BootstrapServers, out var bootstrap, out var invalid))
        {
            throw new ArgumentException(
                invalid.Length == 0
                    ? $"{nameof(BootstrapServers)} (bootstrap.servers) is empty: set it to host:port, such as localhost:9092"
                    : $"{nameof(BootstrapServers)}: '{invalid}' is not host:port"
            );
        }

        foreach (var warning in _unknownKeys.Concat(_warnings.Values.OfType<string>()))
        {
            warn(warning);
        }

        ReportProblems(warn);
        return new ConnectionSettings
        {
            Bootstrap = bootstrap,
            ClientId = ClientId,
            RequestTimeoutMs = RequestTimeoutMs,
            ConnectTimeoutMs = ConnectTimeoutMs,
            MaxIdleMs = MaxConnectionIdleMs,
            ReconnectBackoffMs = ReconnectBackoffMs,
            RetryBackoffMs = RetryBackoffMs,
            MaxBackoffMs = Math.Max(MaxBackoffMs, Math.Max(ReconnectBackoffMs, RetryBackoffMs)),
            MaxMetadataAgeMs = MaxMetadataAgeMs,
            Tls = Security.ToTls(warn),

            // A token request ends before the connection attempt does, so that the error names the token endpoint.
            Sasl = Security.ToSasl(warn, Math.Max(1, ConnectTimeoutMs / 5 * 4)),
            OnWarning = warn,
            MaxHandshakeDisconnects = MaxHandshakeDisconnects,
            OnDataLoss = WarnAlways,
            HedgeDelayMs = HedgeDelayMs,
            MinPartitionOutageMs = MinPartitionOutageMs,
            OnInformation = message => Invoke(OnInformation, message),
            AllowsRebootstrap = AllowsRebootstrap,
        };
    }

    /// <summary>The former name of <see cref="IsKnownKey"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool Knows(string key) => IsKnownKey(key);
}
