using System.Buffers.Text;
using System.Net;
using System.Text;
using System.Text.Json;
using Barnabas.Client;
using Barnabas.WebConsole.Hosting;
using Barnabas.WebConsole.Ui;
using Barnabas.WebConsole.Views;

namespace Barnabas.WebConsole.Visitors;

/// <summary>Identifies the visitor of a request. Only the cluster validates credentials, through SASL. Thread-safe.</summary>
internal sealed class SignIn(ConsoleOptions options, VisitorStore visitors)
{
    public const string Path = "sign-in",
        OutPath = "sign-out";

    private const int MaxCredentialLength = 16 << 10;

    private readonly SignInThrottle _throttle = new(options.Time);
    private readonly SessionCookies _cookies = new(options);

    // Each attempt has a client, which costs threads.
    private readonly SemaphoreSlim _attempts = new(8);

    private IEnumerable<SaslMechanism> PasswordMechanisms => options.Mechanisms.Where(each => each != SaslMechanism.OAuthBearer);

    public static bool Handles(string path) => path is Path or OutPath;

    /// <summary>Returns the visitor, or null if the request must sign in.</summary>
    /// <param name="http">The request.</param>
    /// <param name="isActive">Whether the visitor caused the request, which a page's automatic refresh does not show.</param>
    /// <exception cref="PageException">The cluster rejects the credentials of a header.</exception>
    public async Task<Visitor?> FindVisitorAsync(HttpContext http, bool isActive)
    {
        var visitor =
            options.Mechanisms.Count == 0 ? visitors.GetShared() : await FindByCookieAsync(http, isActive) ?? await FindByHeaderAsync(http);
        if (isActive)
        {
            visitor?.MarkActive();
        }

        return visitor;
    }

    /// <summary>Sends a stream or a download, and ends it if the cluster no longer accepts the visitor's credentials.</summary>
    public async Task WatchAsync(Visit visit, Func<Visit, Task> send)
    {
        using var timer = new PeriodicTimer(Visitor.VerificationInterval, options.Time);
        var sending = send(visit);
        try
        {
            while (
                await Task.WhenAny(sending, timer.WaitForNextTickAsync().AsTask()) != sending
                && await VerifyAsync(visit.Visitor) is not null
            ) { }
        }
        catch (PageException)
        {
            // Credentials that cannot be verified do not keep a stream open. A browser reconnects.
            visit.Http.Abort();
        }

        await sending;
    }

    /// <summary>Serves the form, signs in, or signs out.</summary>
    public async Task HandleAsync(HttpContext http, string path)
    {
        var isPost = HttpMethods.IsPost(http.Request.Method);
        var next = GetLocalUrl(http.Request.Query["next"]);
        var form = new SignInForm(Links.To(Path, ("next", next)), PasswordMechanisms.Any());
        if (isPost && _cookies.Find(http) is { } ended)
        {
            _cookies.End(ended);
            var previous = visitors.Find(ended.Secret);
            visitors.Remove(visitor => visitor == previous);
        }

        try
        {
            if (path == Path && options.Mechanisms.Count > 0)
            {
                if (!isPost || !http.Request.HasFormContentType)
                {
                    await PageWriter.SendAsync(http, StatusCodes.Status200OK, SignInView.Create(form));
                    return;
                }

                var fields = await http.Request.ReadFormAsync();
                form = form with { User = fields["user"].ToString() };
                var password = fields["password"].ToString();
                var (session, cookie) = _cookies.Create(form.User, password);
                visitors.Add(session.Secret, await AuthenticateAsync(http, form.User, password, hasCookie: true));
                _cookies.Begin(http, session, cookie);
            }
            else if (isPost)
            {
                _cookies.Clear(http);
            }

            http.Response.StatusCode = StatusCodes.Status303SeeOther;
            http.Response.Headers.Location = next ?? "./";
        }
        catch (PageException error)
        {
            await PageWriter.SendAsync(http, error.Status, SignInView.Create(form with { Error = error.Message }));
        }
    }

    // Only the path of a known page is accepted, so that a link cannot send a visitor to another website.
    private static string? GetLocalUrl(string? text) =>
        text?.Split('?', 2) is [{ Length: > 0 } path, ..] && Routes.Find(path) is not null && text.All(each => each is > ' ' and < '\x7f')
            ? text
            : null;

    // The name is only displayed. The broker derives the principal itself, from the token that it has validated.
    private static string GetTokenSubject(string token)
    {
        try
        {
            using var claims = JsonDocument.Parse(Base64Url.DecodeFromChars(token.Split('.').ElementAtOrDefault(1)));
            return claims.RootElement.GetProperty("sub").GetString() ?? "";
        }
        catch (Exception error) when (error is FormatException or JsonException or KeyNotFoundException or InvalidOperationException)
        {
            return "(token)";
        }
    }

    private async Task<Visitor?> FindByCookieAsync(HttpContext http, bool isActive)
    {
        if (_cookies.Find(http) is not { } session)
        {
            return null;
        }

        // The throttle does not apply to sealed credentials, because they were valid once and a rejection ends the session.
        var visitor = await VerifyAsync(visitors.Find(session.Secret));
        if (
            visitor is null
            && session.Credentials is var (user, password)
            && await ConnectAsync(http, user, password, PasswordMechanisms, hasCookie: true) is { } restored
        )
        {
            visitor = visitors.Add(session.Secret, restored);
        }

        if (visitor is null)
        {
            _cookies.End(session);
        }
        else if (isActive)
        {
            _cookies.MarkActive(http, session);
        }

        return visitor;
    }

    private async Task<Visitor?> FindByHeaderAsync(HttpContext http)
    {
        var acceptsTokens = options.Mechanisms.Contains(SaslMechanism.OAuthBearer);
        var header =
            acceptsTokens && (string?)http.Request.Headers["X-Forwarded-Access-Token"] is { } forwarded
                ? $"Bearer {forwarded}"
                : http.Request.Headers.Authorization.ToString();
        var secret = $"header {header}";
        var decoded = new byte[header.Length];
        return await VerifyAsync(visitors.Find(secret))
            ?? header.Split(' ', 2) switch
            {
                ["Bearer", var token] when acceptsTokens => visitors.Add(
                    secret,
                    await AuthenticateAsync(http, GetTokenSubject(token), token, [SaslMechanism.OAuthBearer], hasCookie: false)
                ),
                ["Basic", var pair]
                    when Convert.TryFromBase64String(pair, decoded, out var length)
                        && Encoding.UTF8.GetString(decoded, 0, length).Split(':', 2) is [var user, var password] => visitors.Add(
                    secret,
                    await AuthenticateAsync(http, user, password, hasCookie: false)
                ),
                _ => null,
            };
    }

    private Task<Visitor> AuthenticateAsync(HttpContext http, string user, string password, bool hasCookie) =>
        AuthenticateAsync(http, user, password, user.Length > 0 ? PasswordMechanisms : [], hasCookie);

    private async Task<Visitor> AuthenticateAsync(
        HttpContext http,
        string user,
        string secret,
        IEnumerable<SaslMechanism> mechanisms,
        bool hasCookie
    )
    {
        var address = http.Connection.RemoteIpAddress ?? IPAddress.None;
        if (!_throttle.TryBegin(address))
        {
            throw new PageException(
                StatusCodes.Status429TooManyRequests,
                "Too many sign-ins from this address have failed. Wait a minute."
            );
        }

        var visitor = await ConnectAsync(http, user, secret, mechanisms, hasCookie)
            ?? throw new PageException(StatusCodes.Status401Unauthorized, "The cluster does not accept these credentials.");
        _throttle.OnSuccess(address);
        return visitor;
    }

    /// <summary>Returns a new visitor, or null if the cluster rejects the credentials with every mechanism.</summary>
    private async Task<Visitor?> ConnectAsync(
        HttpContext http,
        string user,
        string secret,
        IEnumerable<SaslMechanism> mechanisms,
        bool hasCookie
    )
    {
        await _attempts.WaitAsync(http.RequestAborted);
        try
        {
            foreach (var mechanism in secret.Length > 0 && user.Length + secret.Length <= MaxCredentialLength ? mechanisms : [])
            {
                var visitor = new Visitor(options, $"User:{user}", Authenticate, visitors.Slots) { HasCookie = hasCookie };
                if (await IsAcceptedAsync(visitor))
                {
                    return visitor;
                }

                void Authenticate(ClientSecurity security) =>
                    (security.Sasl, security.Username, security.Password, security.TokenProvider) = (mechanism, user, secret, () => secret);
            }
        }
        finally
        {
            _attempts.Release();
        }

        return null;
    }

    private static async Task<bool> IsAcceptedAsync(Visitor visitor)
    {
        var isAccepted = false;
        try
        {
            return isAccepted = await visitor.VerifyAsync();
        }
        finally
        {
            await (isAccepted ? default : visitor.DisposeAsync());
        }
    }

    /// <summary>Returns the visitor if the cluster still accepts its credentials, and otherwise signs it out.</summary>
    private async Task<Visitor?> VerifyAsync(Visitor? visitor)
    {
        if (visitor is null || await visitor.VerifyAsync())
        {
            return visitor;
        }

        visitors.Remove(each => each == visitor);
        return null;
    }
}
