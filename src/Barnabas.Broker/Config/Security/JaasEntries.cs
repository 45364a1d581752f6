using Barnabas.Base.Text;
using Barnabas.Broker.Config.Loading;

namespace Barnabas.Broker.Config.Security;

/// <summary>
/// Finds the JAAS entry for a way to log in at a listener, where Kafka looks for it: in its own key, then in the file that Java is told of. Stateless.
/// No message shows any of the text.
/// </summary>
internal static class JaasEntries
{
    /// <summary>The file with JAAS entries, which Kafka's scripts name in KAFKA_OPTS.</summary>
    public const string FileKey = "barnabas.jaas.file";

    private const string Key = "sasl.jaas.config", Section = "KafkaServer";

    /// <summary>The options of a login module; null where nobody has set any.</summary>
    /// <param name="config">The node's configuration.</param>
    /// <param name="listener">The listener's name.</param>
    /// <param name="mechanism">Its name in the protocol.</param>
    /// <param name="module">The end of the name of the module that is understood.</param>
    /// <exception cref="StartupException">What was set cannot be read, or is for another module.</exception>
    public static JaasEntry? Find(BrokerConfig config, string listener, string mechanism, string module)
    {
        var name = new ListenerKeys(config, listener).NameOf(Key, mechanism);
        if (config.Find(name) is { } line)
        {
            return Fitting([Read(() => JaasText.ReadLine(line), config.OriginOf(name), name)], module)
                ?? throw new StartupException($"{config.OriginOf(name)}: {name} names no {module}, which is the only module for {mechanism} here");
        }

        if (config.Text(FileKey) is not { Length: > 0 } file)
        {
            return null;
        }

        var sections = Read(() => JaasText.ReadFile(File.ReadAllText(file)), config.OriginOf(FileKey), file);
        return sections.TryGetValue($"{listener.ToLowerInvariant()}.{Section}", out var own) || sections.TryGetValue(Section, out own)
            ? Fitting(own, module) : null;
    }

    /// <summary>What to set, for messages.</summary>
    public static string HowToSet(BrokerConfig config, string listener, string mechanism, string module, string options) =>
        $"set {new ListenerKeys(config, listener).NameOf(Key, mechanism)}=org.apache.kafka.common.security.{module} required {options};";

    private static JaasEntry? Fitting(IReadOnlyList<JaasEntry> entries, string module) =>
        entries.FirstOrDefault(entry => LoginReader.IsKafkaClass(entry.Module, module));

    private static T Read<T>(Func<T> read, string origin, string what)
    {
        try
        {
            return read();
        }
        catch (Exception fault) when (fault is FormatException or IOException or UnauthorizedAccessException)
        {
            throw new StartupException($"{origin}: {what}: {fault.Message}", fault);
        }
    }
}
