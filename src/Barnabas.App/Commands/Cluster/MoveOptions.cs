using System.CommandLine;
using System.Globalization;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Parsing;
using Barnabas.Operations.Reassigning;

namespace Barnabas.App.Commands.Cluster;

/// <summary>The options that all commands which move replicas have. Immutable.</summary>
internal sealed class MoveOptions
{
    private const int DefaultBatchSize = 20,
        MinBytesPerSecond = 1024;

    /// <summary>The throttled replicas of a larger batch could exceed the size limit of a configuration value.</summary>
    private const int MaxBatchSize = 250;

    private static readonly Dictionary<string, long> Units = new(StringComparer.OrdinalIgnoreCase)
    {
        [""] = 1,
        ["B"] = 1,
        ["K"] = 1000,
        ["KB"] = 1000,
        ["M"] = 1000_000,
        ["MB"] = 1000_000,
        ["G"] = 1000_000_000,
        ["GB"] = 1000_000_000,
        ["KiB"] = 1 << 10,
        ["MiB"] = 1 << 20,
        ["GiB"] = 1 << 30,
    };

    public Option<string?> Throttle { get; } =
        new("--throttle")
        {
            Description = "The bytes per second at which each broker sends and receives moving replicas, such as 50MB. Default: no limit",
            HelpName = "RATE",
        };

    public Option<int?> Batch { get; } =
        new Option<int?>("--batch")
        {
            Description = $"The number of partitions that move concurrently. Default: {DefaultBatchSize}",
        }.AtLeast(1, MaxBatchSize);

    public Option<bool> IgnoreRacks { get; } = new("--ignore-racks") { Description = "Place replicas regardless of broker.rack" };

    public Option<string?> Save { get; } =
        new("--save") { Description = "Also write the plan to a new file, for 'barnabas cluster reassign --file'", HelpName = "FILE" };

    public Option<string?> Format { get; } = AdminCommand.CreateFormatOption();

    public Option<bool> Execute { get; } = AdminCommand.CreateExecuteOption();

    public Symbol[] All => [Throttle, Batch, IgnoreRacks, Save, Format, Execute];

    /// <summary>Returns the batch size and the throttle.</summary>
    /// <exception cref="ArgumentException">The throttle is invalid.</exception>
    public MoveLimits GetLimits(ParseResult parsed) =>
        new(parsed.GetValue(Batch) ?? DefaultBatchSize, parsed.GetValue(Throttle) is { } rate ? ParseRate(rate) : null);

    /// <summary>Parses the value of <c>--throttle</c> into bytes per second.</summary>
    /// <exception cref="ArgumentException">The rate is invalid.</exception>
    public static long ParseRate(string text)
    {
        var size = text.EndsWith("/s", StringComparison.Ordinal) ? text[..^2] : text;
        var digits = size.TakeWhile(character => char.IsAsciiDigit(character) || character == '.').Count();
        return
            double.TryParse(size[..digits], CultureInfo.InvariantCulture, out var number)
            && Units.TryGetValue(size[digits..].Trim(), out var unit)
            && number * unit is >= MinBytesPerSecond and < long.MaxValue
            ? (long)(number * unit)
            : throw new ArgumentException(
                $"--throttle {text}: expected at least {MinBytesPerSecond} bytes per second, such as 50MB or 1GiB"
            );
    }
}
