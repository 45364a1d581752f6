using Barnabas.Protocol.Schemas;

namespace Barnabas.Client.SchemaRegistry;

/// <summary>Distinguishes the type of a serde from the other types in a topic. Immutable.</summary>
/// <param name="Name">The record name, or null if the type has none.</param>
/// <param name="CreateNameReader">Creates a reader that returns the record name of each value that was written with a schema.</param>
/// <param name="Accepts">Recognizes the type's values if their class does not, or is null.</param>
internal sealed record RecordType(
    string? Name,
    Func<SchemaTag, SchemaDefinition, Task<PayloadReader<string?>>> CreateNameReader,
    Predicate<object>? Accepts = null
);
