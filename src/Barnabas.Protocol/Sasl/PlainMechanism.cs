using System.Text;

namespace Barnabas.Protocol.Sasl;

/// <summary>The client side of SASL/PLAIN, which sends the username and password in clear text. Immutable.</summary>
public sealed class PlainMechanism(string username, string password) : ISaslMechanism
{
    /// <inheritdoc/>
    public string Name => "PLAIN";

    /// <inheritdoc/>
    public ISaslConversation Begin() => new SingleMessageConversation(Encoding.UTF8.GetBytes($"\0{username}\0{password}"));
}

/// <summary>An exchange that consists of a single client message. Owned by the connection.</summary>
internal sealed class SingleMessageConversation(byte[] message) : ISaslConversation
{
    private bool _isSent;

    public byte[]? Next(ReadOnlySpan<byte> challenge)
    {
        var next = _isSent ? null : message;
        _isSent = true;
        return next;
    }
}
