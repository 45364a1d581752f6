using Barnabas.Client.SchemaRegistry;

namespace Barnabas.Client.Serialization;

/// <summary>Recognizes the serializers that need a <see cref="SerializerContext"/>. Stateless.</summary>
internal static class ContextualSerializers
{
    /// <summary>Returns null if the serializer needs no context.</summary>
    public static IContextualSerializer<T>? Find<T>(ISerializer<T>? serializer) =>
        serializer as IContextualSerializer<T> ?? (serializer as SchemaSerde<T>)?.MultiType;
}
