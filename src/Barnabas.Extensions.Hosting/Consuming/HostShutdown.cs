using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>
/// Finds the shutdown timeout of the Generic Host among the registered options. This package references only the host's abstractions, so
/// that an application can choose the version of the host. Stateless.
/// </summary>
internal static class HostShutdown
{
    private const string HostOptions = "Microsoft.Extensions.Hosting.HostOptions",
        ShutdownTimeout = "ShutdownTimeout";

    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Returns the part of the shutdown timeout that leaves time for the final commit, and for the other services.</summary>
    public static TimeSpan GetDrainTimeout(IServiceCollection registrations, IServiceProvider services)
    {
        var timeout = FindTimeout(registrations, services) ?? DefaultTimeout;
        return timeout < TimeSpan.Zero ? TimeSpan.MaxValue : timeout * 0.8;
    }

    [DynamicDependency(ShutdownTimeout, HostOptions, "Microsoft.Extensions.Hosting")]
    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "The dynamic dependency keeps the property.")]
    [UnconditionalSuppressMessage("Trimming", "IL2071", Justification = "The host itself creates these options.")]
    [UnconditionalSuppressMessage("Trimming", "IL2076", Justification = "The AOT compiler reports IL2071 under this ID.")]
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = "The host itself uses this instantiation.")]
    private static TimeSpan? FindTimeout(IServiceCollection registrations, IServiceProvider services) =>
        registrations.SelectMany(service => service.ServiceType.GenericTypeArguments).FirstOrDefault(type => type.FullName == HostOptions)
            is { } type
        && services.GetService(typeof(IOptions<>).MakeGenericType(type)) is IOptions<object> options
            ? type.GetProperty(ShutdownTimeout)?.GetValue(options.Value) as TimeSpan?
            : null;
}
