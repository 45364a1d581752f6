using System.Security.Cryptography;
using System.Text;
using Barnabas.Cluster.Security;

namespace Barnabas.Broker.Security.Sasl;

/// <summary>The server side of SASL/PLAIN (RFC 4616). Owned by its connection's authenticator.</summary>
/// <param name="passwords">The passwords, by user name.</param>
internal sealed class PlainServer(IReadOnlyDictionary<string, string> passwords) : ISaslServer
{
    private const string InvalidCredentialsMessage =
        "Authentication failed: invalid credentials with SASL mechanism PLAIN. Check them and retry.";

    public string ClaimedUser { get; private set; } = "";

    public SaslResult Evaluate(ReadOnlySpan<byte> message, long nowMs)
    {
        var parts = Encoding.UTF8.GetString(message).Split('\0');
        if (parts.Length != 3)
        {
            return new SaslResult.Rejected($"the PLAIN message is malformed: it has {parts.Length} parts instead of 3")
            {
                ClientMessage = $"Invalid SASL/PLAIN response: expected 3 tokens, got {parts.Length}",
            };
        }

        var authorizationId = parts[0];
        var user = parts[1];
        var password = parts[2];
        ClaimedUser = user;
        if (user.Length == 0 || password.Length == 0)
        {
            var field = user.Length == 0 ? "username" : "password";
            return new SaslResult.Rejected($"the {field} is empty") { ClientMessage = $"Authentication failed: {field} not specified" };
        }

        // The comparison also runs for an unknown user, so that timing does not reveal which users exist.
        var isKnown = passwords.TryGetValue(user, out var expected);
        var isMatch = IsSame(password, expected ?? "") | IsSame(password, AsJavaReadsIt(expected ?? ""));
        if (!(isMatch & isKnown))
        {
            return new SaslResult.Rejected(isKnown ? "the password is wrong" : "the user does not exist")
            {
                ClientMessage = InvalidCredentialsMessage,
            };
        }

        return authorizationId.Length == 0 || authorizationId == user
            ? new SaslResult.Accepted([], new Principal(Principal.UserType, user))
            : new SaslResult.Rejected("the client requested the authorization ID of another user")
            {
                ClientMessage = "Authentication failed: acting as another user is not supported. Omit the authorization ID.",
            };
    }

    /// <summary>
    /// Returns the password as a Java client would send it. Java reads properties files as Latin-1, so each UTF-8 byte becomes a character.
    /// </summary>
    private static string AsJavaReadsIt(string password) => Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(password));

    private static bool IsSame(string a, string b) =>
        CryptographicOperations.FixedTimeEquals(SHA256.HashData(Encoding.UTF8.GetBytes(a)), SHA256.HashData(Encoding.UTF8.GetBytes(b)));
}
