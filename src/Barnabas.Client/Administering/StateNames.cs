namespace Barnabas.Client.Administering;

/// <summary>Parses the names of states and types that brokers return. Stateless.</summary>
internal static class StateNames
{
    /// <summary>Returns the named value, or the enum's default (Unknown) for an unrecognized name.</summary>
    public static T Parse<T>(string text)
        where T : struct, Enum => Enum.TryParse<T>(text, ignoreCase: true, out var value) && Enum.IsDefined(value) ? value : default;
}
