using System.Globalization;

namespace Barnabas.Client.Reading;

/// <summary>Consecutive offsets of one partition.</summary>
/// <param name="Partition">The partition number.</param>
/// <param name="Start">The first offset.</param>
/// <param name="End">The offset after the last.</param>
internal readonly record struct OffsetRange(int Partition, long Start, long End)
{
    /// <summary>The number of offsets, which includes transaction markers and the gaps of compaction.</summary>
    public long Length => Math.Max(End - Start, 0);

    /// <summary>Formats ranges for a URL, such as <c>0.10.25_1.0.7</c>.</summary>
    public static string Format(IEnumerable<OffsetRange> ranges) =>
        string.Join('_', ranges.Select(each => string.Create(CultureInfo.InvariantCulture, $"{each.Partition}.{each.Start}.{each.End}")));

    /// <summary>Parses the result of <see cref="Format"/>.</summary>
    /// <exception cref="ArgumentException">The text is malformed.</exception>
    public static List<OffsetRange> Parse(string text) =>
        [
            .. text.Split('_', StringSplitOptions.RemoveEmptyEntries)
                .Select(item =>
                    item.Split('.') is [var partition, var start, var end]
                    && int.TryParse(partition, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
                    && long.TryParse(start, NumberStyles.None, CultureInfo.InvariantCulture, out var first)
                    && long.TryParse(end, NumberStyles.None, CultureInfo.InvariantCulture, out var last)
                        ? new OffsetRange(number, first, last)
                        : throw new ArgumentException("The list of offsets is malformed. Start again without it.")
                )
                .DistinctBy(range => range.Partition),
        ];
}
