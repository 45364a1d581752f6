using System.Security.Authentication;
using System.Text;

namespace Barnabas.Protocol.Sasl;

/// <summary>The client side of SASL/OAUTHBEARER (RFC 7628). Immutable.</summary>
public sealed class BearerMechanism(Func<string> token) : ISaslMechanism
{
    /// <inheritdoc/>
    public string Name => "OAUTHBEARER";

    /// <inheritdoc/>
    public ISaslConversation Begin() => new Conversation(Fetch());

    private byte[] Fetch()
    {
        try
        {
            return Encoding.UTF8.GetBytes($"n,,\u0001auth=Bearer {token()}\u0001\u0001");
        }
        catch (Exception error)
        {
            throw new AuthenticationException($"the token could not be fetched: {error.Message}", error);
        }
    }

    /// <summary>After rejecting a token, the broker sends the reason and expects one byte before it fails the authentication.</summary>
    private sealed class Conversation(byte[] message) : ISaslConversation
    {
        private bool _isSent;

        public byte[]? Next(ReadOnlySpan<byte> challenge)
        {
            if (!_isSent)
            {
                _isSent = true;
                return message;
            }

            return challenge.IsEmpty ? null : [1];
        }
    }
}
