namespace Barnabas.Protocol.Sasl;

/// <summary>A way to say who a client is. Immutable; each connection has a conversation of its own.</summary>
public interface ISaslMechanism
{
    /// <summary>Its name in the protocol.</summary>
    string Name { get; }

    /// <summary>Begins with a new connection. May block: a token may have to be fetched.</summary>
    ISaslConversation Begin();
}

/// <summary>What client and broker say to each other. Owned by whoever connects.</summary>
public interface ISaslConversation
{
    /// <summary>The client's next words; null when it has nothing more to say. May take milliseconds.</summary>
    /// <param name="challenge">What the broker said last; empty before the first.</param>
    /// <exception cref="System.Security.Authentication.AuthenticationException">The broker is not who it says.</exception>
    byte[]? Next(ReadOnlySpan<byte> challenge);
}
