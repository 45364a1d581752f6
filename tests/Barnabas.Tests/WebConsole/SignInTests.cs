using System.Buffers.Text;
using System.Net;
using System.Text;
using Barnabas.Shared;
using Barnabas.WebConsole.Visitors;
using Microsoft.Extensions.Time.Testing;

namespace Barnabas.Tests.WebConsole;

public sealed class SignInTests : IAsyncLifetime
{
    private readonly FakeTimeProvider _time = new();
    private TestConsole _console = null!;
    private TestBrowser _browser = null!;

    public async ValueTask InitializeAsync()
    {
        _console = await TestConsole.StartAsync(TestConsole.SecuredWithTokens, options => options with { Time = _time });
        _browser = _console.CreateBrowser();
    }

    public async ValueTask DisposeAsync()
    {
        _browser.Dispose();
        await _console.DisposeAsync();
    }

    [Fact]
    [ConfigKey("barnabas.console.listener.name")]
    public async Task Nothing_is_served_before_a_sign_in_or_after_a_sign_out()
    {
        var topic = await _console.CreateTopicAsync(1, "private");
        Assert.Equal("/sign-in", (await _browser.GetAsync($"record?topic={topic}&partition=0&offset=0")).Url.AbsolutePath);
        Assert.Equal(HttpStatusCode.Unauthorized, (await _browser.GetAsync($"export?topic={topic}")).Status);
        Assert.Contains("does not accept these credentials", (await _browser.SignInAsync("admin", "wrong")).Text);
        Assert.Equal(HttpStatusCode.Unauthorized, (await _browser.SignInAsync("admin", "")).Status);

        var page = await _browser.SignInAsync("admin", url: $"record?topic={topic}&partition=0&offset=0");
        Assert.Contains("private", page.Text);
        var tail = _browser.FollowAsync($"tail?topic={topic}").GetAsyncEnumerator();
        Assert.True(await tail.MoveNextAsync());
        Assert.Equal("/sign-in", (await _browser.SubmitAsync(page, "Sign out")).Url.AbsolutePath);
        await Assert.ThrowsAnyAsync<IOException>(async () =>
        {
            while (await tail.MoveNextAsync()) { }
        });
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Cookie_is_random_protected_and_worthless_after_a_sign_out()
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseCookies = false, AllowAutoRedirect = false })
        {
            BaseAddress = _console.Url,
        };
        var response = await http.PostAsync(
            "sign-in?next=//other.example",
            new FormUrlEncodedContent([new("user", "admin"), new("password", TestConsole.Password)])
        );
        var cookie = response.Headers.GetValues("Set-Cookie").Single();
        Assert.Matches($"^barnabas-{_console.Url.Port}=[-_A-Za-z0-9]{{43}}; HttpOnly; SameSite=Strict$", cookie);
        Assert.Equal("./", response.Headers.Location!.OriginalString);
        http.DefaultRequestHeaders.Add("Cookie", cookie.Split(';')[0]);
        await http.GetAsync("sign-out");
        Assert.Equal(HttpStatusCode.OK, (await http.GetAsync("topics")).StatusCode);
        await http.PostAsync("sign-out", null);
        Assert.Equal(HttpStatusCode.Found, (await http.GetAsync("topics")).StatusCode);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Ninth_sign_in_of_a_principal_ends_its_least_recently_used_one()
    {
        await _browser.SignInAsync("admin");
        for (var others = 1; others <= 8; others++)
        {
            _time.Advance(TimeSpan.FromSeconds(1));
            using var other = _console.CreateBrowser();
            await other.SignInAsync("admin");

            // A refresh does not count as a use.
            using var refresh = new HttpRequestMessage(HttpMethod.Get, "topics") { Headers = { { "X-Fragment", "1" } } };
            Assert.Equal(others < 8 ? HttpStatusCode.OK : HttpStatusCode.Unauthorized, (await _browser.Http.SendAsync(refresh)).StatusCode);
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Sign_in_ends_after_30_minutes_without_an_action_of_the_visitor()
    {
        await _browser.SignInAsync("admin");
        _time.Advance(TimeSpan.FromMinutes(29));
        Assert.Equal("/topics", (await _browser.GetAsync("topics")).Url.AbsolutePath);
        _browser.Http.DefaultRequestHeaders.Add("X-Fragment", "1");
        _time.Advance(TimeSpan.FromMinutes(29));
        Assert.Equal(HttpStatusCode.OK, (await _browser.GetAsync("topics")).Status);
        _time.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal(HttpStatusCode.Unauthorized, (await _browser.GetAsync("topics")).Status);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Failed_sign_ins_are_limited_also_between_successful_ones()
    {
        using var other = _console.CreateBrowser();
        for (var i = 0; i < SignInThrottle.MaxFailures; i++)
        {
            Assert.Equal(HttpStatusCode.OK, (await other.SignInAsync("guest", url: "sign-in?next=quotas")).Status);
            Assert.Equal(HttpStatusCode.Unauthorized, (await _browser.SignInAsync("admin", "guess")).Status);
        }

        Assert.Equal(HttpStatusCode.TooManyRequests, (await _browser.SignInAsync("admin")).Status);
        _time.Advance(SignInThrottle.Window);
        Assert.Equal(HttpStatusCode.OK, (await _browser.SignInAsync("admin")).Status);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Program_authenticates_with_a_password_or_a_forwarded_token()
    {
        var topic = await _console.CreateTopicAsync();
        _browser.Http.DefaultRequestHeaders.Add("Accept", "application/json");
        Assert.Equal(HttpStatusCode.Unauthorized, (await _browser.GetAsync("topics")).Status);
        foreach (var (user, isAdmin) in new[] { ("admin", true), ("guest", false) })
        {
            var claims = $$"""{"sub":"{{user}}","iat":1,"exp":{{DateTimeOffset.UtcNow.AddHours(1).ToUnixTimeSeconds()}}}""";
            var token = $"{Base64Url.EncodeToString("""{"alg":"none"}"""u8)}.{Base64Url.EncodeToString(Encoding.UTF8.GetBytes(claims))}.";
            var basic = Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:{TestConsole.Password}"));
            foreach (
                var (name, value) in new[]
                {
                    ("Authorization", $"Basic {basic}"),
                    ("Authorization", $"Bearer {token}"),
                    ("X-Forwarded-Access-Token", token),
                }
            )
            {
                var response = await _browser.Http.SendAsync(new(HttpMethod.Get, "topics") { Headers = { { name, value } } });
                Assert.Equal(
                    (HttpStatusCode.OK, isAdmin),
                    (response.StatusCode, (await response.Content.ReadAsStringAsync()).Contains(topic))
                );
            }
        }

        _browser.Http.DefaultRequestHeaders.Add("Authorization", "Bearer not.a.token");
        Assert.Equal(HttpStatusCode.Unauthorized, (await _browser.GetAsync("topics")).Status);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Every_page_opens_for_a_user_without_permissions_and_reveals_nothing()
    {
        var topic = await _console.CreateTopicAsync(1, "private");
        var group = await _console.CreateGroupAsync(topic, 0);
        using (var admin = _console.CreateBrowser())
        {
            await admin.SignInAsync("admin");
            await admin.GetAsync("cluster");
        }

        await _browser.SignInAsync("guest");
        string[] lists =
        [
            "",
            "topics",
            "groups",
            "cluster",
            "quorum",
            "reassignments",
            "transactions",
            "broker?broker=1",
            "clients",
            "schedules",
            "captures",
        ];
        foreach (var url in lists)
        {
            var page = await _browser.GetAsync(url);
            Assert.True(page.Status == HttpStatusCode.OK, $"{url}: {page.Text}");
            Assert.DoesNotMatch($"{topic}|{group}|User:admin|{_console.DataFolder}", page.Text);
        }

        (string Url, string Permission)[] denied =
        [
            ("users", "Describe on the cluster"),
            ("acls", "Describe on the cluster"),
            ("quotas", "DescribeConfigs on the cluster"),
            ("broker-config?broker=1", "DescribeConfigs on the cluster"),
            ($"topic?topic={topic}", $"Describe on topic:{topic}"),
            ($"record?topic={topic}&partition=0&offset=0", $"Describe on topic:{topic}"),
            ($"export?topic={topic}", $"Describe on topic:{topic}"),
            ($"group?group={group}", $"Describe on group:{group}"),
            ("mirrors", "Describe and DescribeConfigs on the cluster"),
        ];
        foreach (var (url, permission) in denied)
        {
            Assert.Contains($"User:guest needs {permission}.", (await _browser.GetAsync(url)).Text);
        }

        Assert.Contains(
            "User:guest needs Create on topic:mine.",
            (await _browser.SubmitAsync("create-topic", "Create topic", ("name", "mine"))).Text
        );
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task SCRAM_user_signs_in_and_cannot_remove_the_own_credentials()
    {
        await _console.Admin.Users.SetPasswordAsync("admin", "scram");
        Assert.Contains("lock yourself out", (await _browser.SignInAsync("admin", "scram", "remove-user?user=admin")).Text);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Category", "Slow")]
    public async Task Changed_password_ends_a_sign_in_and_its_streams_within_a_minute(bool usesHeader)
    {
        var topic = await _console.CreateTopicAsync();
        await _console.Admin.Users.SetPasswordAsync("admin", "first");
        if (usesHeader)
        {
            _browser.Http.DefaultRequestHeaders.Add("Authorization", $"Basic {Convert.ToBase64String("admin:first"u8)}");
        }
        else
        {
            await _browser.SignInAsync("admin", "first");
        }

        _time.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal(HttpStatusCode.OK, (await _browser.GetAsync($"export?topic={topic}")).Status);
        await _console.Admin.Users.SetPasswordAsync("admin", "second");
        _time.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal(HttpStatusCode.Unauthorized, (await _browser.GetAsync($"export?topic={topic}")).Status);

        using var second = _console.CreateBrowser();
        await second.SignInAsync("admin", "second");
        var tail = second.FollowAsync($"tail?topic={topic}").GetAsyncEnumerator();
        Assert.True(await tail.MoveNextAsync());
        await _console.Admin.Users.RemoveAsync("admin");
        _time.Advance(TimeSpan.FromMinutes(1));
        await Assert.ThrowsAnyAsync<IOException>(async () =>
        {
            while (await tail.MoveNextAsync()) { }
        });
    }
}
