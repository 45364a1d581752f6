using System.Text.Json;
using Barnabas.Client;
using Barnabas.WebConsole.Changes;
using Barnabas.WebConsole.Ui;
using Barnabas.WebConsole.Visitors;
using Barnabas.WebHosting;

namespace Barnabas.WebConsole.Hosting;

/// <summary>Guards, authenticates and routes each request, and turns failures into responses. Thread-safe.</summary>
internal sealed class RequestHandler(ConsoleOptions options, VisitorStore visitors) : IWebApplication
{
    private readonly SignIn _signIn = new(options, visitors);
    private readonly string _prefix = options.Url is null ? "/" : Uri.UnescapeDataString(options.Url.AbsolutePath);

    /// <summary>Signs out the visitors. That ends their event streams, which the server would otherwise wait for.</summary>
    public ValueTask DisposeAsync() => visitors.DisposeAsync();

    public async Task HandleAsync(HttpContext http)
    {
        BrowserGuard.AddHeaders(http.Response.Headers);
        try
        {
            await GuardAsync(http);
        }
        catch (Exception error) when (error is BadHttpRequestException or InvalidDataException && !http.Response.HasStarted)
        {
            await SendTextAsync(
                http,
                (error as BadHttpRequestException)?.StatusCode ?? StatusCodes.Status400BadRequest,
                $"The request is malformed, or larger than {ConsoleServer.MaxFormBytes >> 20} MiB: {error.Message}"
            );
        }
        catch (Exception error)
        {
            if (error is not OperationCanceledException && !http.RequestAborted.IsCancellationRequested)
            {
                options.OnError(http.Request.Path.ToUriComponent(), error);
            }

            if (http.Response.HasStarted || error is OperationCanceledException)
            {
                http.Abort();
            }
            else
            {
                await SendTextAsync(http, StatusCodes.Status500InternalServerError, "The console failed. Its log has the details.");
            }
        }
    }

    private static bool WantsJson(HttpRequest request) =>
        request.Headers.Accept.ToString() is var accepted
        && accepted.Contains("application/json", StringComparison.Ordinal)
        && !accepted.Contains("text/html", StringComparison.Ordinal);

    private static Task SendTextAsync(HttpContext http, int status, string message)
    {
        http.Response.StatusCode = status;
        http.Response.Headers.ContentDisposition = default;
        var isJson = WantsJson(http.Request);
        http.Response.ContentType = isJson ? "application/json" : "text/plain; charset=utf-8";
        return http.Response.WriteAsync(
            isJson ? $"{{\"error\": \"{JsonEncodedText.Encode(VisibleText.Escape(message))}\"}}\n" : message + "\n"
        );
    }

    // The operator has chosen the names in the certificate, so they cannot belong to a site that rebinds its DNS name.
    private bool IsCertified(string host) =>
        Uri.CheckHostName(host) == UriHostNameType.Dns && options.GetCertificate?.Invoke().TargetCertificate.MatchesHostname(host) == true;

    private Task GuardAsync(HttpContext http)
    {
        var request = http.Request;
        if (!BrowserGuard.IsKnownHost(request, options.HostNames.Append(options.Url?.IdnHost)) && !IsCertified(request.Host.Host))
        {
            return SendTextAsync(
                http,
                StatusCodes.Status421MisdirectedRequest,
                "The console does not serve this host name. Use its IP address, or set barnabas.console.url (--url) to this address."
            );
        }

        var isRead = HttpMethods.IsGet(request.Method) || HttpMethods.IsHead(request.Method);
        if (isRead ? BrowserGuard.IsForeignSubrequest(request) : !BrowserGuard.IsSameOrigin(request, options.Url))
        {
            return SendTextAsync(http, StatusCodes.Status403Forbidden, "The console rejects requests from other websites.");
        }

        // A proxy may or may not remove the prefix.
        var path = request.Path.Value ?? "/";
        if (path + "/" == _prefix)
        {
            http.Response.Redirect(options.Url!.AbsolutePath);
            return Task.CompletedTask;
        }

        path = path.StartsWith(_prefix, StringComparison.Ordinal) ? path[_prefix.Length..] : path.TrimStart('/');
        var route = Routes.Find(path);
        if (!isRead && !(HttpMethods.IsPost(request.Method) && (route is Route.Form || SignIn.Handles(path))))
        {
            return SendTextAsync(http, StatusCodes.Status405MethodNotAllowed, "This path does not support the method.");
        }

        if (StaticAssets.Contains(path))
        {
            return StaticAssets.SendAsync(http, path);
        }

        if (SignIn.Handles(path))
        {
            return _signIn.HandleAsync(http, path);
        }

        if (route is null)
        {
            return SendTextAsync(http, StatusCodes.Status404NotFound, "The console has no such page.");
        }

        return AuthenticateAsync(http, path, route);
    }

    private async Task AuthenticateAsync(HttpContext http, string path, Route route)
    {
        Visitor? visitor;
        try
        {
            visitor = await _signIn.FindVisitorAsync(http, isActive: route is not Route.Data && !PageWriter.IsRefresh(http.Request));
        }
        catch (PageException error)
        {
            await SendTextAsync(http, error.Status, error.Message);
            return;
        }

        if (visitor is not null)
        {
            var form =
                HttpMethods.IsPost(http.Request.Method) && http.Request.HasFormContentType ? await http.Request.ReadFormAsync() : null;
            using var visit = new Visit(http, path, form, visitor, options);
            await ServeAsync(visit, route);
        }
        else if (WantsJson(http.Request) || route is Route.Data || PageWriter.IsRefresh(http.Request))
        {
            await SendTextAsync(http, StatusCodes.Status401Unauthorized, "Sign in, or send an Authorization header.");
        }
        else
        {
            http.Response.Redirect(Links.To(SignIn.Path, ("next", path.Length == 0 ? null : path + http.Request.QueryString)));
        }
    }

    private async Task ServeAsync(Visit visit, Route route)
    {
        var http = visit.Http;
        try
        {
            switch (route)
            {
                case Route.Data data:
                    await _signIn.WatchAsync(visit, data.SendAsync);
                    break;
                case Route.View { GetCommand: { } getCommand } when WantsJson(http.Request):
                    var json = await options.Commands.GetJsonAsync(
                        visit.Visitor.Operator,
                        visit.Visitor.Configure,
                        getCommand(visit),
                        visit.CancellationToken
                    );
                    http.Response.ContentType = "application/json";
                    await http.Response.Body.WriteAsync(json);
                    break;
                case var _ when WantsJson(http.Request):
                    throw new PageException(StatusCodes.Status406NotAcceptable, "This page has no JSON form.");
                case Route.View view:
                    var page = await view.CreateAsync(visit);
                    await PageWriter.SendAsync(
                        visit,
                        route.Section,
                        view.GetCommand is null ? page : page with { Command = visit.Format(view.GetCommand(visit)) }
                    );
                    break;
                case Route.Form form:
                    await ChangeFlow.RunAsync(visit, form);
                    break;
            }
        }
        catch (Exception error) when (error is PageException or BarnabasException or ArgumentException && !http.Response.HasStarted)
        {
            var failure = visit.Explain(error);
            await (
                WantsJson(http.Request) || route is Route.Data
                    ? SendTextAsync(http, failure.Status, failure.Message)
                    : PageWriter.SendAsync(visit, route.Section, failure.ToPage())
            );
        }
    }
}
