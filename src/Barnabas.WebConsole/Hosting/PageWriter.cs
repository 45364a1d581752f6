using Barnabas.WebConsole.Changes;
using Barnabas.WebConsole.Ui;
using Barnabas.WebConsole.Views;
using Barnabas.WebConsole.Visitors;
using RazorSlices;

namespace Barnabas.WebConsole.Hosting;

/// <summary>Sends a page in its frame, or only its content for a refresh. Stateless.</summary>
internal static class PageWriter
{
    /// <summary>The refresh interval of a page with a denied read, because brokers write each denial to their audit log.</summary>
    private const int DeniedRefreshSeconds = 60;

    /// <summary>Whether a script requests the content of a page that the browser already shows.</summary>
    public static bool IsRefresh(HttpRequest request) => request.Headers.ContainsKey("X-Fragment");

    public static async Task SendAsync(Visit visit, Section section, Page page)
    {
        page = await ChangeLinks.FilterAsync(visit, page);
        Block[] outcome = visit.Visitor.Outcomes.Find(visit.Get(ChangeOutcomes.Parameter)) is { } notice ? [notice] : [];
        page = page with
        {
            Blocks = [.. outcome, .. visit.Problems, .. DescribeRegistry(visit), .. page.Blocks],
            RefreshSeconds =
                visit.IsWaiting && visit.Form is null ? 1
                : visit.WasDenied && page.RefreshSeconds > 0 ? DeniedRefreshSeconds
                : page.RefreshSeconds,
        };
        var frame = new Frame(page, section, visit.Visitor.Principal, visit.Visitor.HasCookie, visit.Options.IsReadOnly);
        await SendAsync(visit.Http, page.Status, IsRefresh(visit.Http.Request) ? PageView.Create(page) : FrameView.Create(frame));
    }

    public static async Task SendAsync(HttpContext http, int status, RazorSlice view)
    {
        // A failure while rendering can still become a 500 response, because nothing was sent.
        var html = await view.RenderAsync();
        http.Response.StatusCode = status;
        http.Response.ContentType = "text/html; charset=utf-8";
        await http.Response.WriteAsync(html);
    }

    private static Notice[] DescribeRegistry(Visit visit) =>
        visit.Visitor.RegistryWarning is { } text
            ? [new(Tone.Warning, "Check the schema registry", $"{char.ToUpperInvariant(text[0])}{text[1..].TrimEnd('.')}.")]
            : [];
}
