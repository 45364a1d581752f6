using System.Security.Cryptography;
using System.Text;
using Barnabas.Cluster.Security;

namespace Barnabas.Broker.Security.Sasl;

/// <summary>Judges a name and a password that came as they are (RFC 4616). Owned by its login.</summary>
/// <param name="passwords">By user.</param>
internal sealed class PlainServer(IReadOnlyDictionary<string, string> passwords) : ISaslServer
{
    private const string Wrong = "Authentication failed: Invalid username or password";

    public string Claimed { get; private set; } = "";

    public SaslVerdict Hear(ReadOnlySpan<byte> words, long nowMs)
    {
        var parts = Encoding.UTF8.GetString(words).Split('\0');
        if (parts.Length != 3)
        {
            return new SaslVerdict.Refused($"what came is no name and password: it has {parts.Length} parts in place of 3")
            {
                Told = $"Invalid SASL/PLAIN response: expected 3 tokens, got {parts.Length}",
            };
        }

        var (actsAs, user, password) = (parts[0], parts[1], parts[2]);
        Claimed = user;
        if (user.Length == 0 || password.Length == 0)
        {
            var what = user.Length == 0 ? "username" : "password";
            return new SaslVerdict.Refused($"there is no {what}") { Told = $"Authentication failed: {what} not specified" };
        }

        // An unknown user costs the same as a wrong password.
        var isKnown = passwords.TryGetValue(user, out var expected);
        var isRight = IsSame(password, expected ?? "") | IsSame(password, AsJavaReadsIt(expected ?? ""));
        if (!(isRight & isKnown))
        {
            return new SaslVerdict.Refused(isKnown ? "the password is wrong" : "there is no such user") { Told = Wrong };
        }

        return actsAs.Length == 0 || actsAs == user
            ? new SaslVerdict.Accepted([], new Principal(Principal.UserType, user))
            : new SaslVerdict.Refused("it wants to act as another user")
            {
                Told = "Authentication failed: Client requested an authorization id that is different from username",
            };
    }

    /// <summary>Java reads properties files as Latin-1: from a file with the same password a client there sends each byte of it as a letter.</summary>
    private static string AsJavaReadsIt(string password) => Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(password));

    private static bool IsSame(string a, string b) =>
        CryptographicOperations.FixedTimeEquals(SHA256.HashData(Encoding.UTF8.GetBytes(a)), SHA256.HashData(Encoding.UTF8.GetBytes(b)));
}
