using Microsoft.Extensions.Options;

namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>Finds the shutdown timeout of the Generic Host. Stateless.</summary>
internal static class HostShutdown
{
    // This package references only the host's abstractions, so that an application can choose the version of the host.
    private const string HostOptions = "Microsoft.Extensions.Hosting.HostOptions, Microsoft.Extensions.Hosting",
        OptionsService = $"Microsoft.Extensions.Options.IOptions`1[[{HostOptions}]], Microsoft.Extensions.Options";

    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Returns the part of the shutdown timeout that leaves time for the final commit, and for the other services.</summary>
    public static TimeSpan GetDrainTimeout(IServiceProvider services)
    {
        var timeout = DefaultTimeout;
        if (Type.GetType(OptionsService) is { } service && services.GetService(service) is IOptions<object> options)
        {
            timeout = Type.GetType(HostOptions)?.GetProperty("ShutdownTimeout")?.GetValue(options.Value) as TimeSpan? ?? timeout;
        }

        return timeout < TimeSpan.Zero ? TimeSpan.MaxValue : timeout * 0.8;
    }
}
