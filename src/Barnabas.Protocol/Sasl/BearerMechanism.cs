using System.Security.Authentication;
using System.Text;

namespace Barnabas.Protocol.Sasl;

/// <summary>The client side of SASL/OAUTHBEARER (RFC 7628). Immutable.</summary>
/// <param name="token">Returns the token for one authentication.</param>
/// <param name="extensions">The SASL extensions, whose names and values the caller has validated.</param>
/// <param name="onRejected">Receives a token that the server has rejected.</param>
public sealed class BearerMechanism(Func<string> token, IReadOnlyDictionary<string, string>? extensions, Action<string>? onRejected = null)
    : ISaslMechanism
{
    private readonly string _extensions = string.Concat(extensions?.Select(each => $"{each.Key}={each.Value}\u0001") ?? []);

    /// <summary>Creates the mechanism without extensions.</summary>
    public BearerMechanism(Func<string> token)
        : this(token, null) { }

    /// <inheritdoc/>
    public string Name => "OAUTHBEARER";

    /// <summary>Returns the token that the next authentication would send.</summary>
    public Func<string> TokenProvider => token;

    /// <inheritdoc/>
    public ISaslConversation Begin()
    {
        var text = GetToken();
        return new Conversation(Encoding.UTF8.GetBytes($"n,,\u0001auth=Bearer {text}\u0001{_extensions}\u0001"), () =>
            onRejected?.Invoke(text)
        );
    }

    private string GetToken()
    {
        try
        {
            return token();
        }
        catch (Exception error)
        {
            throw new AuthenticationException($"the token could not be fetched: {error.Message}", error);
        }
    }

    /// <summary>After rejecting a token, the broker sends the reason and expects one byte before it fails the authentication.</summary>
    private sealed class Conversation(byte[] message, Action onRejected) : ISaslConversation
    {
        private bool _isSent;

        public byte[]? Next(ReadOnlySpan<byte> challenge)
        {
            if (!_isSent)
            {
                _isSent = true;
                return message;
            }

            if (challenge.IsEmpty)
            {
                return null;
            }

            onRejected();
            return [1];
        }
    }
}
