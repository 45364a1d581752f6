using System.ComponentModel;

namespace Barnabas.Client.Administering;

/// <summary>A delegation token, which lets an application authenticate as a user without that user's password. Immutable.</summary>
/// <param name="Id">The token ID, which is the SCRAM user name.</param>
/// <param name="Key">The value of <see cref="Hmac"/>.</param>
/// <param name="Owner">The principal that the token authenticates, such as <c>User:alice</c>.</param>
/// <param name="Requester">The principal that created the token.</param>
/// <param name="Renewers">Other principals that may renew the token.</param>
/// <param name="Issued">The creation time.</param>
/// <param name="Expires">The expiry time, unless the token is renewed.</param>
/// <param name="ExpiresAtLatest">The time beyond which the token cannot be renewed.</param>
public sealed record TokenInfo(
    string Id,
    byte[] Key,
    string Owner,
    string Requester,
    IReadOnlyList<string> Renewers,
    DateTimeOffset Issued,
    DateTimeOffset Expires,
    DateTimeOffset ExpiresAtLatest
)
{
    /// <summary>The HMAC of the token. Its Base64 form is the SCRAM password.</summary>
    public byte[] Hmac { get; init; } = Key;

    /// <summary>The former name of <see cref="Hmac"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public byte[] Key
    {
        get => Hmac;
        init => Hmac = value;
    }
}
