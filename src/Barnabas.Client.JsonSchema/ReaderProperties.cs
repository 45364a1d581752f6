using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text.Json.Serialization.Metadata;
using Barnabas.Client.Serialization;

namespace Barnabas.Client.JsonSchema;

/// <summary>Decides whether a reader has a meaningful value for a property that a record lacks. Stateless.</summary>
internal static class ReaderProperties
{
    public static bool IsRead(JsonPropertyInfo property) => property.Set is not null || property.AssociatedParameter is not null;

    /// <summary>Whether a constructor or the reader's schema requires a property that is not nullable and has no default.</summary>
    public static bool IsNeeded(JsonTypeInfo type, JsonPropertyInfo property, bool isRequiredBySchema)
    {
        var hasDefault = property.AssociatedParameter is { IsMemberInitializer: false } parameter
            ? parameter.HasDefaultValue
            : FindPositionalParameter(type, property)?.HasDefaultValue;
        return property is { IsGetNullable: false, Get: not null }
            && (
                hasDefault is null
                    ? isRequiredBySchema && !MayHaveInitialValue(type, property)
                    : hasDefault == false && (isRequiredBySchema || !ExportedSchema.IsOptional(property))
            );
    }

    // The serializer ignores the constructor of a struct that has no JsonConstructor attribute.
    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "Without the constructor, the property is optional.")]
    private static ParameterInfo? FindPositionalParameter(JsonTypeInfo type, JsonPropertyInfo property) =>
        type is { Type.IsValueType: true, ConstructorAttributeProvider: null } && property.AttributeProvider is MemberInfo member
            ? type.Type.GetConstructors().SelectMany(each => each.GetParameters()).FirstOrDefault(each => each.Name == member.Name)
            : null;

    // Only an instance shows an initializer, and only a constructor without parameters can provide one.
    private static bool MayHaveInitialValue(JsonTypeInfo type, JsonPropertyInfo property)
    {
        if (type.ConstructorAttributeProvider is not ConstructorInfo constructor)
        {
            return !type.Type.IsValueType;
        }

        try
        {
            return constructor.GetParameters() is not [] || JsonInitializers.HasValue(property, constructor.Invoke(null));
        }
        catch (Exception error) when (error is not OutOfMemoryException)
        {
            return true;
        }
    }
}
