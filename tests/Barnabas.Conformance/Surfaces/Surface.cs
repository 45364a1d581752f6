using System.Reflection;
using System.Runtime.CompilerServices;

namespace Barnabas.Conformance.Surfaces;

/// <summary>Formats public types and members as lines of text. Stateless.</summary>
internal static class Surface
{
    private static readonly NullabilityInfoContext Nullability = new();

    /// <summary>Returns the given types and all Barnabas types that their public members refer to, sorted by name.</summary>
    public static IEnumerable<Type> Reachable(params Type[] roots)
    {
        var found = new SortedDictionary<string, Type>(StringComparer.Ordinal);
        var pending = new Stack<Type>(roots);
        while (pending.TryPop(out var type))
        {
            Array.ForEach(type.GetGenericArguments(), pending.Push);
            type = type.HasElementType ? type.GetElementType()! : type;
            type = type.IsGenericType ? type.GetGenericTypeDefinition() : type;
            if (
                type.Assembly.GetName().Name!.StartsWith("Barnabas.", StringComparison.Ordinal)
                && !type.IsGenericParameter
                && found.TryAdd(type.FullName!, type)
                && !type.IsEnum
            )
            {
                pending.Push(type.BaseType ?? typeof(object));
                Array.ForEach(type.GetInterfaces(), pending.Push);
                var named = Members(type)
                    .SelectMany(member =>
                        member switch
                        {
                            PropertyInfo property => [property.PropertyType],
                            FieldInfo field => [field.FieldType],
                            MethodInfo method =>
                            [
                                method.ReturnType,
                                .. method.GetParameters().Select(parameter => parameter.ParameterType),
                            ],
                            ConstructorInfo constructor => constructor.GetParameters().Select(parameter => parameter.ParameterType),
                            _ => [],
                        }
                    );
                named.ToList().ForEach(pending.Push);
            }
        }

        return found.Values;
    }

    /// <summary>Formats a type and its members, in a stable order.</summary>
    public static IEnumerable<string> Lines(Type type)
    {
        yield return $"{Kind(type)} {type.Namespace}.{Name(type)}{Bases(type)}";
        var lines = type.IsEnum
            ? Enum.GetNames(type).Select(name => $"{name} = {Convert.ToInt64(Enum.Parse(type, name))}")
            : Members(type).Select(Line).Order(StringComparer.Ordinal);
        foreach (var line in lines)
        {
            yield return $"    {line}";
        }
    }

    private static string Kind(Type type) =>
        type.IsEnum ? "enum"
        : type.IsInterface ? "interface"
        : type.IsValueType ? "struct"
        : type is { IsAbstract: true, IsSealed: true } ? "static class"
        : type.IsAbstract ? "abstract class"
        : "class";

    private static string Bases(Type type)
    {
        var classes = type.IsClass && type.BaseType is { } parent && parent != typeof(object) ? [parent] : Type.EmptyTypes;
        var names = classes
            .Concat(type.IsEnum ? [] : type.GetInterfaces().OrderBy(each => each.Name, StringComparer.Ordinal))
            .Where(each => each.Name is not ("IEquatable`1" or "ISerializable"))
            .Select(Name)
            .ToList();
        return names.Count == 0 ? "" : " : " + string.Join(", ", names);
    }

    /// <summary>Returns the declared members, without those that the compiler generates for records.</summary>
    private static IEnumerable<MemberInfo> Members(Type type) =>
        type.GetMembers(BindingFlags.Public | BindingFlags.Instance | BindingFlags.Static | BindingFlags.DeclaredOnly)
            .Where(member =>
                (
                    member is PropertyInfo or ConstructorInfo or FieldInfo or MethodInfo { IsSpecialName: false }
                    || member.Name.StartsWith("op_", StringComparison.Ordinal)
                ) && !member.IsDefined(typeof(CompilerGeneratedAttribute))
            );

    private static string Line(MemberInfo member) =>
        member switch
        {
            PropertyInfo property => Required(property)
                + Static(property.GetMethod!)
                + Name(property.PropertyType, Nullability.Create(property))
                + $" {property.Name} {{ get;{Setter(property)} }}",
            MethodInfo method => Static(method)
                + Name(method.ReturnType, Nullability.Create(method.ReturnParameter))
                + $" {method.Name}{Generic(method)}({Parameters(method)})",
            ConstructorInfo constructor => $"new({Parameters(constructor)})",
            _ => member.ToString()!,
        };

    private static string Required(PropertyInfo property) => property.IsDefined(typeof(RequiredMemberAttribute)) ? "required " : "";

    private static string Static(MethodBase method) => method.IsStatic ? "static " : "";

    private static string Setter(PropertyInfo property) =>
        property.SetMethod is not { IsPublic: true } setter ? ""
        : setter.ReturnParameter.GetRequiredCustomModifiers().Contains(typeof(IsExternalInit)) ? " init;"
        : " set;";

    private static string Generic(MethodInfo method) =>
        method.IsGenericMethod ? $"<{string.Join(", ", method.GetGenericArguments().Select(argument => argument.Name))}>" : "";

    private static string Parameters(MethodBase method) =>
        string.Join(
            ", ",
            method
                .GetParameters()
                .Select(parameter =>
                    $"{Name(parameter.ParameterType, Nullability.Create(parameter))} {parameter.Name}"
                    + (parameter.HasDefaultValue ? $" = {parameter.DefaultValue ?? "null"}" : "")
                )
        );

    private static string Name(Type type, NullabilityInfo nullability) =>
        Name(Nullable.GetUnderlyingType(type) ?? type) + (nullability.ReadState == NullabilityState.Nullable ? "?" : "");

    private static string Name(Type type) =>
        type.HasElementType ? Name(type.GetElementType()!) + (type.IsArray ? "[]" : "&")
        : type.IsGenericType ? $"{type.Name.Split('`')[0]}<{string.Join(", ", type.GetGenericArguments().Select(Name))}>"
        : type.Name;
}
