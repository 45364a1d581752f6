using System.Net;
using System.Net.ServerSentEvents;
using System.Text.RegularExpressions;
using AngleSharp.Dom;
using AngleSharp.Html.Dom;
using AngleSharp.Html.Parser;
using Barnabas.Shared;

namespace Barnabas.Tests.WebConsole;

/// <summary>A page or a fragment, parsed as a browser does it.</summary>
internal sealed record WebPage(HttpStatusCode Status, Uri Url, string Html)
{
    public IHtmlDocument Document { get; } = new HtmlParser().ParseDocument(Html);

    /// <summary>The text of the page, with single spaces.</summary>
    public string Text => Normalize(Document.Body!);

    /// <summary>The equivalent command of the last change, or of the plan under review.</summary>
    public string Command => Document.QuerySelector(".notice .command code, form .command code")!.TextContent;

    /// <summary>The cells of all table rows.</summary>
    public List<string[]> Rows => [.. Document.QuerySelectorAll("tbody tr").Select(row => row.Children.Select(Normalize).ToArray())];

    public string FindLink(string text) => Document.QuerySelectorAll("a").First(link => Normalize(link) == text).GetAttribute("href")!;

    private static string Normalize(IElement element) => Regex.Replace(element.TextContent, @"\s+", " ").Trim();
}

/// <summary>The result of a search.</summary>
internal sealed record SearchResult(WebPage Table, WebPage Status)
{
    public List<string> Values => [.. Table.Document.QuerySelectorAll("summary").Select(summary => summary.TextContent.Trim())];

    /// <summary>The query of the search that continues this one, or null.</summary>
    public string? Next => Status.Document.QuerySelector("a")?.GetAttribute("href")!.Split('?', 2)[1];
}

/// <summary>Follows redirects, keeps cookies and submits forms, without scripts.</summary>
internal sealed class TestBrowser(Uri root) : IDisposable
{
    public HttpClient Http { get; } =
        new(new SocketsHttpHandler { SslOptions = { RemoteCertificateValidationCallback = (_, _, _, _) => true } })
        {
            BaseAddress = root,
            Timeout = 2 * Polling.Limit,
        };

    public async Task<WebPage> GetAsync(string url) => await ReadAsync(await Http.GetAsync(url));

    /// <summary>Reloads a page until it has a text, because a broker applies a change after the controller has acknowledged it.</summary>
    public async Task<WebPage> GetUntilAsync(string url, string text)
    {
        var page = await GetAsync(url);
        await Polling.Until(
            () => page.Text.Contains(text),
            async () =>
            {
                await Task.Delay(20);
                page = await GetAsync(url);
            },
            $"{text} in {url}"
        );
        return page;
    }

    /// <summary>Submits the form that has a button, with some fields changed.</summary>
    public async Task<WebPage> SubmitAsync(WebPage page, string button, params (string Name, string Value)[] changes)
    {
        var form = page
            .Document.QuerySelectorAll<IHtmlFormElement>("form[method=post]")
            .FirstOrDefault(each => each.QuerySelector("button:not([type])")!.TextContent == button);
        Assert.True(form is not null, $"There is no button '{button}' in: {page.Text}");
        var fields = form.QuerySelectorAll("input:not([type=checkbox]), input:checked, textarea, select")
            .ToDictionary(
                each => each.GetAttribute("name")!,
                each =>
                    each switch
                    {
                        IHtmlSelectElement choice => (choice.QuerySelector("option[selected]") ?? choice.Options[0]).GetAttribute("value"),
                        IHtmlTextAreaElement lines => lines.Value,
                        _ => each.GetAttribute("value") ?? "",
                    }
            );
        foreach (var (name, value) in changes)
        {
            Assert.NotNull(form.QuerySelector($"[name={name}]"));
            fields[name] = value;
        }

        return await ReadAsync(
            await Http.PostAsync(
                new Uri(page.Url, form.GetAttribute("action")),
                new FormUrlEncodedContent(fields.Select(each => KeyValuePair.Create(each.Key, each.Value!.ReplaceLineEndings("\r\n"))))
            )
        );
    }

    public async Task<WebPage> SubmitAsync(string url, string button, params (string Name, string Value)[] changes) =>
        await SubmitAsync(await GetAsync(url), button, changes);

    public Task<WebPage> SignInAsync(string user, string password = TestConsole.Password, string url = "") =>
        SubmitAsync(url, "Sign in", ("user", user), ("password", password));

    /// <summary>Returns the events of a stream, each parsed within a table if it has rows.</summary>
    public async IAsyncEnumerable<(string Type, string? Id, WebPage Fragment)> FollowAsync(string url)
    {
        using var timeout = new CancellationTokenSource(2 * Polling.Limit);
        using var response = await Http.GetAsync(url, HttpCompletionOption.ResponseHeadersRead);
        await foreach (var item in SseParser.Create(await response.Content.ReadAsStreamAsync()).EnumerateAsync(timeout.Token))
        {
            yield return (
                item.EventType,
                item.EventId,
                new(response.StatusCode, root, item.EventType == "rows" ? $"<table>{item.Data}</table>" : item.Data)
            );
        }
    }

    public async Task<SearchResult> SearchAsync(string query)
    {
        var events = await FollowAsync($"search?{query}").ToListAsync();
        Assert.Equal("done", events[^1].Type);
        return new(
            new(HttpStatusCode.OK, root, string.Concat(events.Where(each => each.Type == "rows").Select(each => each.Fragment.Html))),
            events[^1].Fragment
        );
    }

    public void Dispose() => Http.Dispose();

    private static async Task<WebPage> ReadAsync(HttpResponseMessage response) =>
        new(response.StatusCode, response.RequestMessage!.RequestUri!, await response.Content.ReadAsStringAsync());
}
