namespace Barnabas.Client.SchemaRegistry;

/// <summary>Selects how a serializer obtains its schema ID, which it does once, when it is created. Immutable.</summary>
public sealed record SchemaSerdeOptions
{
    internal static SchemaSerdeOptions Default { get; } = new();

    /// <summary>
    /// Whether the schema is registered if the subject lacks it (<c>auto.register.schemas</c>). With false, it is only looked up. The
    /// default is true.
    /// </summary>
    public bool AutoRegister { get; init; } = true;

    /// <summary>
    /// Whether the registry ignores differences that have no meaning, such as the order of JSON keys (<c>normalize.schemas</c>). The
    /// default is false.
    /// </summary>
    public bool Normalize { get; init; }

    /// <summary>
    /// Whether records carry the ID of the subject's latest version that matches the serde's type (<c>use.latest.version</c>). Nothing is
    /// registered then, whatever <see cref="AutoRegister"/> says. The default is false.
    /// </summary>
    public bool UseLatestVersion { get; init; }

    /// <summary>
    /// The version of the subject whose ID records carry, from 1. It must match the serde's type, and may be soft-deleted. Nothing is
    /// registered then. The default is null. Do not also set <see cref="UseLatestVersion"/> or <see cref="SchemaId"/>.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is below 1.</exception>
    public int? Version
    {
        get;
        init => field = value is not < 1 ? value : throw new ArgumentOutOfRangeException(nameof(Version), value, "Versions start at 1.");
    }

    /// <summary>
    /// The ID that records carry (<c>use.schema.id</c>), from 1. It selects the subject's version with that ID, as <see cref="Version"/>
    /// would. The default is null.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is below 1.</exception>
    public int? SchemaId
    {
        get;
        init => field = value is not < 1 ? value : throw new ArgumentOutOfRangeException(nameof(SchemaId), value, "IDs start at 1.");
    }

    /// <summary>
    /// Whether a JSON Schema serde checks its type and each value against the structure of its schema, and each record that it reads for
    /// absent properties. The other formats ignore this option. The default is true.
    /// </summary>
    public bool ValidateJson { get; init; } = true;

    /// <summary>Returns the ID for a schema. If a registered version was selected, it also returns the writer of that version.</summary>
    internal async Task<(int Id, TWriter? Writer)> ResolveAsync<TWriter>(
        SchemaRegistryClient registry,
        string subject,
        SchemaFormat format,
        Func<Task<SchemaDefinition>> define,
        Func<SubjectVersion, Task<VersionMatch<TWriter>>> match,
        CancellationToken cancellationToken
    )
        where TWriter : class
    {
        ArgumentNullException.ThrowIfNull(registry);
        switch (UseLatestVersion, Version, SchemaId)
        {
            case (false, null, null):
                var schema = await define().ConfigureAwait(false);
                return AutoRegister
                    ? (await registry.RegisterAsync(subject, schema, Normalize, cancellationToken).ConfigureAwait(false), null)
                    : ((await registry.LookUpAsync(subject, schema, Normalize, cancellationToken).ConfigureAwait(false)).Id, null);
            case (true, null, null) or (false, _, null) or (false, null, _):
                var selector = new VersionSelector<TWriter>(registry, subject, format, match);
                return await selector.SelectAsync(this, cancellationToken).ConfigureAwait(false);
            default:
                throw new ArgumentException(
                    $"The options for {subject} select a version in several ways. Set only one of {nameof(UseLatestVersion)}, "
                        + $"{nameof(Version)} and {nameof(SchemaId)}."
                );
        }
    }
}
