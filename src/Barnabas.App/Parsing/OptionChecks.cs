using System.CommandLine;
using System.Globalization;

namespace Barnabas.App.Parsing;

/// <summary>Validates options before a command contacts a cluster. Stateless.</summary>
internal static class OptionChecks
{
    /// <summary>Rejects a number outside a range.</summary>
    public static Option<int?> AtLeast(this Option<int?> option, int min, int max = int.MaxValue)
    {
        option.HelpName ??= "N";
        option.Validators.Add(result =>
        {
            if (
                result.Tokens is [var token]
                && long.TryParse(token.Value, CultureInfo.InvariantCulture, out var value)
                && (value < min || value > max)
            )
            {
                result.AddError($"{option.Name} {token.Value}: expected a whole number from {min} to {max}");
            }
        });
        return option;
    }

    /// <summary>Accepts and completes only these values.</summary>
    public static Option<string?> OneOf(this Option<string?> option, params string[] values)
    {
        option.CompletionSources.Add(values);
        option.Validators.Add(result =>
        {
            if (result.Tokens is [var token] && !values.Contains(token.Value))
            {
                result.AddError($"{option.Name} {token.Value}: expected {(values.Length > 1 ? "one of " : "")}{string.Join(", ", values)}");
            }
        });
        return option;
    }

    /// <summary>
    /// Allows a single-valued option to be repeated, so that a caller can override the value that a script or an image sets.
    /// </summary>
    public static Option<string?> LastValueWins(this Option<string?> option)
    {
        // Despite its name, on a single-valued option this property only makes the last occurrence win.
        option.AllowMultipleArgumentsPerToken = true;
        return option;
    }

    /// <summary>True if the command line has the option.</summary>
    public static bool Has(this ParseResult parsed, Option option) => parsed.GetResult(option) is { Implicit: false };

    /// <summary>Rejects a command line that has both of two mutually exclusive options.</summary>
    /// <exception cref="ArgumentException">The command line has both.</exception>
    public static void RejectTogether(this ParseResult parsed, Option first, Option second)
    {
        if (parsed.Has(first) && parsed.Has(second))
        {
            throw new ArgumentException($"{first.Name} cannot be combined with {second.Name}; use one of them");
        }
    }

    /// <summary>Requires exactly one of two options.</summary>
    /// <exception cref="ArgumentException">The command line has both, or neither.</exception>
    public static void RequireOne(this ParseResult parsed, Option first, Option second)
    {
        parsed.RejectTogether(first, second);
        if (!parsed.Has(first) && !parsed.Has(second))
        {
            throw new ArgumentException($"{parsed.CommandResult.Command.Name} needs {first.Name} or {second.Name}");
        }
    }
}
