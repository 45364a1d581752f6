using System.Text;
using Barnabas.Protocol.Sasl;

namespace Barnabas.Tests.Protocol.Sasl;

public sealed class ScramTests
{
    /// <summary>The example from RFC 7677.</summary>
    [Fact]
    public void Client_messages_match_the_RFC_example()
    {
        var conversation = new ScramMechanism(ScramHash.Sha256, "user", "pencil", () => "rOprNGfwEbeRWgbNEkqO").Begin();
        Assert.Equal("n,,n=user,r=rOprNGfwEbeRWgbNEkqO", Next(""));
        Assert.Equal(
            "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=",
            Next("r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096")
        );
        Assert.Null(Next("v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="));

        string? Next(string challenge) =>
            conversation.Next(Encoding.UTF8.GetBytes(challenge)) is { } message ? Encoding.UTF8.GetString(message) : null;
    }

    [Theory]
    [InlineData("a,b=c"), InlineData("=2C"), InlineData("ä€"), InlineData("")]
    public void User_names_round_trip_through_escaping(string name)
    {
        Assert.True(ScramText.TryUnescapeName(ScramText.EscapeName(name), out var unescaped));
        Assert.Equal(name, unescaped);
        Assert.DoesNotContain(',', ScramText.EscapeName(name));
    }

    [Fact]
    public void Unescaped_equals_sign_in_a_name_is_rejected() => Assert.False(ScramText.TryUnescapeName("a=b", out _));
}
