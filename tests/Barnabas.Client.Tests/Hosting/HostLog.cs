using System.Collections.Concurrent;
using Barnabas.Extensions.Hosting;
using Barnabas.Shared;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Barnabas.Client.Tests.Hosting;

/// <summary>Collects the warnings and errors of a host. Thread-safe.</summary>
internal sealed class HostLog : ILoggerProvider, ILogger
{
    public ConcurrentQueue<string> Lines { get; init; } = new();

    /// <summary>Waits until the health check has a status, and returns its description.</summary>
    public static async Task<string> WaitForHealthAsync(IHost host, HealthStatus status)
    {
        var check = host.Services.GetRequiredService<BarnabasHealthCheck>();
        HealthCheckResult result = default;
        await Polling.Until(async () => (result = await check.CheckHealthAsync(new())).Status == status);
        return result.Description ?? "";
    }

    public IServiceCollection AddTo(IServiceCollection services) => services.AddLogging().AddSingleton<ILoggerProvider>(this);

    public int Count(string text) => Lines.Count(line => line.Contains(text, StringComparison.Ordinal));

    public ILogger CreateLogger(string categoryName) => this;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning;

    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter
    )
    {
        if (IsEnabled(logLevel))
        {
            Lines.Enqueue(formatter(state, exception));
        }
    }

    public void Dispose() { }
}
