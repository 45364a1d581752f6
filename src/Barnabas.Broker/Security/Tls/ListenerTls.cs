using Barnabas.Cluster.Security;

namespace Barnabas.Broker.Security.Tls;

/// <summary>What a listener with TLS goes by. Any thread.</summary>
/// <param name="source">Its keys and certificates.</param>
/// <param name="rules">Make names of certificates; null where clients are not named by them.</param>
/// <param name="uses">Told of clients with certificates.</param>
internal sealed class ListenerTls(TlsSource source, PrincipalMapping? rules, AuthorityUses uses)
{
    /// <summary>For connections that begin now.</summary>
    public TlsContext Context => source.Context;

    /// <summary>Counts who shows certificates of which authority.</summary>
    public AuthorityUses Uses => uses;

    /// <summary>Who has shown a certificate of this subject; nobody in particular without one, or where clients log in otherwise.</summary>
    /// <exception cref="UnnamedException">No rule gives him a name.</exception>
    public Principal PrincipalOf(string? subject) =>
        rules is null || subject is null ? Principal.Anonymous : new Principal(Principal.UserType, rules.NameOf(subject));
}
