using System.Globalization;
using Barnabas.Base;
using Barnabas.Cluster.Groups.Share;

namespace Barnabas.Broker.Config;

/// <summary>Validates individual values against the type and constraints of their key. Stateless.</summary>
public static class ConfigRules
{
    private const string Throttled = "[partitionId]:[brokerId],[partitionId]:[brokerId],...";

    /// <summary>Returns an error message that names the value and key, or null if the value is valid.</summary>
    public static string? Validate(ConfigKey key, string value)
    {
        value = value.Trim();
        var problem = key.Type switch
        {
            ConfigType.Boolean => IsBoolean(value) ? null : "Use true or false",
            ConfigType.Int => ValidateInteger(key, value, int.MinValue, int.MaxValue, "INT"),
            ConfigType.Short => ValidateInteger(key, value, short.MinValue, short.MaxValue, "SHORT"),
            ConfigType.Long => ValidateInteger(key, value, long.MinValue, long.MaxValue, "LONG"),
            ConfigType.Double => ValidateDouble(key, value),
            ConfigType.List => null,
            _ => ValidateString(key, value),
        };
        if (problem is not null)
        {
            return $"Invalid value {(key.IsSensitive ? "[hidden]" : value.Trim())} for configuration {key.Name}: {problem}";
        }

        return key.Type == ConfigType.List ? ValidateList(key, value) : null;
    }

    /// <summary>Splits a list at commas and trims the items. Blank text is an empty list.</summary>
    public static string[] Items(string value) => string.IsNullOrWhiteSpace(value) ? [] : value.Split(',', StringSplitOptions.TrimEntries);

    /// <summary>Normalizes a value as DescribeConfigs reports it: trimmed, and without spaces around list separators.</summary>
    public static string Normalize(ConfigKey key, string value) =>
        key.Type switch
        {
            ConfigType.Boolean => value.Trim().ToLowerInvariant(),
            ConfigType.List => string.Join(',', Items(value)),
            _ => value.Trim(),
        };

    private static bool IsBoolean(string value)
    {
        var text = value.AsSpan().Trim();
        return text.Equals("true", StringComparison.OrdinalIgnoreCase) || text.Equals("false", StringComparison.OrdinalIgnoreCase);
    }

    private static string? ValidateInteger(ConfigKey key, string value, long min, long max, string type)
    {
        if (
            !long.TryParse(value.AsSpan().Trim(), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
            || number < min
            || number > max
        )
        {
            return $"Use a whole number that fits in {type}";
        }

        return ValidateRange(
            key.ValidValues,
            low => number < long.Parse(low, CultureInfo.InvariantCulture),
            high => number > long.Parse(high, CultureInfo.InvariantCulture),
            value
        );
    }

    private static string? ValidateDouble(ConfigKey key, string value)
    {
        if (!double.TryParse(value.AsSpan().Trim(), NumberStyles.Float, CultureInfo.InvariantCulture, out var number))
        {
            return "Use a decimal number";
        }

        return ValidateRange(
            key.ValidValues,
            low => !(number >= double.Parse(low, CultureInfo.InvariantCulture)),
            high => !(number <= double.Parse(high, CultureInfo.InvariantCulture)),
            value
        );
    }

    /// <summary>
    /// Validates a number against a range of the form <c>[low,...]</c>, <c>[low,...,high]</c> or <c>[low,...,high] or other</c>.
    /// </summary>
    private static string? ValidateRange(string valid, Func<string, bool> isBelow, Func<string, bool> isAbove, string value)
    {
        if (valid.Length == 0)
        {
            return null;
        }

        var close = valid.IndexOf(']');
        var bounds = valid[1..close].Split(",...");
        var low = bounds[0];
        var high = bounds[1].TrimStart(',');
        var other = valid.IndexOf(" or ", StringComparison.Ordinal) is > 0 and var at ? valid[(at + 4)..] : null;
        if (other is not null)
        {
            var isOutside = value.Trim() != other && (isBelow(low) || isAbove(high));
            return isOutside ? $"Use {other}, or a number from {low} to {high}" : null;
        }

        if (isBelow(low))
        {
            return $"Use {low} or more";
        }

        return high.Length > 0 && isAbove(high) ? $"Use {high} or less" : null;
    }

    private static string? ValidateString(ConfigKey key, string value)
    {
        var valid = key.ValidValues;
        if (valid is "" or "non-null")
        {
            return null;
        }

        if (valid == "non-empty")
        {
            return value.Length == 0 ? "String must be non-empty" : null;
        }

        if (valid.Contains("by_duration", StringComparison.Ordinal))
        {
            return IsOffsetReset(value)
                ? null
                : $"{key.Name} does not accept '{value}'. Use earliest, latest, or a duration such as by_duration:PT1H.";
        }

        var anyCase = valid.StartsWith("any case ", StringComparison.Ordinal);
        var names = ParseAllowedValues(valid);
        var comparer = anyCase ? StringComparer.OrdinalIgnoreCase : StringComparer.Ordinal;
        return names.Contains(value, comparer) ? null : $"Choose from {string.Join(", ", names)}{(anyCase ? " (in any case)" : "")}";
    }

    private static string? ValidateList(ConfigKey key, string value)
    {
        var items = Items(value);
        if (key.ValidValues == Throttled)
        {
            return IsThrottledReplicas(items)
                ? null
                : $"{key.Name} does not accept [{string.Join(", ", items)}]. Use '*' to throttle every replica, "
                    + $"or name replicas as {Throttled}";
        }

        if (ListValues.Validate(key, items) is { } problem)
        {
            return problem;
        }

        if (key.ValidValues is "" or "non-empty")
        {
            return null;
        }

        var names = ParseAllowedValues(key.ValidValues);
        foreach (var item in items)
        {
            if (!names.Contains(item))
            {
                return $"{key.Name} does not accept '{item}'. Choose from {string.Join(", ", names)}";
            }
        }

        return null;
    }

    private static string[] ParseAllowedValues(string valid)
    {
        var open = valid.IndexOf('[');
        var close = valid.LastIndexOf(']');
        Check.That(open >= 0 && close > open);
        return valid[(open + 1)..close].Split(", ");
    }

    private static bool IsThrottledReplicas(string[] items)
    {
        if (items is [] or ["*"])
        {
            return true;
        }

        foreach (var item in items)
        {
            var colon = item.IndexOf(':');
            // Kafka accepts empty items only in this list.
            if (
                item.Length > 0
                && (colon < 1 || colon == item.Length - 1 || !IsDigits(item.AsSpan(0, colon)) || !IsDigits(item.AsSpan(colon + 1)))
            )
            {
                return false;
            }
        }

        return true;
    }

    private static bool IsOffsetReset(string value) =>
        value is "latest" or "earliest"
        || (
            value.StartsWith(ShareGroupSettings.DurationPrefix, StringComparison.Ordinal)
            && IsoDuration.ParseMs(value.AsSpan(ShareGroupSettings.DurationPrefix.Length)) is not null
        );

    private static bool IsDigits(ReadOnlySpan<char> text) => !text.IsEmpty && text.IndexOfAnyExceptInRange('0', '9') < 0;
}
