using Barnabas.Client.Options;

namespace Barnabas.Client;

/// <summary>Options of an <see cref="Admin"/> client.</summary>
public sealed class AdminOptions : ClientOptions
{
    private static readonly ClientKeyTable Table = CommonKeys
        .CreateTable()
        .Add<AdminOptions>("default.api.timeout.ms", (options, value) => options.CallTimeoutMs = value.Int(1));

    /// <summary>
    /// The time limit of one operation, including retries, in milliseconds (<c>default.api.timeout.ms</c>). Must be positive. The default
    /// is 60,000.
    /// </summary>
    public int CallTimeoutMs { get; set; } = 60_000;

    /// <summary><see cref="CallTimeoutMs"/> as a duration. The default is 1 minute.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is not positive.</exception>
    public TimeSpan CallTimeout
    {
        get => TimeSpan.FromMilliseconds(CallTimeoutMs);
        set => CallTimeoutMs = Durations.ToMs(value, 1);
    }

    internal override ClientKeyTable Keys => Table;

    /// <summary>Creates options from the configuration keys of a Java or librdkafka client.</summary>
    /// <inheritdoc cref="ClientOptions.Set" path="/exception"/>
    public static AdminOptions FromProperties(IEnumerable<KeyValuePair<string, string>> properties)
    {
        var options = new AdminOptions();
        options.SetAll(properties);
        return options;
    }

    /// <summary>Creates options from a properties file, such as <c>client.properties</c>.</summary>
    /// <inheritdoc cref="ClientOptions.SetFile" path="/exception"/>
    public static AdminOptions FromFile(string path)
    {
        var options = new AdminOptions();
        options.SetFile(path);
        return options;
    }
}
