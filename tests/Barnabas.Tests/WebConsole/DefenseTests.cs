using System.Net;
using System.Text;
using System.Text.RegularExpressions;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.Text;
using Barnabas.Shared;
using Barnabas.Tests.Conventions;
using Barnabas.WebConsole;

namespace Barnabas.Tests.WebConsole;

[Collection(ConsoleCollection.Name)]
public sealed class DefenseTests(TestConsole console) : IDisposable
{
    private const string Markup = "</textarea>\"'><img src=x onerror=alert(1)>/../%2F&amp;#?\u202e";

    private readonly TestBrowser _browser = console.CreateBrowser();

    public void Dispose() => _browser.Dispose();

    [Theory]
    [InlineData("rebound.example", HttpStatusCode.MisdirectedRequest)]
    [InlineData("localhost.rebound.example:9070", HttpStatusCode.MisdirectedRequest)]
    [InlineData("127.0.0.1.rebound.example", HttpStatusCode.MisdirectedRequest)]
    [InlineData("LocalHost:1", HttpStatusCode.OK)]
    [InlineData("[::1]:9070", HttpStatusCode.OK)]
    public async Task Foreign_host_is_rejected(string host, HttpStatusCode status)
    {
        _browser.Http.DefaultRequestHeaders.Host = host;
        Assert.Equal(status, (await _browser.GetAsync("topics")).Status);
    }

    [Theory]
    [InlineData("Sec-Fetch-Site", "cross-site", false)]
    [InlineData("Sec-Fetch-Site", "same-site", false)]
    [InlineData("Sec-Fetch-Site", "none", false)]
    [InlineData("Origin", "http://127.0.0.1:1", false)]
    [InlineData("Origin", "null", false)]
    [InlineData("Sec-Fetch-Site", "same-origin", true)]
    [InlineData("Origin", null, true)]
    public async Task Change_from_another_website_is_rejected(string header, string? value, bool isAllowed)
    {
        var (form, name) = (await _browser.GetAsync("create-topic"), $"t{Guid.NewGuid():N}");
        _browser.Http.DefaultRequestHeaders.Add(header, value ?? console.Url.GetLeftPart(UriPartial.Authority));
        var page = await _browser.SubmitAsync(form, "Create topic", ("name", name));
        Assert.Equal(isAllowed ? HttpStatusCode.OK : HttpStatusCode.Forbidden, page.Status);
        Assert.Equal(isAllowed, (await console.Admin.Topics.ListAsync()).Any(topic => topic.Name == name));
    }

    [Theory]
    [InlineData("image", HttpStatusCode.Forbidden)]
    [InlineData("document", HttpStatusCode.OK)]
    public async Task Another_website_may_link_to_a_page_but_not_embed_it(string destination, HttpStatusCode status)
    {
        _browser.Http.DefaultRequestHeaders.Add("Sec-Fetch-Site", "cross-site");
        _browser.Http.DefaultRequestHeaders.Add("Sec-Fetch-Dest", destination);
        Assert.Equal(status, (await _browser.GetAsync("topics")).Status);
    }

    [Fact]
    public async Task Get_request_changes_nothing()
    {
        var topic = await console.CreateTopicAsync();
        await _browser.GetAsync($"delete-topic?topic={topic}&execute=1&confirmation={topic}");
        await _browser.GetAsync($"create-topic?name={topic}2&execute=1");
        Assert.Equal([topic], (await console.Admin.Topics.ListAsync()).Select(each => each.Name).Where(name => name.StartsWith(topic)));
        Assert.Equal(HttpStatusCode.MethodNotAllowed, (await _browser.Http.DeleteAsync($"delete-topic?topic={topic}")).StatusCode);
    }

    [Theory]
    [InlineData("")]
    [InlineData("no-such-page")]
    [InlineData("page.js")]
    public async Task Every_response_has_the_security_headers(string path)
    {
        var headers = (await _browser.Http.GetAsync(path)).Headers;
        Assert.StartsWith(
            "default-src 'self'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'; require-trusted-types-for 'script'",
            headers.GetValues("Content-Security-Policy").Single()
        );
        Assert.Equal("nosniff", headers.GetValues("X-Content-Type-Options").Single());
        Assert.Equal(path != "page.js", headers.CacheControl!.NoStore);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Markup_in_any_name_key_value_or_header_stays_text_on_every_page()
    {
        await using var hostile = await TestConsole.StartAsync([TestConsole.Secured[3], TestConsole.Secured[4], $"broker.rack={Markup}"]);
        var (topic, bytes) = (await hostile.CreateTopicAsync(), Encoding.UTF8.GetBytes(Markup));
        await using var producer = hostile.CreateProducer();
        await producer.SendAsync(new(topic, bytes, bytes) { Headers = [new(Markup, bytes)] });
        await producer.SendAsync(topic, null, Encoding.UTF8.GetBytes("{\"<img src=x>\": \"<img src=x>\u202e\"}"));
        await hostile.Admin.Schedules.CreateAsync(new("later", topic) { Delay = TimeSpan.FromDays(1) });
        await producer.SendAsync("later", bytes, bytes);
        await using var transactional = hostile.CreateProducer(Markup);
        await using var transaction = await transactional.BeginTransactionAsync();
        await transactional.SendAsync(topic, null, null);
        await hostile.CreateGroupAsync(topic, 0, Markup);
        await using var consumer = new Consumer<string?, string>(
            new ConsumerOptions
            {
                BootstrapServers = hostile.Brokers,
                GroupId = $"..{Markup}",
                ClientId = Markup,
                OffsetReset = OffsetReset.Earliest,
            }
        );
        consumer.Subscribe([topic]);
        await consumer.ReadAsync().FirstAsync();
        await hostile.Admin.Users.SetPasswordAsync(Markup, "password");
        await hostile.Admin.Acls.AddAsync([new(AclResource.Group, Markup, $"User:{Markup}", AclOperation.Read)]);
        await hostile.Admin.Quotas.SetAsync(new(Markup, Markup), new Dictionary<string, double?> { ["producer_byte_rate"] = 1e9 });

        using var browser = hostile.CreateBrowser();
        var encoded = Uri.EscapeDataString(Markup);
        var rows = (await browser.SearchAsync($"topic={topic}")).Table;
        var queue = new Queue<string>([
            "./",
            $"topics?q={encoded}&sort={encoded}",
            $"topic?topic={encoded}",
            $"records?topic={topic}&filter={encoded}&until={encoded}",
            $"explain?principal={encoded}&resource=group:{encoded}",
            .. GetLinks(rows),
        ]);
        var (seen, withMarkup) = (new HashSet<string>(), new HashSet<string>());
        AssertIsInert(rows);
        while (queue.TryDequeue(out var url))
        {
            var page = await browser.GetAsync(url);
            Assert.True(page.Status < HttpStatusCode.InternalServerError, $"{url}: {page.Text}");
            AssertIsInert(page);
            withMarkup.Add(page.Text.Contains("<img src=x onerror=alert(1)>") ? page.Url.AbsolutePath[1..] : "");
            GetLinks(page)
                .Where(link =>
                    !Regex.IsMatch(link, "^(export|download)|[?&](sort|page|range)=") && seen.Add(Regex.Replace(link, "key=.*", ""))
                )
                .ToList()
                .ForEach(queue.Enqueue);
        }

        string[] expected =
        [
            "record",
            "groups",
            "group",
            "topic-groups",
            "cluster",
            "broker",
            "transactions",
            "clients",
            "users",
            "acls",
            "quotas",
            "schedule",
            "delete-group",
            "remove-user",
            "remove-acl",
            "abort-transaction",
            "resolve-scheduled",
            "explain",
        ];
        Assert.Empty(expected.Except(withMarkup));

        static IEnumerable<string> GetLinks(WebPage page) =>
            page.Document.QuerySelectorAll("a").Select(link => link.GetAttribute("href")!).Where(link => link[0] != '#');

        static void AssertIsInert(WebPage page)
        {
            Assert.Empty(page.Document.QuerySelectorAll("img[src=x], [onerror], [style], script:not([src])"));
            Assert.DoesNotContain("\u202e", page.Text);
        }
    }

    [Fact]
    public void Templates_never_write_raw_HTML_and_scripts_parse_it_in_one_place() =>
        Sources.AssertNone(
            "Text must pass through Razor's encoder, and only fragments.js may parse HTML:",
            from file in Sources.All
            where file.Path.StartsWith("src/Barnabas.WebConsole/") && !file.Path.EndsWith("/fragments.js")
            from match in Regex.Matches(
                file.Text,
                @"HtmlString|IHtmlContent|WriteHtml|WriteLiteral|\.Raw\(|innerHTML|outerHTML|insertAdjacentHTML|JSON\.parse"
            )
            select $"{file.Path}: {match.Value}"
        );

    [Fact]
    public async Task Download_is_an_attachment_with_the_stored_bytes()
    {
        var response = await _browser.Http.GetAsync($"download?topic={await console.CreateTopicAsync(1, Markup)}&partition=0&offset=0");
        Assert.Equal(
            ("attachment", "application/octet-stream"),
            (response.Content.Headers.ContentDisposition!.DispositionType, $"{response.Content.Headers.ContentType}")
        );
        Assert.Equal(Encoding.UTF8.GetBytes(Markup), await response.Content.ReadAsByteArrayAsync());
    }

    [Theory]
    [InlineData("plain", "barnabas group delete plain --execute")]
    [InlineData("a b'; $(x)", @"barnabas group delete 'a b'\''; $(x)' --execute")]
    [InlineData("--brokers=other", "barnabas group delete --execute -- --brokers=other")]
    [InlineData("a\n'\u202e", @"barnabas group delete $'a\x0a\x27\xe2\x80\xae' --execute")]
    public void Name_cannot_change_the_meaning_of_a_command(string group, string line) =>
        Assert.Equal(line, new ShellCommand("group delete", group).WithFlag("--execute").Format([]));

    [Fact]
    [ConfigKey("barnabas.console.read.only")]
    [Trait("Category", "Slow")]
    public async Task Read_only_console_hides_and_rejects_changes()
    {
        await using var locked = await TestConsole.StartAsync(["barnabas.console.read.only=true"]);
        using var browser = locked.CreateBrowser();
        Assert.DoesNotContain("create-topic", (await browser.GetAsync("topics")).Html);
        var response = await browser.Http.PostAsync("create-topic", new FormUrlEncodedContent([new("name", "forbidden")]));
        Assert.Equal(HttpStatusCode.Forbidden, response.StatusCode);
        Assert.Empty(await locked.Admin.Topics.ListAsync());
    }

    [Fact]
    public async Task Oversized_form_is_rejected()
    {
        _browser.Http.DefaultRequestHeaders.ExpectContinue = true;
        var content = new StringContent("name=" + new string('a', 5 << 20), null, "application/x-www-form-urlencoded");
        Assert.Equal(HttpStatusCode.RequestEntityTooLarge, (await _browser.Http.PostAsync("create-topic", content)).StatusCode);
    }
}
