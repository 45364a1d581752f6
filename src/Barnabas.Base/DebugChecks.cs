using System.Diagnostics.CodeAnalysis;

namespace Barnabas.Base;

/// <summary>
/// Enables the checks that are too costly for production: the ownership of loops, and the poisoning and tracking of buffers. A runtime
/// switch lets the tests use the program's assemblies. The JIT and the Native AOT compiler remove the disabled checks.
/// </summary>
public static class DebugChecks
{
    /// <summary>Whether the process was started with the runtime switch <c>Barnabas.DebugChecks</c>.</summary>
    [FeatureSwitchDefinition("Barnabas.DebugChecks")]
    public static bool AreEnabled { get; } = AppContext.TryGetSwitch("Barnabas.DebugChecks", out var isOn) && isOn;
}
