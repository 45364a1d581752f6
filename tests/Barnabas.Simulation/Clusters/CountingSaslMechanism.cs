using Barnabas.Protocol.Sasl;

namespace Barnabas.Simulation.Clusters;

/// <summary>
/// The SASL mechanism of simulated clients. Counts started and completed authentications. Owned by the simulator's thread.
/// </summary>
internal sealed class CountingSaslMechanism : ISaslMechanism
{
    public const string User = "client",
        Password = "pw";

    private readonly PlainMechanism _mechanism = new(User, Password);

    /// <inheritdoc/>
    public string Name => _mechanism.Name;

    /// <summary>The number of authentications started.</summary>
    public int StartedCount { get; private set; }

    /// <summary>The number of authentications that succeeded.</summary>
    public int CompletedCount { get; private set; }

    /// <inheritdoc/>
    public ISaslConversation Begin()
    {
        StartedCount++;
        return new Conversation(this);
    }

    /// <summary>One SASL exchange. Owned by the connection that authenticates.</summary>
    private sealed class Conversation(CountingSaslMechanism owner) : ISaslConversation
    {
        private readonly ISaslConversation _inner = owner._mechanism.Begin();

        public byte[]? Next(ReadOnlySpan<byte> challenge)
        {
            var next = _inner.Next(challenge);
            owner.CompletedCount += next is null ? 1 : 0;
            return next;
        }
    }
}
