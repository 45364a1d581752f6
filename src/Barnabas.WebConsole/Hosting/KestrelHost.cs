using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Barnabas.WebConsole.Visitors;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Barnabas.WebConsole.Hosting;

/// <summary>Runs Kestrel on an existing socket, without configuration files, logging or signal handlers. Disposed by one caller.</summary>
internal sealed class KestrelHost(WebApplication application, VisitorStore visitors) : IAsyncDisposable
{
    /// <summary>The largest form, in bytes. It holds a percent-encoded record of 1 MiB.</summary>
    public const int MaxFormBytes = 4 << 20;

    private const int MaxConnections = 512;

    // A URL or an event ID can hold an offset range for each of thousands of partitions.
    private const int MaxHeadBytes = 256 << 10;

    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(1);

    public static async Task<IAsyncDisposable> StartAsync(Socket socket, ConsoleOptions options)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions { ContentRootPath = AppContext.BaseDirectory });
        builder.Services.AddSingleton<IHostLifetime>(new ExternalLifetime());
        builder
            .WebHost.UseKestrelCore()
            .UseSockets(transport => transport.CreateBoundListenSocket = _ => socket)
            .ConfigureKestrel(kestrel =>
            {
                kestrel.AddServerHeader = false;
                kestrel.Limits.MaxConcurrentConnections = MaxConnections;
                kestrel.Limits.MaxRequestBodySize = MaxFormBytes;
                kestrel.Limits.MaxRequestLineSize = MaxHeadBytes;
                kestrel.Limits.MaxRequestHeadersTotalSize = MaxHeadBytes;
                kestrel.Limits.Http2.MaxRequestHeaderFieldSize = MaxHeadBytes;
                kestrel.Listen((IPEndPoint)socket.LocalEndPoint!, listener => ConfigureProtocols(listener, options.GetCertificate));
            });
        var application = builder.Build();
        var visitors = new VisitorStore(options);
        application.Run(new RequestHandler(options, visitors).HandleAsync);
        await application.StartAsync();
        return new KestrelHost(application, visitors);
    }

    public async ValueTask DisposeAsync()
    {
        // Signing out the visitors ends their event streams, which the server would otherwise wait for.
        await visitors.DisposeAsync();
        using var timeout = new CancellationTokenSource(StopTimeout);
        await application.StopAsync(timeout.Token);
        await application.DisposeAsync();
    }

    private static void ConfigureProtocols(ListenOptions listener, Func<SslStreamCertificateContext>? getCertificate)
    {
        listener.Protocols = getCertificate is null ? HttpProtocols.Http1 : HttpProtocols.Http1AndHttp2;
        if (getCertificate is not null)
        {
            listener.UseHttps(
                new TlsHandshakeCallbackOptions
                {
                    OnConnection = _ =>
                        ValueTask.FromResult(new SslServerAuthenticationOptions { ServerCertificateContext = getCertificate() }),
                }
            );
        }
    }

    /// <summary>Leaves signals to the program. The default lifetime would consume SIGTERM.</summary>
    private sealed class ExternalLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
