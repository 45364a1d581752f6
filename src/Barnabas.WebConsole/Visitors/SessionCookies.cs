using System.Buffers.Text;
using System.Security.Cryptography;

namespace Barnabas.WebConsole.Visitors;

/// <summary>A sign-in with the form. It has credentials only if the consoles share a <see cref="SessionKey"/>. Immutable.</summary>
internal sealed record Session(string Id, (string User, string Password)? Credentials = null)
{
    /// <summary>The secret in the <see cref="VisitorStore"/>.</summary>
    public string Secret => $"cookie {Id}";
}

/// <summary>
/// Reads and writes the cookies of a sign-in. Without a <see cref="SessionKey"/>, the cookie is a random ID. With one, it also holds the
/// sealed credentials, and a second cookie proves recent activity. Only that one is renewed, so that a late response cannot undo a
/// sign-out. Thread-safe.
/// </summary>
internal sealed class SessionCookies(ConsoleOptions options)
{
    /// <summary>The lifetime of a sealed cookie. It limits the use of a copy on the consoles that have not seen the sign-out.</summary>
    public static readonly TimeSpan MaxAge = TimeSpan.FromHours(8);

    private const string Purpose = "sign-in",
        Activity = "-active";

    private const int MaxCookieLength = 4000,
        MaxEnded = 100_000;

    private readonly HashSet<string> _ended = [];
    private readonly Queue<string> _endedOrder = [];

    private DateTimeOffset Now => options.Time.GetUtcNow();

    /// <summary>Creates a session and its cookie, which <see cref="Begin"/> sends once the cluster has accepted the credentials.</summary>
    /// <exception cref="PageException">Browsers would drop the cookie.</exception>
    public (Session Session, string Cookie) Create(string user, string password)
    {
        var id = Base64Url.EncodeToString(RandomNumberGenerator.GetBytes(32));
        return (options.SessionKey?.Seal(Purpose, Now + MaxAge, id, user, password) ?? id) is { Length: <= MaxCookieLength } cookie
            ? (new(id), cookie)
            : throw new PageException(StatusCodes.Status400BadRequest, "The user name and the password are too long for a cookie.");
    }

    public void Begin(HttpContext http, Session session, string cookie)
    {
        Set(http, "", cookie);
        MarkActive(http, session);
    }

    public Session? Find(HttpContext http)
    {
        var cookie = http.Request.Cookies[GetName(http)];
        if (options.SessionKey is not { } key)
        {
            return cookie is null ? null : new(cookie);
        }

        if (
            key.Open(Purpose, Now, cookie) is not [var id, var user, var password]
            || key.Open(id + Activity, Now, http.Request.Cookies[GetName(http) + Activity]) is null
        )
        {
            return null;
        }

        lock (_ended)
        {
            return _ended.Contains(id) ? null : new(id, (user, password));
        }
    }

    public void MarkActive(HttpContext http, Session session)
    {
        if (options.SessionKey is { } key)
        {
            Set(http, Activity, key.Seal(session.Id + Activity, Now + VisitorStore.MaxIdleTime));
        }
    }

    /// <summary>Makes this console reject the copies of a sealed cookie.</summary>
    public void End(Session session)
    {
        lock (_ended)
        {
            if (session.Credentials is not null && _ended.Add(session.Id))
            {
                _endedOrder.Enqueue(session.Id);
            }

            if (_ended.Count > MaxEnded)
            {
                _ended.Remove(_endedOrder.Dequeue());
            }
        }
    }

    public void Clear(HttpContext http) => Set(http, "", null);

    // Browsers share cookies among the ports of a host.
    private string GetName(HttpContext http) => $"barnabas-{options.SessionKey?.Id ?? $"{http.Connection.LocalPort}"}";

    // Without a Path attribute, the cookie applies to the directory that the browser sees, including a proxy's prefix.
    private void Set(HttpContext http, string suffix, string? value) =>
        http.Response.Headers.Append(
            "Set-Cookie",
            $"{GetName(http)}{suffix}={value}; HttpOnly; SameSite=Strict{(value is null ? "; Max-Age=0" : "")}"
                + (http.Request.IsHttps || options.Url?.Scheme == Uri.UriSchemeHttps ? "; Secure" : "")
        );
}
