namespace Barnabas.Shared;

/// <summary>
/// Declares that the test changes a configuration key and observes the effect. docs/reference/configuration.md marks only such keys as
/// tested.
/// </summary>
[AttributeUsage(AttributeTargets.Method, AllowMultiple = true)]
public sealed class ConfigKeyAttribute(string name) : Attribute
{
    /// <summary>The name of a broker, topic, group or client metrics key.</summary>
    public string Name => name;
}
