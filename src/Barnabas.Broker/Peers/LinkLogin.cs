using System.Security.Authentication;
using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Security.Sasl.Bearer;
using Barnabas.Cluster.Security;
using Barnabas.Messages;
using Barnabas.Protocol.Sasl;

namespace Barnabas.Broker.Peers;

/// <summary>How this node logs in at others. Immutable.</summary>
/// <param name="User">Who it is to them; null where its token says that.</param>
/// <param name="Mechanism">What it says to them.</param>
/// <param name="Slow">Runs what takes milliseconds.</param>
/// <param name="Report">Told, for the operator, when they do not take it.</param>
internal sealed record LinkLogin(string? User, ISaslMechanism Mechanism, Loop Slow, Action<string> Report)
{
    /// <summary>What the mechanism shows, and has to be fetched first; null for a password.</summary>
    public OwnToken? Token { get; init; }

    /// <summary>As whom they know this node, once there has been a token.</summary>
    public Principal Name => new(Principal.UserType, User ?? Token!.User!);
}

/// <summary>One login over a link, from the choice of the mechanism to its end. Owned by the link's loop.</summary>
/// <param name="login">What is said.</param>
/// <param name="loop">The link's.</param>
/// <param name="send">Sends a call; nothing is done where the connection has broken meanwhile.</param>
/// <param name="ended">
/// Gets how long the peer takes this node for who it is, 0 for ever, or why it does not; an empty reason is one that the operator knows already.
/// </param>
internal sealed class LoginTalk(LinkLogin login, Loop loop, Action<LinkCall> send, Action<long, string?> ended)
{
    private ISaslConversation? _conversation;
    private long _sessionMs;

    /// <summary>Begins.</summary>
    public void Begin()
    {
        if (login.Token is { } token)
        {
            token.Ask(isThere => loop.Post(new ActionTask(isThere ? Choose : () => ended(0, ""))));
        }
        else
        {
            Choose();
        }
    }

    private void Choose() => send(new LinkCall<SaslHandshakeResponse>(new SaslHandshakeRequest { Mechanism = login.Mechanism.Name }, (answer, _) =>
    {
        if (answer is { ErrorCode: ErrorCode.None })
        {
            Think([]);
        }
        else if (answer is not null)
        {
            ended(0, $"it does not take {login.Mechanism.Name}, but {string.Join(", ", answer.Mechanisms)}");
        }
    })
    {
        VersionMin = 1,
    });

    // Beside the loop: a password is hashed thousands of times.
    private void Think(byte[] challenge) => login.Slow.Post(new ActionTask(() =>
    {
        byte[]? words = null;
        string? problem = null;
        try
        {
            words = (_conversation ??= login.Mechanism.Begin()).Next(challenge);
        }
        catch (AuthenticationException fault)
        {
            problem = fault.Message;
        }

        loop.Post(new ActionTask(() => Say(words, problem)));
    }));

    private void Say(byte[]? words, string? problem)
    {
        if (words is null)
        {
            ended(_sessionMs, problem);
            return;
        }

        send(new LinkCall<SaslAuthenticateResponse>(new SaslAuthenticateRequest { AuthBytes = words }, (answer, _) =>
        {
            if (answer is { ErrorCode: ErrorCode.None })
            {
                _sessionMs = answer.SessionLifetimeMs;
                Think(answer.AuthBytes);
            }
            else if (answer is not null)
            {
                ended(0, answer.ErrorMessage ?? answer.ErrorCode.ProtocolName());
            }
        })
        {
            VersionMin = 1,
        });
    }
}
