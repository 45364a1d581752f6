using System.Text.Json.Serialization.Metadata;

namespace Barnabas.Client.Serialization;

/// <summary>Detects metadata that an application has built or changed by hand, which cannot be resolved again. Stateless.</summary>
internal static class JsonCustomization
{
    /// <summary>Whether the options return metadata that reads in the same way.</summary>
    public static bool IsReproducible(JsonTypeInfo type)
    {
        try
        {
            // Options that are not read-only return a new object for each call.
            return type.Options.TryGetTypeInfo(type.Type, out var resolved)
                && (resolved == type || ListSettings(resolved).SequenceEqual(ListSettings(type)));
        }
        catch (Exception error) when (error is InvalidOperationException or NotSupportedException)
        {
            return false;
        }
    }

    private static IEnumerable<object?> ListSettings(JsonTypeInfo type) =>
        [
            (type.Converter.GetType(), type.CreateObject?.Method, type.OnDeserializing?.Method, type.OnDeserialized?.Method),
            (type.NumberHandling, type.UnmappedMemberHandling, type.PreferredPropertyObjectCreationHandling),
            (type.PolymorphismOptions?.TypeDiscriminatorPropertyName, type.PolymorphismOptions?.IgnoreUnrecognizedTypeDiscriminators),
            .. type.PolymorphismOptions?.DerivedTypes.Select(each => (object)(each.DerivedType, each.TypeDiscriminator)) ?? [],
            .. type.Properties.Select(each => (object)(each.Name, each.PropertyType, each.Set?.Method, each.CustomConverter?.GetType())),
            .. type.Properties.Select(each => (object)(each.IsRequired, each.IsSetNullable, each.IsExtensionData)),
            .. type.Properties.Select(each => (object)(each.NumberHandling, each.ObjectCreationHandling)),
        ];
}
