using System.Security.Cryptography;
using System.Text;
using Barnabas.Cluster.Security;

namespace Barnabas.Broker.Security.Sasl;

/// <summary>The server side of SASL/PLAIN (RFC 4616). Owned by its connection's authenticator.</summary>
/// <param name="passwords">The passwords, by user name.</param>
internal sealed class PlainServer(IReadOnlyDictionary<string, string> passwords) : ISaslServer
{
    private const string Wrong = "Authentication failed: Invalid username or password";

    public string Claimed { get; private set; } = "";

    public SaslVerdict Hear(ReadOnlySpan<byte> words, long nowMs)
    {
        var parts = Encoding.UTF8.GetString(words).Split('\0');
        if (parts.Length != 3)
        {
            return new SaslVerdict.Refused($"the PLAIN message is malformed: it has {parts.Length} parts instead of 3")
            {
                Told = $"Invalid SASL/PLAIN response: expected 3 tokens, got {parts.Length}",
            };
        }

        var (actsAs, user, password) = (parts[0], parts[1], parts[2]);
        Claimed = user;
        if (user.Length == 0 || password.Length == 0)
        {
            var what = user.Length == 0 ? "username" : "password";
            return new SaslVerdict.Refused($"the {what} is empty") { Told = $"Authentication failed: {what} not specified" };
        }

        // An unknown user takes as long as a wrong password.
        var isKnown = passwords.TryGetValue(user, out var expected);
        var isRight = IsSame(password, expected ?? "") | IsSame(password, AsJavaReadsIt(expected ?? ""));
        if (!(isRight & isKnown))
        {
            return new SaslVerdict.Refused(isKnown ? "the password is wrong" : "the user does not exist") { Told = Wrong };
        }

        return actsAs.Length == 0 || actsAs == user
            ? new SaslVerdict.Accepted([], new Principal(Principal.UserType, user))
            : new SaslVerdict.Refused("the client requested the authorization ID of another user")
            {
                Told = "Authentication failed: Client requested an authorization id that is different from username",
            };
    }

    /// <summary>
    /// Returns the password as a Java client would send it. Java reads properties files as Latin-1, so each UTF-8 byte becomes a character.
    /// </summary>
    private static string AsJavaReadsIt(string password) => Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(password));

    private static bool IsSame(string a, string b) =>
        CryptographicOperations.FixedTimeEquals(SHA256.HashData(Encoding.UTF8.GetBytes(a)), SHA256.HashData(Encoding.UTF8.GetBytes(b)));
}
