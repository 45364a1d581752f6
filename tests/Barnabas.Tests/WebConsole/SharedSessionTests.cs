using System.Net;
using System.Text;
using Barnabas.App.Web;
using Barnabas.Broker.Platform.Sockets;
using Barnabas.Shared;
using Barnabas.WebConsole;
using Barnabas.WebConsole.Visitors;
using Barnabas.WebHosting;
using Microsoft.Extensions.Time.Testing;

namespace Barnabas.Tests.WebConsole;

/// <summary>One browser alternates between two consoles that read the same key file, as it does behind a load balancer.</summary>
[Trait("Category", "Slow")]
public sealed class SharedSessionTests : IAsyncLifetime
{
    private const string Secret = "0123456789abcdef0123456789abcdef";

    private readonly FakeTimeProvider _time = new();
    private readonly TempFolder _folder = new();
    private TestConsole _first = null!;
    private LazyWebServer _second = null!;
    private TestBrowser _browser = null!;

    public async ValueTask InitializeAsync()
    {
        var key = ReadKey($"{Secret}\r\n");
        await File.WriteAllTextAsync(_folder.At("key"), Secret);
        ConsoleOptions shared = null!;
        _first = await TestConsole.StartAsync(
            [.. TestConsole.Secured, $"barnabas.console.session.key.location={_folder.At("key")}"],
            options => shared = options with { Time = _time }
        );
        _second = ConsoleServer.Start(
            ListenSocket.Open(new IPEndPoint(IPAddress.Loopback, 0), BoundService.Backlog),
            shared with
            {
                SessionKey = key,
            }
        );
        _browser = _first.CreateBrowser();
    }

    public async ValueTask DisposeAsync()
    {
        _browser.Dispose();
        await _second.DisposeAsync();
        await _first.DisposeAsync();
        _folder.Dispose();
    }

    [Fact]
    [ConfigKey("barnabas.console.session.key.location")]
    public async Task Sign_in_outcome_and_sign_out_reach_the_other_console()
    {
        await _browser.SignInAsync("admin", url: "users");
        var created = await _browser.SubmitAsync("create-topic", "Create topic", ("name", "orders"));
        var page = await GetFromSecondAsync(created.Url.PathAndQuery);
        Assert.Contains("Created the topic orders", page.Text);
        await _browser.SubmitAsync(page, "Sign out");
        Assert.Equal("/sign-in", (await _browser.GetAsync("users")).Url.AbsolutePath);
        await _browser.SignInAsync("guest", url: "users");
        Assert.DoesNotContain("Created the topic", (await GetFromSecondAsync(created.Url.PathAndQuery)).Text);
    }

    [Fact]
    public async Task Sign_in_ends_when_idle_at_its_maximum_age_and_with_its_password()
    {
        await _first.Admin.Users.SetPasswordAsync("carol", TestConsole.Password);
        await _browser.SignInAsync("carol", url: "users");
        Assert.False(await IsSignedInAfterAsync(VisitorStore.MaxIdleTime));
        await _browser.SignInAsync("carol", url: "users");
        for (var step = 1; step <= 20; step++)
        {
            Assert.Equal(step < 20, await IsSignedInAfterAsync(SessionCookies.MaxAge / 20));
        }

        await _browser.SignInAsync("carol", url: "users");
        await _first.Admin.Users.SetPasswordAsync("carol", "another");
        Assert.False(await IsSignedInAfterAsync(TimeSpan.Zero));
    }

    [Fact]
    public async Task Cookie_is_rejected_if_damaged_from_another_key_or_signed_out()
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseCookies = false, AllowAutoRedirect = false })
        {
            BaseAddress = _first.Url,
        };
        var response = await http.PostAsync(
            "sign-in",
            new FormUrlEncodedContent([new("user", "admin"), new("password", TestConsole.Password)])
        );
        var cookies = string.Join("; ", response.Headers.GetValues("Set-Cookie").Select(cookie => cookie.Split(';')[0]));
        Assert.Equal(HttpStatusCode.OK, await SendAsync(HttpMethod.Get, "users", cookies));
        Assert.Equal(HttpStatusCode.Found, await SendAsync(HttpMethod.Get, "users", cookies.Remove(100, 4)));
        Assert.Equal(HttpStatusCode.Found, await SendAsync(HttpMethod.Get, "users", cookies.Insert(100, "!")));
        await SendAsync(HttpMethod.Post, "sign-out", cookies);
        Assert.Equal(HttpStatusCode.Found, await SendAsync(HttpMethod.Get, "users", cookies));
        Assert.Null(ReadKey(Secret + "x").Open("test", default, ReadKey(Secret).Seal("test", DateTimeOffset.MaxValue)));
        Assert.Contains("must hold 32", Assert.Throws<ArgumentException>(() => ReadKey("short")).Message);

        async Task<HttpStatusCode> SendAsync(HttpMethod method, string path, string cookie) =>
            (await http.SendAsync(new(method, path) { Headers = { { "Cookie", cookie } } })).StatusCode;
    }

    private SessionKey ReadKey(string text)
    {
        File.WriteAllText(_folder.At("copy"), text, Encoding.Unicode);
        return SessionKey.Read("--session-key", _folder.At("copy"));
    }

    private Task<WebPage> GetFromSecondAsync(string path) => _browser.GetAsync(new Uri(new Uri(_second.Address), path).AbsoluteUri);

    private async Task<bool> IsSignedInAfterAsync(TimeSpan time)
    {
        _time.Advance(time);
        return (await GetFromSecondAsync("users")).Url.AbsolutePath == "/users";
    }
}
