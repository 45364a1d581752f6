using System.Globalization;
using System.Text;
using Barnabas.Messages;

namespace Barnabas.Cluster.Metadata;

/// <summary>
/// Client quotas, SCRAM credentials, ACLs and delegation tokens, stored as their metadata records. Immutable; any thread may read it.
/// </summary>
public sealed class SecurityImage
{
    private static readonly PersistentMap<string, IMessage> None = PersistentMap<string, IMessage>.Empty(StringComparer.Ordinal);

    public static readonly SecurityImage Empty = new();

    private PersistentMap<string, IMessage> _quotas = None,
        _scram = None,
        _acls = None,
        _tokens = None;

    private SecurityImage() { }

    /// <summary>One record per entity and quota key.</summary>
    public IEnumerable<ClientQuotaRecord> Quotas => _quotas.Values.Cast<ClientQuotaRecord>();

    /// <summary>One record per user and mechanism.</summary>
    public IEnumerable<UserScramCredentialRecord> ScramCredentials => _scram.Values.Cast<UserScramCredentialRecord>();

    /// <summary>One record per ACL.</summary>
    public IEnumerable<AccessControlEntryRecord> Acls => _acls.Values.Cast<AccessControlEntryRecord>();

    /// <summary>One record per delegation token.</summary>
    public IEnumerable<DelegationTokenRecord> DelegationTokens => _tokens.Values.Cast<DelegationTokenRecord>();

    /// <summary>Whether both images share the same ACLs.</summary>
    internal bool HasSameAcls(SecurityImage other) => ReferenceEquals(_acls, other._acls);

    /// <summary>Returns the ACLs that differ between the images, with null on the side that lacks the ACL.</summary>
    internal IEnumerable<(AccessControlEntryRecord? Before, AccessControlEntryRecord? After)> AclChangesTo(SecurityImage after) =>
        _acls.ChangesTo(after._acls).Select(change => ((AccessControlEntryRecord?)change.Before, (AccessControlEntryRecord?)change.After));

    /// <summary>Returns the stored quota with the same entity and key as <paramref name="record"/>, or null.</summary>
    public ClientQuotaRecord? FindQuota(ClientQuotaRecord record) => _quotas.Find(QuotaKey(record)) as ClientQuotaRecord;

    /// <summary>Whether the quotas are unchanged since <paramref name="other"/>.</summary>
    public bool HasSameQuotas(SecurityImage other) => ReferenceEquals(_quotas, other._quotas);

    /// <summary>Returns the user's credential for a SCRAM mechanism, or null.</summary>
    public UserScramCredentialRecord? FindScramCredential(string user, sbyte mechanism) =>
        (UserScramCredentialRecord?)_scram.Find(ScramKey(user, mechanism));

    public bool HasTokens => _tokens.Count > 0;

    /// <summary>Returns the delegation token with this ID, or null.</summary>
    public DelegationTokenRecord? FindToken(string id) => (DelegationTokenRecord?)_tokens.Find(id);

    internal SecurityImage With(ClientQuotaRecord record)
    {
        var key = QuotaKey(record);
        return Change(next => next._quotas = record.Remove ? _quotas.Remove(key) : _quotas.Set(key, record));
    }

    internal SecurityImage With(UserScramCredentialRecord record) =>
        Change(next => next._scram = _scram.Set(ScramKey(record.Name, record.Mechanism), record));

    internal SecurityImage Without(RemoveUserScramCredentialRecord record) =>
        Change(next => next._scram = _scram.Remove(ScramKey(record.Name, record.Mechanism)));

    internal SecurityImage With(AccessControlEntryRecord record) => Change(next => next._acls = _acls.Set(record.Id.ToString(), record));

    internal SecurityImage Without(RemoveAccessControlEntryRecord record) =>
        Change(next => next._acls = _acls.Remove(record.Id.ToString()));

    internal SecurityImage With(DelegationTokenRecord record) => Change(next => next._tokens = _tokens.Set(record.TokenId, record));

    internal SecurityImage Without(RemoveDelegationTokenRecord record) => Change(next => next._tokens = _tokens.Remove(record.TokenId));

    private static string ScramKey(string user, sbyte mechanism) => user + "\0" + mechanism.ToString(CultureInfo.InvariantCulture);

    private static string QuotaKey(ClientQuotaRecord record)
    {
        var text = new StringBuilder();
        foreach (var part in record.Entity.OrderBy(part => part.EntityType, StringComparer.Ordinal))
        {
            text.Append(part.EntityType).Append(part.EntityName is null ? '\u0001' : '\u0002').Append(part.EntityName).Append('\0');
        }

        return text.Append(record.Key).ToString();
    }

    private SecurityImage Change(Action<SecurityImage> change)
    {
        var next = new SecurityImage
        {
            _quotas = _quotas,
            _scram = _scram,
            _acls = _acls,
            _tokens = _tokens,
        };
        change(next);
        return next;
    }
}
