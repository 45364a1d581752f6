using System.Text;
using RazorSlices;

namespace Barnabas.WebConsole.Hosting;

/// <summary>Sends HTML fragments as server-sent events. Used by one request.</summary>
internal sealed class EventStream
{
    /// <summary>
    /// How long a browser may leave an event unread. Kestrel's buffer is bounded, so the stream closes instead of growing.
    /// </summary>
    private static readonly TimeSpan WriteTimeout = TimeSpan.FromSeconds(10);

    private readonly HttpResponse _response;

    public EventStream(HttpResponse response)
    {
        _response = response;
        response.ContentType = "text/event-stream";
        response.Headers["X-Accel-Buffering"] = "no";
    }

    /// <summary>Sends one event.</summary>
    /// <param name="name">The event type.</param>
    /// <param name="fragment">The data.</param>
    /// <param name="id">The position from which a browser continues after it reconnects, or null.</param>
    /// <exception cref="OperationCanceledException">The browser does not read, and the connection was closed.</exception>
    public async Task SendAsync(string name, RazorSlice fragment, string? id = null)
    {
        var html = await fragment.RenderAsync();
        var text = $"event: {name}\n{(id is null ? "" : $"id: {id}\n")}data: {html.ReplaceLineEndings("\ndata: ")}\n\n";
        using var timeout = new CancellationTokenSource(WriteTimeout);
        using var abort = timeout.Token.Register(_response.HttpContext.Abort);
        await _response.Body.WriteAsync(Encoding.UTF8.GetBytes(text), timeout.Token);
    }
}
