using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Barnabas.Client.Serialization;

/// <summary>
/// Keeps the initial value of an <c>init</c> property that a JSON object lacks. Generated code assigns every such property in an object
/// initializer, and so replaces that value with zero or null. It also preserves the members that this class invokes. Thread-safe,
/// because reads are synchronous and each thread has its own state.
/// </summary>
internal static class JsonInitializers
{
    private const string AlreadyGenerated = "The generated code has created a property of the same type.";

    /// <summary>The detached properties that were read for the objects that are not complete yet.</summary>
    [ThreadStatic]
    private static List<(object Target, int Index)>? _present;

    /// <summary>Returns a scope that releases the incomplete objects of a read that fails.</summary>
    public static ReadScope BeginRead() => new(_present?.Count ?? 0);

    /// <summary>Modifies metadata that is used only for reading.</summary>
    public static void Preserve(JsonTypeInfo type)
    {
        if (type.Kind != JsonTypeInfoKind.Object)
        {
            return;
        }

        // A getter with a body may compute a fallback from other properties, which is no initial value.
        var optional = type
            .Properties.Where(each =>
                each is { AssociatedParameter.IsMemberInitializer: true, AttributeProvider: PropertyInfo, IsRequired: false }
                && !IsOmittedIfZero(each)
                && ((PropertyInfo)each.AttributeProvider).GetMethod?.IsDefined(typeof(CompilerGeneratedAttribute)) == true
            )
            .ToList();
        if (optional is not [] && type.ConstructorAttributeProvider is ConstructorInfo constructor && !type.Properties.Any(HasSetterBody))
        {
            RestoreAfterConstruction(type, constructor, optional);
        }
    }

    // For such a property, absence is how the same metadata writes zero or null.
    private static bool IsOmittedIfZero(JsonPropertyInfo property) =>
        (
            ((PropertyInfo)property.AttributeProvider!).GetCustomAttribute<JsonIgnoreAttribute>()?.Condition
            ?? property.Options.DefaultIgnoreCondition
        ) switch
        {
            JsonIgnoreCondition.WhenWritingNull => property.IsGetNullable,
            JsonIgnoreCondition.WhenWritingDefault => property.IsGetNullable || property.PropertyType.IsValueType,
            _ => false,
        };

    // Restoring changes the order of the assignments, and first assigns zero or null. Only an accessor with a body can notice that.
    private static bool HasSetterBody(JsonPropertyInfo property) =>
        property.AttributeProvider is PropertyInfo { SetMethod: { } set } && !set.IsDefined(typeof(CompilerGeneratedAttribute));

    private static Action<object, object?> CreateSetter(JsonPropertyInfo property)
    {
        var invoker = MethodInvoker.Create(((PropertyInfo)property.AttributeProvider!).SetMethod!);
        return (target, value) => invoker.Invoke(target, value);
    }

    // If the JSON object lacks a property, a second object supplies its initial value, which may depend on the constructor's arguments.
    private static void RestoreAfterConstruction(JsonTypeInfo type, ConstructorInfo constructor, List<JsonPropertyInfo> optional)
    {
        var parameters = type
            .Properties.Where(each => each.AssociatedParameter is { IsMemberInitializer: false })
            .OrderBy(each => each.AssociatedParameter!.Position)
            .Select(each => each.Get)
            .ToArray();
        var members = optional.ConvertAll(each => (Source: (PropertyInfo)each.AttributeProvider!, Set: CreateSetter(each)));
        foreach (var (index, property) in optional.Index())
        {
            Detach(type, property, (target, value) =>
            {
                members[index].Set(target, value);
                (_present ??= []).Add((target, index));
            });
        }

        var next = type.OnDeserialized;
        type.OnDeserialized = target =>
        {
            Span<bool> isPresent = stackalloc bool[members.Count];
            TakePresent(target, isPresent);
            if (isPresent.Contains(false) && TryConstruct(constructor, parameters, target) is { } initial)
            {
                for (var i = 0; i < members.Count; i++)
                {
                    if (!isPresent[i])
                    {
                        members[i].Set(target, members[i].Source.GetValue(initial));
                    }
                }
            }

            next?.Invoke(target);
        };
    }

    private static void TakePresent(object target, Span<bool> isPresent)
    {
        isPresent.Clear();
        for (var i = (_present?.Count ?? 0) - 1; i >= 0; i--)
        {
            if (ReferenceEquals(_present![i].Target, target))
            {
                isPresent[_present[i].Index] = true;
                _present.RemoveAt(i);
            }
        }
    }

    // The original arguments are not available, and a constructor that decodes or hides one may reject the value of its property.
    private static object? TryConstruct(ConstructorInfo constructor, Func<object, object?>?[] parameters, object target)
    {
        try
        {
            return constructor.Invoke(Array.ConvertAll(parameters, get => get?.Invoke(target)));
        }
        catch (TargetInvocationException)
        {
            return null;
        }
    }

    /// <summary>Moves a property's name to a copy that is set after the construction. The initializer still needs the original.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = AlreadyGenerated)]
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = AlreadyGenerated)]
    private static void Detach(JsonTypeInfo type, JsonPropertyInfo property, Action<object, object?> set)
    {
        // Adding a property binds it to the parameter with its name, so the copy gets the name only afterwards.
        var copy = type.CreateJsonPropertyInfo(property.PropertyType, $"\0{property.Name}");
        copy.Get = property.Get;
        copy.Set = property.Set is null ? null : set;
        copy.CustomConverter = property.CustomConverter;
        copy.NumberHandling = property.NumberHandling;
        copy.IsSetNullable = property.IsSetNullable;
        type.Properties.Add(copy);
        (copy.Name, property.Name) = (property.Name, copy.Name);
    }

    internal readonly ref struct ReadScope(int start)
    {
        public void Dispose() => _present?.RemoveRange(start, _present.Count - start);
    }
}
