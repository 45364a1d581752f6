using System.ComponentModel;

namespace Barnabas.Client.Administering;

/// <summary>A delegation token, with which programs log in that shall not have a user's password. Immutable.</summary>
/// <param name="Id">The name to log in with.</param>
/// <param name="Key">Its HMAC: in Base64 it is the password.</param>
/// <param name="Owner">As whom one is logged in, such as <c>User:alice</c>.</param>
/// <param name="Requester">Who had it made.</param>
/// <param name="Renewers">Who else may renew it.</param>
/// <param name="Issued">When it was made.</param>
/// <param name="Expires">When it ends unless it is renewed.</param>
/// <param name="ExpiresAtLatest">When it ends in any case.</param>
public sealed record TokenInfo(
    string Id, byte[] Key, string Owner, string Requester, IReadOnlyList<string> Renewers, DateTimeOffset Issued, DateTimeOffset Expires,
    DateTimeOffset ExpiresAtLatest)
{
    /// <summary>The HMAC of the token. Its Base64 form is the SCRAM password.</summary>
    public byte[] Hmac { get; init; } = Key;

    /// <summary>The former name of <see cref="Hmac"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public byte[] Key { get => Hmac; init => Hmac = value; }
}
