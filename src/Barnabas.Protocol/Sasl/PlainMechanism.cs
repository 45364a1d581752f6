using System.Text;

namespace Barnabas.Protocol.Sasl;

/// <summary>User name and password as they are. Immutable.</summary>
public sealed class PlainMechanism(string username, string password) : ISaslMechanism
{
    /// <inheritdoc/>
    public string Name => "PLAIN";

    /// <inheritdoc/>
    public ISaslConversation Begin() => new OneMessage(Encoding.UTF8.GetBytes($"\0{username}\0{password}"));
}

/// <summary>A conversation in which only the client speaks. Owned by whoever connects.</summary>
internal sealed class OneMessage(byte[] message) : ISaslConversation
{
    private bool _isSaid;

    public byte[]? Next(ReadOnlySpan<byte> challenge)
    {
        var next = _isSaid ? null : message;
        _isSaid = true;
        return next;
    }
}
