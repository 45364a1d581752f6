using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization.Metadata;

namespace Barnabas.Client.Serialization;

/// <summary>
/// Keeps the initial value of an <c>init</c> property that a JSON object lacks. Generated code assigns every such property in an object
/// initializer, and so replaces that value with zero or null. It also preserves the members that this class invokes. Stateless.
/// </summary>
internal static class JsonInitializers
{
    private const string AlreadyGenerated = "The generated code has created a property of the same type.";

    /// <summary>Modifies metadata that is used only for reading.</summary>
    public static void Preserve(JsonTypeInfo type)
    {
        if (type.Kind != JsonTypeInfoKind.Object)
        {
            return;
        }

        var assigned = type
            .Properties.Where(each => each is { AssociatedParameter.IsMemberInitializer: true, AttributeProvider: PropertyInfo })
            .ToList();
        var optional = assigned.FindAll(each => !each.IsRequired);
        if (optional is [] || type.ConstructorAttributeProvider is not ConstructorInfo constructor)
        {
            return;
        }

        if (constructor.GetParameters() is [])
        {
            var invoker = ConstructorInvoker.Create(constructor);
            type.CreateObject = invoker.Invoke;
            assigned.ForEach(each => each.Set = each.Set is null ? null : CreateSetter(each));
        }
        else if (optional.FindAll(IsAutomatic) is [_, ..] automatic)
        {
            RestoreAfterConstruction(type, constructor, automatic);
        }
    }

    // A detached property is first set to zero or null, which an accessor with a body may reject.
    private static bool IsAutomatic(JsonPropertyInfo property) =>
        property.AttributeProvider is PropertyInfo { GetMethod: { } get, SetMethod: { } set }
        && get.IsDefined(typeof(CompilerGeneratedAttribute))
        && set.IsDefined(typeof(CompilerGeneratedAttribute));

    private static Action<object, object?> CreateSetter(JsonPropertyInfo property)
    {
        var invoker = MethodInvoker.Create(((PropertyInfo)property.AttributeProvider!).SetMethod!);
        return (target, value) => invoker.Invoke(target, value);
    }

    // Metadata cannot replace a constructor that has parameters. A second object therefore supplies the initial values, which may depend
    // on the arguments, and the serializer then sets the properties that the JSON object has.
    private static void RestoreAfterConstruction(JsonTypeInfo type, ConstructorInfo constructor, List<JsonPropertyInfo> optional)
    {
        var parameters = type
            .Properties.Where(each => each.AssociatedParameter is { IsMemberInitializer: false })
            .OrderBy(each => each.AssociatedParameter!.Position)
            .Select(each => each.Get)
            .ToArray();
        var members = optional.ConvertAll(each => (Source: (PropertyInfo)each.AttributeProvider!, Set: CreateSetter(each)));
        optional.ForEach(each => Detach(type, each));
        var next = type.OnDeserializing;
        type.OnDeserializing = target =>
        {
            var arguments = new object?[parameters.Length];
            for (var i = 0; i < arguments.Length; i++)
            {
                arguments[i] = parameters[i]?.Invoke(target);
            }

            var initial = constructor.Invoke(BindingFlags.DoNotWrapExceptions, null, arguments, null);
            foreach (var (source, set) in members)
            {
                set(target, source.GetValue(initial));
            }

            next?.Invoke(target);
        };
    }

    /// <summary>Moves a property's name to a copy that is set after the construction. The initializer still needs the original.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = AlreadyGenerated)]
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = AlreadyGenerated)]
    private static void Detach(JsonTypeInfo type, JsonPropertyInfo property)
    {
        // Adding a property binds it to the parameter with its name, so the copy gets the name only afterwards.
        var copy = type.CreateJsonPropertyInfo(property.PropertyType, $"\0{property.Name}");
        copy.Get = property.Get;
        copy.Set = property.Set is null ? null : CreateSetter(property);
        copy.CustomConverter = property.CustomConverter;
        copy.NumberHandling = property.NumberHandling;
        copy.IsSetNullable = property.IsSetNullable;
        type.Properties.Add(copy);
        (copy.Name, property.Name) = (property.Name, copy.Name);
    }
}
