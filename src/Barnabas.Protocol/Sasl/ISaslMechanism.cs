namespace Barnabas.Protocol.Sasl;

/// <summary>The client side of a SASL mechanism. Immutable; each connection has a separate conversation.</summary>
public interface ISaslMechanism
{
    /// <summary>The mechanism name in the SASL handshake.</summary>
    string Name { get; }

    /// <summary>Starts authenticating a new connection. May block to fetch a token.</summary>
    ISaslConversation Begin();
}

/// <summary>The client's state in one SASL exchange. Owned by the connection.</summary>
public interface ISaslConversation
{
    /// <summary>Returns the client's next message, or null when the exchange is complete. May take milliseconds.</summary>
    /// <param name="challenge">The broker's last message, or empty on the first call.</param>
    /// <exception cref="System.Security.Authentication.AuthenticationException">The broker failed to authenticate itself.</exception>
    byte[]? Next(ReadOnlySpan<byte> challenge);
}
