using Barnabas.Protocol.Sasl;

namespace Barnabas.Simulation.Clusters;

/// <summary>How clients of a simulated cluster log in. Counts what became of it. Owned by the world.</summary>
internal sealed class CountedLogin : ISaslMechanism
{
    public const string User = "client", Password = "pw";

    private readonly PlainMechanism _mechanism = new(User, Password);

    /// <inheritdoc/>
    public string Name => _mechanism.Name;

    /// <summary>Logins that were begun.</summary>
    public int Begun { get; private set; }

    /// <summary>Logins that a node has taken.</summary>
    public int Taken { get; private set; }

    /// <inheritdoc/>
    public ISaslConversation Begin()
    {
        Begun++;
        return new Conversation(this);
    }

    /// <summary>Owned by the link that logs in.</summary>
    private sealed class Conversation(CountedLogin login) : ISaslConversation
    {
        private readonly ISaslConversation _words = login._mechanism.Begin();

        public byte[]? Next(ReadOnlySpan<byte> challenge)
        {
            var next = _words.Next(challenge);
            login.Taken += next is null ? 1 : 0;
            return next;
        }
    }
}
