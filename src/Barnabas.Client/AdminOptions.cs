using Barnabas.Client.Options;

namespace Barnabas.Client;

/// <summary>How an <see cref="Admin"/> asks.</summary>
public sealed class AdminOptions : ClientOptions
{
    private static readonly KeyTable Table = CommonKeys.NewTable()
        .Add<AdminOptions>("default.api.timeout.ms", (options, value) => options.CallTimeoutMs = value.Int(1));

    /// <summary>How long a call may take, in milliseconds, with all its requests and their repetitions.</summary>
    public int CallTimeoutMs { get; set; } = 60_000;

    /// <summary><see cref="CallTimeoutMs"/> as a duration: positive, 1 minute by default.</summary>
    public TimeSpan CallTimeout
    {
        get => TimeSpan.FromMilliseconds(CallTimeoutMs);
        set => CallTimeoutMs = Durations.ToMs(value, 1);
    }

    internal override KeyTable Keys => Table;

    /// <summary>Options from the keys of a Java or librdkafka client.</summary>
    /// <exception cref="ArgumentException">As <see cref="ClientOptions.Set"/>.</exception>
    public static AdminOptions FromProperties(IEnumerable<KeyValuePair<string, string>> properties)
    {
        var options = new AdminOptions();
        options.SetAll(properties);
        return options;
    }

    /// <summary>As <see cref="FromProperties"/>, from a file such as <c>client.properties</c>.</summary>
    public static AdminOptions FromFile(string path)
    {
        var options = new AdminOptions();
        options.SetFile(path);
        return options;
    }
}
