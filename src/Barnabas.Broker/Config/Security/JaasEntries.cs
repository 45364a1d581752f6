using Barnabas.Base.Text;
using Barnabas.Broker.Config.Loading;

namespace Barnabas.Broker.Config.Security;

/// <summary>
/// Finds the JAAS entry for a listener and mechanism as Kafka does: first in <c>sasl.jaas.config</c>, then in the JAAS file. Error messages
/// never quote the entry. Stateless.
/// </summary>
internal static class JaasEntries
{
    /// <summary>The key of the JAAS file, which Kafka's scripts specify in KAFKA_OPTS.</summary>
    public const string FileKey = "barnabas.jaas.file";

    private const string Key = "sasl.jaas.config", Section = "KafkaServer";

    /// <summary>Returns the JAAS entry for a listener and SASL mechanism, or null if none is configured.</summary>
    /// <param name="config">The node's configuration.</param>
    /// <param name="listener">The listener name.</param>
    /// <param name="mechanism">The SASL mechanism name.</param>
    /// <param name="module">The trailing part of the supported login module's class name.</param>
    /// <exception cref="StartupException">The entry is malformed, or specifies another login module.</exception>
    public static JaasEntry? Find(BrokerConfig config, string listener, string mechanism, string module)
    {
        var name = new ListenerKeys(config, listener).NameOf(Key, mechanism);
        if (config.Find(name) is { } line)
        {
            return Fitting([Read(() => JaasText.ReadLine(line), config.OriginOf(name), name)], module)
                ?? throw new StartupException($"{config.OriginOf(name)}: {name} must specify {module}, the only supported login module for {mechanism}");
        }

        if (config.Text(FileKey) is not { Length: > 0 } file)
        {
            return null;
        }

        var sections = Read(() => JaasText.ReadFile(File.ReadAllText(file)), config.OriginOf(FileKey), file);
        return sections.TryGetValue($"{listener.ToLowerInvariant()}.{Section}", out var own) || sections.TryGetValue(Section, out own)
            ? Fitting(own, module) : null;
    }

    /// <summary>Returns an example setting, for error messages.</summary>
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
