using System.Text;
using Barnabas.Broker.Security.Sasl;

namespace Barnabas.Tests.Broker.Security.Sasl;

public sealed class PlainServerTests
{
    private static readonly Dictionary<string, string> Passwords = new()
    {
        ["alice"] = "s3cret",
        ["ä,="] = "€",
        ["empty"] = "",
    };

    [Theory]
    [InlineData("\0alice\0s3cret", "alice"), InlineData("alice\0alice\0s3cret", "alice"), InlineData("\0ä,=\0€", "ä,=")]
    [InlineData("\0ä,=\0â\u0082¬", "ä,=")]
    public void Correct_password_is_accepted(string message, string user) =>
        Assert.Equal(user, ScramServerTests.AssertAccepted(Authenticate(message)).Principal.Name);

    /// <summary>CVE-2017-12610: a user could impersonate another.</summary>
    [Theory]
    [InlineData("\0alice\0S3cret", "Authentication failed: invalid credentials with SASL mechanism PLAIN. Check them and retry.")]
    [InlineData("\0bob\0s3cret", "Authentication failed: invalid credentials with SASL mechanism PLAIN. Check them and retry.")]
    [InlineData("\0\0s3cret", "Authentication failed: username not specified")]
    [InlineData("\0empty\0", "Authentication failed: password not specified")]
    [InlineData("admin\0alice\0s3cret", "Authentication failed: acting as another user is not supported. Omit the authorization ID.")]
    [InlineData("alice s3cret", "Invalid SASL/PLAIN response: expected 3 tokens, got 1")]
    [InlineData("\0alice\0s3cret\0", "Invalid SASL/PLAIN response: expected 3 tokens, got 4")]
    public void Invalid_credentials_are_rejected(string message, string? clientMessage)
    {
        var rejected = ScramServerTests.AssertRejected(Authenticate(message));
        Assert.Equal(clientMessage, rejected.ClientMessage);
        Assert.DoesNotContain("s3cret", rejected.Reason);
    }

    private static SaslResult Authenticate(string message) => new PlainServer(Passwords).Evaluate(Encoding.UTF8.GetBytes(message), 0);
}
