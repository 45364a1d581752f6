using System.Globalization;

namespace Barnabas.App.KafkaScripts;

/// <summary>Formats numbers as Java does, for scripts that parse the output of Kafka's tools. Stateless.</summary>
internal static class JavaNumber
{
    /// <summary>Returns the shortest text that round-trips a finite number: <c>2048.0</c>, <c>0.5</c>, <c>1.048576E7</c>.</summary>
    public static string Format(double value)
    {
        // Finds the shortest scientific notation that round-trips.
        var shortest = Math.Abs(value).ToString("E16", CultureInfo.InvariantCulture);
        for (var precision = 0; precision < 17; precision++)
        {
            var text = Math.Abs(value).ToString($"E{precision}", CultureInfo.InvariantCulture);
            if (double.Parse(text, CultureInfo.InvariantCulture) == Math.Abs(value))
            {
                shortest = text;
                break;
            }
        }

        var digits = shortest[..shortest.IndexOf('E')].Replace(".", "", StringComparison.Ordinal);
        var exponent = int.Parse(shortest.AsSpan(shortest.IndexOf('E') + 1), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture);
        var sign = value < 0 ? "-" : "";

        // Java uses plain notation from 10^-3 up to, but excluding, 10^7.
        return exponent is < -3 or >= 7 ? $"{sign}{digits[0]}.{(digits.Length > 1 ? digits[1..] : "0")}E{exponent}"
            : exponent < 0 ? $"{sign}0.{new string('0', -exponent - 1)}{digits}"
            : $"{sign}{digits.PadRight(exponent + 1, '0')[..(exponent + 1)]}."
                + $"{(digits.Length > exponent + 1 ? digits[(exponent + 1)..] : "0")}";
    }
}
