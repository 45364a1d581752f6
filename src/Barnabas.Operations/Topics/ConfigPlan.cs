using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Protocol;

namespace Barnabas.Operations.Topics;

/// <summary>The checked change of the configuration of a topic or another resource. Immutable.</summary>
internal sealed class ConfigPlan
{
    /// <summary>Plans to set keys, and to remove those whose value is null.</summary>
    /// <exception cref="ArgumentException">An internal topic would lose a safe setting, and that is not allowed.</exception>
    public ConfigPlan(ConfigResource resource, IReadOnlyDictionary<string, string?> values, bool allowsInternal = false)
    {
        (Resource, Values) = (resource, values);
        var state = resource.Kind == ConfigKind.Topic ? StateTopics.Find(resource.Name) : null;
        Warnings =
        [
            .. from safe in state?.SafeSettings ?? []
            where values.TryGetValue(safe.Key, out var value) && value?.Trim() != safe.Value
            from warning in StateLoss.Check(resource.Name, $"a {safe.Key} other than {safe.Value}", allowsInternal)
            select $"{warning}. Only {safe.Key}={safe.Value} keeps the state",
        ];
    }

    /// <summary>The state that the change destroys.</summary>
    public IReadOnlyList<string> Warnings { get; }

    /// <summary>The resource whose configuration changes.</summary>
    public ConfigResource Resource { get; }

    /// <summary>The new values. Null removes an override.</summary>
    public IReadOnlyDictionary<string, string?> Values { get; }

    /// <summary>Whether a key decides which records the brokers keep.</summary>
    public bool ChangesRetention =>
        Values.Keys.Any(key =>
            key.Contains("retention", StringComparison.Ordinal) || key.Contains("cleanup.policy", StringComparison.Ordinal)
        );

    /// <summary>Lets the cluster validate the change.</summary>
    public Task ValidateAsync(Admin admin, CancellationToken cancellationToken) =>
        admin.Configs.SetAsync(Resource, Values, validateOnly: true, cancellationToken);

    /// <summary>Changes the configuration.</summary>
    public Task ExecuteAsync(Admin admin, CancellationToken cancellationToken) =>
        admin.Configs.SetAsync(Resource, Values, cancellationToken);
}
