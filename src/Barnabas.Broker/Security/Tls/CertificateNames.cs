using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;

namespace Barnabas.Broker.Security.Tls;

/// <summary>
/// Computes the principal name that a broker derives from a certificate, for operators who write ACLs or super users. Immutable.
/// </summary>
public sealed class CertificateNames
{
    private readonly PrincipalMapping _rules;

    private CertificateNames(PrincipalMapping rules) => _rules = rules;

    /// <summary>Creates an instance from a broker's settings, of which only the mapping rules are used.</summary>
    /// <param name="settings">The settings; the last occurrence of a key applies.</param>
    /// <param name="listener">The listener that the client connects to; may be null if no listener has its own rules.</param>
    /// <param name="origin">The source of the settings, for error messages.</param>
    /// <exception cref="ArgumentException">The rules are invalid, or a listener must be specified.</exception>
    public static CertificateNames FromSettings(IEnumerable<KeyValuePair<string, string>> settings, string? listener, string origin)
    {
        var rules = settings
            .Where(setting => setting.Key.EndsWith(PrincipalMapping.Key, StringComparison.Ordinal))
            .GroupBy(setting => setting.Key)
            .ToDictionary(group => group.Key, group => group.Last().Value, StringComparer.Ordinal);
        if (listener is null && rules.Keys.FirstOrDefault(key => key != PrincipalMapping.Key) is { } listenerKey)
        {
            throw new ArgumentException($"{origin} sets {listenerKey}; specify the listener with --listener");
        }

        try
        {
            return new CertificateNames(
                PrincipalMapping.Read(
                    (listener is null ? null : rules.GetValueOrDefault(ConfigLoader.GetListenerPrefix(listener) + PrincipalMapping.Key))
                        ?? rules.GetValueOrDefault(PrincipalMapping.Key)
                        ?? PrincipalMapping.Default,
                    origin
                )
            );
        }
        catch (StartupException exception)
        {
            throw new ArgumentException(exception.Message, exception);
        }
    }

    /// <summary>Creates an instance from a <c>server.properties</c> file, which may belong to another host.</summary>
    /// <inheritdoc cref="FromSettings"/>
    public static CertificateNames FromFile(string file, string? listener)
    {
        try
        {
            return FromSettings(ConfigFile.Read(file).Select(entry => KeyValuePair.Create(entry.Key, entry.Value)), listener, file);
        }
        catch (StartupException exception)
        {
            throw new ArgumentException(exception.Message, exception);
        }
    }

    /// <summary>Returns the principal name for a subject.</summary>
    /// <exception cref="ArgumentException">No rule maps the subject.</exception>
    public string GetPrincipalName(string subject)
    {
        try
        {
            return _rules.GetPrincipalName(subject);
        }
        catch (PrincipalMappingException exception)
        {
            throw new ArgumentException($"a broker would reject this certificate: {exception.Message}", exception);
        }
    }
}
