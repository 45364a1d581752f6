using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;

namespace Barnabas.Broker.Security.Tls;

/// <summary>Says by which name a broker knows the owner of a certificate, for those who are about to write rules or super users. Immutable.</summary>
public sealed class CertificateNames
{
    private readonly PrincipalMapping _rules;

    private CertificateNames(PrincipalMapping rules) => _rules = rules;

    /// <summary>By the settings of a broker; all but those on names are passed over.</summary>
    /// <param name="settings">In any order; of a key that comes twice the last one counts.</param>
    /// <param name="listener">Where the owner connects; null where no listener has rules of its own.</param>
    /// <param name="origin">Where the settings are from, for messages.</param>
    /// <exception cref="ArgumentException">They are no rules, or the listener has to be named.</exception>
    public static CertificateNames Of(IEnumerable<KeyValuePair<string, string>> settings, string? listener, string origin)
    {
        var rules = settings.Where(setting => setting.Key.EndsWith(PrincipalMapping.Key, StringComparison.Ordinal)).GroupBy(setting => setting.Key)
            .ToDictionary(same => same.Key, same => same.Last().Value, StringComparer.Ordinal);
        if (listener is null && rules.Keys.FirstOrDefault(key => key != PrincipalMapping.Key) is { } own)
        {
            throw new ArgumentException($"{origin} has {own}: say with --listener where the certificate is shown");
        }

        try
        {
            return new CertificateNames(PrincipalMapping.Read(
                (listener is null ? null : rules.GetValueOrDefault(ConfigLoader.PrefixOf(listener) + PrincipalMapping.Key))
                ?? rules.GetValueOrDefault(PrincipalMapping.Key) ?? PrincipalMapping.Default, origin));
        }
        catch (StartupException fault)
        {
            throw new ArgumentException(fault.Message, fault);
        }
    }

    /// <summary>By a <c>server.properties</c>, which need not be of this machine.</summary>
    /// <inheritdoc cref="Of"/>
    public static CertificateNames OfFile(string file, string? listener)
    {
        try
        {
            return Of(PropertiesFile.Read(file).Select(entry => KeyValuePair.Create(entry.Key, entry.Value)), listener, file);
        }
        catch (StartupException fault)
        {
            throw new ArgumentException(fault.Message, fault);
        }
    }

    /// <summary>The name for a subject.</summary>
    /// <exception cref="ArgumentException">No rule gives it one.</exception>
    public string NameOf(string subject)
    {
        try
        {
            return _rules.NameOf(subject);
        }
        catch (UnnamedException fault)
        {
            throw new ArgumentException($"nobody gets in with it: {fault.Message}", fault);
        }
    }
}
