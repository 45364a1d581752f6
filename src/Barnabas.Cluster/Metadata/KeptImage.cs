using System.Globalization;
using System.Text;
using Barnabas.Messages;

namespace Barnabas.Cluster.Metadata;

/// <summary>
/// Metadata that is kept whole as its records: quotas, SCRAM credentials, access rights and delegation tokens. Immutable; any thread may
/// read it.
/// </summary>
public sealed class KeptImage
{
    private static readonly PersistentMap<string, IMessage> None = PersistentMap<string, IMessage>.Empty(StringComparer.Ordinal);

    /// <summary>Nothing kept.</summary>
    public static readonly KeptImage Empty = new();

    private PersistentMap<string, IMessage> _quotas = None, _scram = None, _rights = None, _tokens = None;

    private KeptImage()
    {
    }

    /// <summary>One record per entity and quota key.</summary>
    public IEnumerable<ClientQuotaRecord> Quotas => _quotas.Values.Cast<ClientQuotaRecord>();

    /// <summary>One record per user and mechanism.</summary>
    public IEnumerable<UserScramCredentialRecord> ScramCredentials => _scram.Values.Cast<UserScramCredentialRecord>();

    /// <summary>One record per access right.</summary>
    public IEnumerable<AccessControlEntryRecord> AccessRights => _rights.Values.Cast<AccessControlEntryRecord>();

    /// <summary>One record per delegation token.</summary>
    public IEnumerable<DelegationTokenRecord> DelegationTokens => _tokens.Values.Cast<DelegationTokenRecord>();

    /// <summary>True when both have the same access rights.</summary>
    internal bool HasSameRights(KeptImage other) => ReferenceEquals(_rights, other._rights);

    /// <summary>The access rights that are not the same in both; null on the side that does not have them.</summary>
    internal IEnumerable<(AccessControlEntryRecord? Before, AccessControlEntryRecord? After)> RightsChangesTo(KeptImage after) =>
        _rights.ChangesTo(after._rights).Select(change => ((AccessControlEntryRecord?)change.Before, (AccessControlEntryRecord?)change.After));

    /// <summary>The record that a record of the same entity and key would replace; null for none.</summary>
    public ClientQuotaRecord? FindQuota(ClientQuotaRecord record) => _quotas.Find(QuotaKey(record)) as ClientQuotaRecord;

    /// <summary>True when the quotas are those of another image, and nobody has changed them in between.</summary>
    public bool HasQuotasOf(KeptImage other) => ReferenceEquals(_quotas, other._quotas);

    /// <summary>What is kept of a user's password for a SCRAM mechanism; null for none.</summary>
    public UserScramCredentialRecord? FindScramCredential(string user, sbyte mechanism) =>
        (UserScramCredentialRecord?)_scram.Find(ScramKey(user, mechanism));

    /// <summary>True when there are delegation tokens.</summary>
    public bool HasTokens => _tokens.Count > 0;

    /// <summary>The delegation token of that id, or null.</summary>
    public DelegationTokenRecord? FindToken(string id) => (DelegationTokenRecord?)_tokens.Find(id);

    internal KeptImage With(ClientQuotaRecord record)
    {
        var key = QuotaKey(record);
        return Change(next => next._quotas = record.Remove ? _quotas.Remove(key) : _quotas.Set(key, record));
    }

    internal KeptImage With(UserScramCredentialRecord record) =>
        Change(next => next._scram = _scram.Set(ScramKey(record.Name, record.Mechanism), record));

    internal KeptImage Without(RemoveUserScramCredentialRecord record) =>
        Change(next => next._scram = _scram.Remove(ScramKey(record.Name, record.Mechanism)));

    internal KeptImage With(AccessControlEntryRecord record) => Change(next => next._rights = _rights.Set(record.Id.ToString(), record));

    internal KeptImage Without(RemoveAccessControlEntryRecord record) =>
        Change(next => next._rights = _rights.Remove(record.Id.ToString()));

    internal KeptImage With(DelegationTokenRecord record) => Change(next => next._tokens = _tokens.Set(record.TokenId, record));

    internal KeptImage Without(RemoveDelegationTokenRecord record) => Change(next => next._tokens = _tokens.Remove(record.TokenId));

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

    private KeptImage Change(Action<KeptImage> change)
    {
        var next = new KeptImage { _quotas = _quotas, _scram = _scram, _rights = _rights, _tokens = _tokens };
        change(next);
        return next;
    }
}
