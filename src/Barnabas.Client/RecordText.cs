using System.Globalization;

namespace Barnabas.Client;

/// <summary>Formats keys and values for the <c>ToString</c> of records. Stateless.</summary>
internal static class RecordText
{
    private const int MaxLength = 100;

    /// <summary>Returns the length of a byte sequence, <c>null</c>, or the shortened text of any other value.</summary>
    public static string Format<T>(T value) =>
        value switch
        {
            null => "null",
            byte[] bytes => $"{bytes.Length} bytes",
            ReadOnlyMemory<byte> bytes => $"{bytes.Length} bytes",
            _ => Convert.ToString(value, CultureInfo.InvariantCulture) switch
            {
                { Length: > MaxLength } text => $"{text[..MaxLength]}…",
                var text => text ?? "",
            },
        };
}
