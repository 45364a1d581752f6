using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Setter = System.Action<object, object?>;

namespace Barnabas.Client.Serialization;

/// <summary>
/// Reads <c>init</c> properties in the same way, whichever SDK has generated the metadata. For a property that a JSON object lacks, code
/// from before .NET 11 replaces the initial value with zero or null. Later code keeps it, even if the writer has omitted a zero or null.
/// This class collects the values, and then runs the constructor and the setters in the order of the generated code, which also preserves
/// those members from trimming. Thread-safe, because reads are synchronous and each thread has its own state.
/// </summary>
internal static class JsonInitializers
{
    private static readonly object Absent = new();

    /// <summary>The objects that are being read, with the innermost one last. Their constructors have not run yet.</summary>
    [ThreadStatic]
    private static List<Draft>? _drafts;

    /// <summary>Returns a scope that releases the incomplete objects of a read that fails.</summary>
    public static ReadScope BeginRead() => new(_drafts?.Count ?? 0);

    /// <summary>Modifies metadata that is used only for reading.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2072", Justification = "The generated code calls a constructor of the type.")]
    [SuppressMessage("Usage", "CA1816", Justification = "The object is not constructed yet.")]
    public static void Preserve(JsonTypeInfo type)
    {
        // The parameters of generated metadata are those of the constructor, followed by the members of the object initializer.
        var bound = type
            .Properties.Where(each =>
                each.AssociatedParameter is not null || (type.OriginatingResolver is JsonSerializerContext && IsInitOnly(each))
            )
            .OrderBy(each => each.AssociatedParameter?.Position ?? int.MaxValue)
            .ToArray();
        var count = bound.Count(each => each.AssociatedParameter is { IsMemberInitializer: false });
        if (
            bound.Skip(count).All(each => each.IsRequired)
            || type.ConstructorAttributeProvider is not ConstructorInfo constructor
            || constructor.GetParameters().Length != count
        )
        {
            return;
        }

        var construct = MethodInvoker.Create(constructor);
        var initializers = bound.Skip(count).Select(CreateInitializer).ToArray();
        var defaults = bound.Select((each, index) => index < count ? each.AssociatedParameter!.DefaultValue : Absent).ToArray();
        foreach (var property in type.Properties)
        {
            Defer(property, Array.IndexOf(bound, property), count);
        }

        var (before, after) = (type.OnDeserializing, type.OnDeserialized);
        type.PreferredPropertyObjectCreationHandling = JsonObjectCreationHandling.Replace;
        type.CreateObject = () =>
        {
            var target = RuntimeHelpers.GetUninitializedObject(type.Type);

            // A finalizer must not run if the read fails before the constructor.
            GC.SuppressFinalize(target);
            (_drafts ??= []).Add(new(target, [.. defaults]));
            return target;
        };
        type.OnDeserializing = target => (FindDraft(target) is null ? before : null)?.Invoke(target);
        type.OnDeserialized = target =>
        {
            if (FindDraft(target) is { } draft)
            {
                _drafts!.Remove(draft);
                GC.ReRegisterForFinalize(target);
                construct.Invoke(target, draft.Arguments.AsSpan(0, count));
                for (var i = 0; i < initializers.Length; i++)
                {
                    initializers[i](target, draft.Arguments[count + i]);
                }

                before?.Invoke(target);
                draft.Assignments?.ForEach(each => each.Set(target, each.Value));
            }

            after?.Invoke(target);
        };
    }

    /// <summary>Whether a property is neither zero nor null. A getter may throw while it has no value.</summary>
    public static bool HasValue(JsonPropertyInfo property, object target)
    {
        try
        {
            return property.Get?.Invoke(target) is { } value
                && !(
                    value.GetType() is { IsValueType: true, TypeHandle: var handle }
                    && value.Equals(RuntimeHelpers.Box(ref (new byte[RuntimeHelpers.SizeOf(handle)])[0], handle))
                );
        }
        catch (Exception error) when (error is not OutOfMemoryException)
        {
            return false;
        }
    }

    // A library for an older runtime declares the modifier's type itself.
    private static bool IsInitOnly(JsonPropertyInfo property) =>
        property is { Set: not null, IsExtensionData: false, AttributeProvider: PropertyInfo { SetMethod: { } setter } }
        && Array.Exists(setter.ReturnParameter.GetRequiredCustomModifiers(), modifier => modifier.Name == nameof(IsExternalInit));

    // For such a property, absence is how the same metadata writes zero or null.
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

    // Without an initial value, a setter with a body still receives zero or null, because it may replace that with a default.
    private static Setter CreateInitializer(JsonPropertyInfo property)
    {
        var method = (property.AttributeProvider as PropertyInfo)?.SetMethod;
        var invoker = method is null ? null : MethodInvoker.Create(method);
        var set = invoker is null ? property.Set : (target, value) => invoker.Invoke(target, value);
        var isOptional = property is { Set: not null, IsRequired: false };
        var (isOmittedIfZero, hasBody) = (IsOmittedIfZero(property), method?.IsDefined(typeof(CompilerGeneratedAttribute)) == false);

        // A getter with a body could compute and cache a value from the properties that are not assigned yet.
        var isReadable = (property.AttributeProvider as PropertyInfo)?.GetMethod?.IsDefined(typeof(CompilerGeneratedAttribute)) == true;
        return (target, value) =>
        {
            if (value != Absent || (isOptional && (isOmittedIfZero || (hasBody && !(isReadable && HasValue(property, target))))))
            {
                set?.Invoke(target, value == Absent ? null : value);
            }
        };
    }

    /// <summary>Stores the values of a property in the draft. An existing object, which the serializer populates, has no draft.</summary>
    /// <param name="property">The property.</param>
    /// <param name="position">The position of the property's argument in the draft, or -1.</param>
    /// <param name="count">The number of the constructor's parameters.</param>
    private static void Defer(JsonPropertyInfo property, int position, int count)
    {
        var (get, set) = (property.Get, property.Set);
        if (set is null && (get is null || position < 0 || position >= count))
        {
            return; // The serializer does not read the property.
        }

        if (property.IsExtensionData && get is not null)
        {
            // The serializer fetches the dictionary for each entry. The constructor may create another one, with its own comparer.
            var replace = set!;
            property.Get = target => FindDraft(target) is { } draft ? draft.ExtensionData : get(target);
            set = (target, value) =>
                (TryCopy<JsonElement>(value, get(target)) || TryCopy<object>(value, get(target)) ? null : replace)?.Invoke(target, value);
        }

        property.Set = (target, value) =>
        {
            if (FindDraft(target) is not { } draft)
            {
                set?.Invoke(target, value);
            }
            else if (position >= 0)
            {
                draft.Arguments[position] = value;
            }
            else
            {
                (draft.Assignments ??= []).Add((set!, value));
                draft.ExtensionData = property.IsExtensionData ? value : draft.ExtensionData;
            }
        };
    }

    private static bool TryCopy<TValue>(object? source, object? destination)
    {
        if (source is not IDictionary<string, TValue> entries || destination is not IDictionary<string, TValue> existing)
        {
            return false;
        }

        foreach (var (key, value) in entries)
        {
            existing[key] = value;
        }

        return true;
    }

    private static Draft? FindDraft(object target)
    {
        for (var i = (_drafts?.Count ?? 0) - 1; i >= 0; i--)
        {
            if (_drafts![i].Target == target)
            {
                return _drafts[i];
            }
        }

        return null;
    }

    internal readonly ref struct ReadScope(int start)
    {
        public void Dispose() => _drafts?.RemoveRange(start, _drafts.Count - start);
    }

    /// <summary>The values that were read for one object. Owned by the reading thread.</summary>
    private sealed class Draft(object target, object?[] arguments)
    {
        public object Target => target;

        public object?[] Arguments => arguments;

        /// <summary>The values of the properties that have no parameter, in the order of the JSON object.</summary>
        public List<(Setter Set, object? Value)>? Assignments { get; set; }

        public object? ExtensionData { get; set; }
    }
}
