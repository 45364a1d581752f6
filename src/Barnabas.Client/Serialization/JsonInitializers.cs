using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Barnabas.Client.Serialization;

/// <summary>Handles the initial values of the properties that a JSON object lacks. Stateless.</summary>
internal static class JsonInitializers
{
    /// <summary>
    /// Modifies generated metadata that is used only for reading. If the same metadata omits zero or null when it writes an <c>init</c>
    /// property, absence stands for that value, so the initial value must not replace it.
    /// </summary>
    public static void ReadOmittedAsZero(JsonTypeInfo type)
    {
        var omitted = type
            .Properties.Where(property => IsAutomaticInit(property) && IsOmittedIfZero(property) && !IsPopulated(property))
            .Select(property => (Set: property.Set!, Zero: CreateZero(property.PropertyType)))
            .ToArray();
        if (omitted.Length == 0 || type.OriginatingResolver is not JsonSerializerContext)
        {
            return;
        }

        var before = type.OnDeserializing;
        type.OnDeserializing = target =>
        {
            foreach (var (set, zero) in omitted)
            {
                set(target, zero);
            }

            before?.Invoke(target);
        };

        bool IsPopulated(JsonPropertyInfo property) =>
            (
                property.ObjectCreationHandling
                ?? type.PreferredPropertyObjectCreationHandling
                ?? type.Options.PreferredObjectCreationHandling
            ) == JsonObjectCreationHandling.Populate;
    }

    /// <summary>Whether a property is neither zero nor null. A getter may throw while it has no value.</summary>
    public static bool HasValue(JsonPropertyInfo property, object target)
    {
        try
        {
            return property.Get?.Invoke(target) is { } value && !value.Equals(CreateZero(value.GetType()));
        }
        catch (Exception error) when (error is not OutOfMemoryException)
        {
            return false;
        }
    }

    private static object? CreateZero(Type type) =>
        type.IsValueType ? RuntimeHelpers.Box(ref (new byte[RuntimeHelpers.SizeOf(type.TypeHandle)])[0], type.TypeHandle) : null;

    // A setter with a body could reject the zero, even if a value follows. A property with a parameter is already assigned.
    private static bool IsAutomaticInit(JsonPropertyInfo property) =>
        property
            is {
                Set: not null,
                AssociatedParameter: null,
                IsExtensionData: false,
                AttributeProvider: PropertyInfo { SetMethod: { } setter }
            }
        && setter.IsDefined(typeof(CompilerGeneratedAttribute))
        && setter.ReturnParameter.GetRequiredCustomModifiers().Contains(typeof(IsExternalInit));

    private static bool IsOmittedIfZero(JsonPropertyInfo property) =>
        (
            (property.AttributeProvider as MemberInfo)?.GetCustomAttribute<JsonIgnoreAttribute>()?.Condition
            ?? property.Options.DefaultIgnoreCondition
        ) switch
        {
            JsonIgnoreCondition.WhenWritingNull => property.IsGetNullable,
            JsonIgnoreCondition.WhenWritingDefault => property.IsGetNullable || property.PropertyType.IsValueType,
            _ => false,
        };
}
