using System.ComponentModel;
using System.Net.Security;
using Barnabas.Client.Connections;
using Barnabas.Client.Options;

namespace Barnabas.Client;

/// <summary>
/// What producer, consumer and admin have in common. Set what differs from the defaults before the client is made, which takes a copy; or take
/// over the settings of a Java or librdkafka client with <see cref="Set"/>. Not safe for several threads.
/// </summary>
public abstract class ClientOptions
{
    private readonly List<string> _unknown = [];
    private readonly OrderedDictionary<string, string?> _warnings = new(StringComparer.Ordinal);

    /// <summary><c>host:port</c> of one or more brokers, separated by commas; any of them tells of the others.</summary>
    public string BootstrapServers { get; set; } = "";

    /// <summary>The name that brokers know the client by, in logs and quotas.</summary>
    public string ClientId { get; set; } = "barnabas";

    /// <summary>How long a broker may take to answer. The connection of one that does not is closed.</summary>
    public int RequestTimeoutMs { get; set; } = 30_000;

    /// <summary>From the look-up of a broker's name until it has answered for the first time.</summary>
    public int ConnectTimeoutMs { get; set; } = 10_000;

    /// <summary>A connection without requests for so long is closed. Some clouds forget one after four minutes.</summary>
    public int MaxConnectionIdleMs { get; set; } = 180_000;

    /// <summary>Before a second connection to a broker that a first one failed to; doubles up to <see cref="MaxBackoffMs"/>.</summary>
    public int ReconnectBackoffMs { get; set; } = 50;

    /// <summary>Before a request is repeated; doubles up to <see cref="MaxBackoffMs"/>.</summary>
    public int RetryBackoffMs { get; set; } = 100;

    /// <inheritdoc cref="RetryBackoffMs"/>
    public int MaxBackoffMs { get; set; } = 1000;

    /// <summary>Topics and leaders are asked for so often, even if nothing says that they have changed.</summary>
    public int MaxMetadataAgeMs { get; set; } = 300_000;

    /// <summary><see cref="RequestTimeoutMs"/> as a duration: positive, 30 seconds by default.</summary>
    public TimeSpan RequestTimeout
    {
        get => TimeSpan.FromMilliseconds(RequestTimeoutMs);
        set => RequestTimeoutMs = Durations.ToMs(value, 1);
    }

    /// <summary><see cref="ConnectTimeoutMs"/> as a duration: positive, 10 seconds by default.</summary>
    public TimeSpan ConnectTimeout
    {
        get => TimeSpan.FromMilliseconds(ConnectTimeoutMs);
        set => ConnectTimeoutMs = Durations.ToMs(value, 1);
    }

    /// <summary><see cref="MaxConnectionIdleMs"/> as a duration: positive, 3 minutes by default.</summary>
    public TimeSpan MaxConnectionIdleTime
    {
        get => TimeSpan.FromMilliseconds(MaxConnectionIdleMs);
        set => MaxConnectionIdleMs = Durations.ToMs(value, 1);
    }

    /// <summary><see cref="ReconnectBackoffMs"/> as a duration: not negative, 50 milliseconds by default.</summary>
    public TimeSpan ReconnectBackoff
    {
        get => TimeSpan.FromMilliseconds(ReconnectBackoffMs);
        set => ReconnectBackoffMs = Durations.ToMs(value, 0);
    }

    /// <summary><see cref="RetryBackoffMs"/> as a duration: not negative, 100 milliseconds by default.</summary>
    public TimeSpan RetryBackoff
    {
        get => TimeSpan.FromMilliseconds(RetryBackoffMs);
        set => RetryBackoffMs = Durations.ToMs(value, 0);
    }

    /// <summary><see cref="MaxBackoffMs"/> as a duration: not negative, 1 second by default.</summary>
    public TimeSpan MaxBackoff
    {
        get => TimeSpan.FromMilliseconds(MaxBackoffMs);
        set => MaxBackoffMs = Durations.ToMs(value, 0);
    }

    /// <summary><see cref="MaxMetadataAgeMs"/> as a duration: positive, 5 minutes by default.</summary>
    public TimeSpan MaxMetadataAge
    {
        get => TimeSpan.FromMilliseconds(MaxMetadataAgeMs);
        set => MaxMetadataAgeMs = Durations.ToMs(value, 1);
    }

    /// <summary>How connections are protected, and who the client is.</summary>
    public ClientSecurity Security { get; } = new();

    /// <summary>
    /// Told, in one sentence each, what an operator may want to know: a broker that cannot be reached, settings that have no effect. Called by
    /// the client's own threads: it must not block. What it throws is ignored.
    /// </summary>
    public Action<string>? OnWarning { get; set; }

    /// <summary>The keys that nobody knows, each with a near one if there is one. They are also told to <see cref="OnWarning"/>.</summary>
    public IReadOnlyList<string> UnknownKeys => _unknown;

    /// <summary>The settings of this kind of client by their names.</summary>
    internal abstract KeyTable Keys { get; }

    /// <summary>Sets what a key of Java's client or of librdkafka means, such as <c>linger.ms</c>.</summary>
    /// <exception cref="ArgumentException">
    /// The value is none for the key, or the key is unknown and seems to be about protection: without it the client would be less safe than
    /// you think.
    /// </exception>
    public void Set(string key, string value)
    {
        if (!Keys.TrySet(this, key, value))
        {
            _unknown.Add(Keys.DescribeUnknown(key));
        }
    }

    /// <summary>True for a key that <see cref="Set"/> takes.</summary>
    public bool IsKnownKey(string key) => Keys.Has(key);

    /// <summary>As <see cref="Set"/>, for many.</summary>
    public void SetAll(IEnumerable<KeyValuePair<string, string>> settings)
    {
        foreach (var (key, value) in settings)
        {
            Set(key, value);
        }
    }

    /// <summary>As <see cref="SetAll"/>, from a file such as <c>client.properties</c>.</summary>
    /// <exception cref="IOException">It cannot be read.</exception>
    /// <exception cref="ArgumentException">It holds no properties, or a wrong one.</exception>
    public void SetFile(string path) => PropertiesFile.Apply(path, PropertiesFile.Read(path), this);

    /// <summary>
    /// After so many connections in a row on which a broker hangs up before it has answered anything, the client gives up, for then its settings are wrong.
    /// Programs that run for long go on: a proxy does the same while the broker behind it starts.
    /// </summary>
    internal int HangUpsMax { get; set; } = int.MaxValue;

    /// <summary>Receives events that are no warnings, such as a reconnect. Called as <see cref="OnWarning"/> is.</summary>
    internal Action<string>? OnInformation { get; set; }

    /// <summary>False for <c>metadata.recovery.strategy=none</c>.</summary>
    internal bool AllowsRebootstrap { get; set; } = true;

    /// <summary>Sets or clears what <see cref="OnWarning"/> is told about a key when a client is created.</summary>
    internal void SetWarning(string key, string? warning) => _warnings[key] = warning;

    internal void Tell(string notice) => Invoke(OnWarning, notice);

    private static void Invoke(Action<string>? callback, string message)
    {
        try
        {
            callback?.Invoke(message);
        }
        catch (Exception)
        {
            // What the user's code does with a notice is no reason to stop sending.
        }
    }

    /// <summary>Lost records must not go unnoticed in a program that has no <see cref="OnWarning"/>.</summary>
    private void ReportDataLoss(string message)
    {
        if (OnWarning is null)
        {
            Console.Error.WriteLine($"Barnabas.Client ({ClientId}): {message}");
        }
        else
        {
            Tell(message);
        }
    }

    /// <summary>A copy for the connections. Checks what several settings say together.</summary>
    internal ConnectionSettings ToConnections()
    {
        if (!BrokerAddress.TryParseList(BootstrapServers, out var bootstrap, out var wrong))
        {
            throw new ArgumentException(wrong.Length == 0
                ? $"{nameof(BootstrapServers)} names no broker: it wants host:port, such as localhost:9092"
                : $"{nameof(BootstrapServers)}: '{wrong}' is not host:port");
        }

        foreach (var warning in _unknown.Concat(_warnings.Values.OfType<string>()))
        {
            Tell(warning);
        }

        return new ConnectionSettings
        {
            Bootstrap = bootstrap, ClientId = ClientId, RequestTimeoutMs = RequestTimeoutMs, ConnectTimeoutMs = ConnectTimeoutMs,
            IdleMsMax = MaxConnectionIdleMs, BackoffMs = ReconnectBackoffMs, RetryBackoffMs = RetryBackoffMs,
            MaxBackoffMs = Math.Max(MaxBackoffMs, Math.Max(ReconnectBackoffMs, RetryBackoffMs)), MaxMetadataAgeMs = MaxMetadataAgeMs,
            Tls = Security.ToTls(), Sasl = Security.ToSasl(), OnWarning = Tell, HangUpsMax = HangUpsMax, OnDataLoss = ReportDataLoss,
            Information = message => Invoke(OnInformation, message), AllowsRebootstrap = AllowsRebootstrap,
        };
    }

    /// <summary>The former name of <see cref="MaxConnectionIdleMs"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int ConnectionIdleMsMax { get => MaxConnectionIdleMs; set => MaxConnectionIdleMs = value; }

    /// <summary>The former name of <see cref="MaxBackoffMs"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int BackoffMsMax { get => MaxBackoffMs; set => MaxBackoffMs = value; }

    /// <summary>The former name of <see cref="MaxMetadataAgeMs"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int MetadataAgeMsMax { get => MaxMetadataAgeMs; set => MaxMetadataAgeMs = value; }

    /// <summary>The former name of <see cref="OnWarning"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Action<string>? Notice { get => OnWarning; set => OnWarning = value; }

    /// <summary>The former name of <see cref="IsKnownKey"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool Knows(string key) => IsKnownKey(key);
}
