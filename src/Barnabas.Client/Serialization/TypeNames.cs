namespace Barnabas.Client.Serialization;

/// <summary>Names a type in a header, a schema's title or a subject. Stateless.</summary>
internal static class TypeNames
{
    /// <summary>Returns the name without a namespace, and with any type arguments, as in <c>PairOfOrderAndString</c>.</summary>
    public static string Get(Type type) =>
        type switch
        {
            { IsArray: true } => $"ArrayOf{Get(type.GetElementType()!)}",
            { IsGenericType: true } => $"{type.Name.Split('`')[0]}Of{string.Join("And", type.GenericTypeArguments.Select(Get))}",
            _ => type.Name,
        };
}
