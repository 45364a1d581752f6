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

    private const string Key = "sasl.jaas.config",
        Section = "KafkaServer";

    /// <summary>Returns the JAAS entry for a listener and SASL mechanism, or null if none is configured.</summary>
    /// <param name="config">The node's configuration.</param>
    /// <param name="listener">The listener name.</param>
    /// <param name="mechanism">The SASL mechanism name.</param>
    /// <param name="module">The trailing part of the supported login module's class name.</param>
    /// <exception cref="StartupException">The entry is malformed, or specifies another login module.</exception>
    public static JaasEntry? Find(BrokerConfig config, string listener, string mechanism, string module)
    {
        var name = new ListenerKeys(config, listener).GetPrefixedName(Key, mechanism);
        if (config.Find(name) is { } line)
        {
            return FindByModule([Read(() => JaasParser.ReadLine(line), config.GetOrigin(name), name)], module)
                ?? throw new StartupException(
                    $"{config.GetOrigin(name)}: {name} must specify {module}, the only supported login module for {mechanism}"
                );
        }

        if (config.Text(FileKey) is not { Length: > 0 } file)
        {
            return null;
        }

        var sections = Read(() => JaasParser.ReadFile(File.ReadAllText(file)), config.GetOrigin(FileKey), file);
        return
            sections.TryGetValue($"{listener.ToLowerInvariant()}.{Section}", out var entries) || sections.TryGetValue(Section, out entries)
            ? FindByModule(entries, module)
            : null;
    }

    /// <summary>Returns an example setting, for error messages.</summary>
    public static string GetExampleSetting(BrokerConfig config, string listener, string mechanism, string module, string options) =>
        $"set {new ListenerKeys(config, listener).GetPrefixedName(Key, mechanism)}=org.apache.kafka.common.security.{module} "
        + $"required {options};";

    private static JaasEntry? FindByModule(IReadOnlyList<JaasEntry> entries, string module) =>
        entries.FirstOrDefault(entry => SaslConfigReader.IsKafkaClass(entry.Module, module));

    private static T Read<T>(Func<T> read, string origin, string subject)
    {
        try
        {
            return read();
        }
        catch (Exception exception) when (exception is FormatException or IOException or UnauthorizedAccessException)
        {
            throw new StartupException($"{origin}: {subject}: {exception.Message}", exception);
        }
    }
}
