using System.Globalization;
using System.Text;
using Barnabas.App.Output;
using Barnabas.App.Records;
using Barnabas.Base;
using Barnabas.Client;

namespace Barnabas.App.KafkaScripts;

/// <summary>
/// The CSV file of <c>--reset-offsets --from-file</c>: <c>TOPIC,PARTITION,OFFSET</c> or <c>GROUP,TOPIC,PARTITION,OFFSET</c>, as
/// <c>--export</c> or a spreadsheet saves it. Stateless.
/// </summary>
internal static class OffsetFile
{
    private const string Expected = "expected TOPIC,PARTITION,OFFSET or GROUP,TOPIC,PARTITION,OFFSET";

    /// <summary>Formats a row, without a group column if <paramref name="group"/> is null.</summary>
    public static string FormatRow(string? group, TopicPartition partition, long offset)
    {
        var row = string.Create(CultureInfo.InvariantCulture, $"{partition.Topic},{partition.Partition},{offset}");
        if (group is null)
        {
            return row;
        }

        var isPlain = group.Length > 0 && group.All(each => each > ' ' && !char.IsWhiteSpace(each) && each is not (',' or '"'));
        return isPlain ? $"{group},{row}" : $"\"{group.Replace("\"", "\"\"", StringComparison.Ordinal)}\",{row}";
    }

    /// <summary>Returns the key of a group in the result of <see cref="ReadAsync"/>. A file does not preserve line endings.</summary>
    public static string GetKey(string group) => group.ReplaceLineEndings("\n");

    /// <summary>Returns the offsets by group. As in Kafka's tool, the first row decides whether the rows name a group.</summary>
    /// <param name="file">The open file.</param>
    /// <param name="onlyGroup">The group for rows without a group column; null unless the command names exactly one group.</param>
    /// <param name="cancellationToken">Cancels reading.</param>
    /// <exception cref="InvalidDataException">A row is invalid. The message names the file and the line.</exception>
    public static async Task<Dictionary<string, Dictionary<TopicPartition, (long Offset, long Line)>>> ReadAsync(
        InputFile file,
        string? onlyGroup,
        CancellationToken cancellationToken
    )
    {
        var plans = new Dictionary<string, Dictionary<TopicPartition, (long Offset, long Line)>>();
        var separator = (char?)null;
        var hasGroups = (bool?)null;
        while (await file.ReadAsync(cancellationToken).ConfigureAwait(false) is { } bytes)
        {
            var line = Encoding.UTF8.GetString(bytes.Span);
            if (InputFile.IsBlank(bytes.Span) || (hasGroups is null && line.Trim('"') is ['s', 'e', 'p', '=', _]))
            {
                continue;
            }

            (var cells, separator) = await ReadRowAsync(file, line, separator, cancellationToken).ConfigureAwait(false);
            if (cells.Count == 0 || (hasGroups is null && IsHeader(cells)))
            {
                continue;
            }

            hasGroups ??= cells.Count > 3 || (cells.Count > 1 && !TryParse(cells[1], out _));
            var row = cells[(hasGroups.Value ? 1 : 0)..];
            if (row is not [{ Length: > 0 }, ..] || row.Count > 3)
            {
                throw file.Fail($"{Expected}, in the same form on every line");
            }

            var group = GetKey(
                hasGroups.Value ? cells[0] : onlyGroup ?? throw file.Fail("the row names no group, so pass exactly one --group")
            );
            var partition = new TopicPartition(row[0], (int)ReadNumber(file, row, 1, "partition", int.MaxValue));
            plans.TryAdd(group, []);
            plans[group][partition] = (ReadNumber(file, row, 2, "offset", long.MaxValue), file.Line);
        }

        return plans;
    }

    /// <summary>Checks that the partitions of some rows exist.</summary>
    /// <exception cref="InvalidDataException">A partition does not exist. The message names the file and the line.</exception>
    public static async Task CheckPartitionsAsync(
        Admin admin,
        string path,
        IEnumerable<KeyValuePair<TopicPartition, (long Offset, long Line)>> rows,
        CancellationToken cancellationToken
    )
    {
        var counts = new Dictionary<string, int>();
        foreach (var ((topic, partition), (_, line)) in rows)
        {
            try
            {
                counts[topic] = counts.TryGetValue(topic, out var count)
                    ? count
                    : (await admin.Topics.DescribeAsync(topic, cancellationToken).ConfigureAwait(false)).Partitions.Count;
            }
            catch (BarnabasException exception)
                when (exception.Error is ErrorCode.UnknownTopicOrPartition or ErrorCode.InvalidTopicException)
            {
                throw new InvalidDataException($"{path}, line {line}: there is no topic '{topic}'; {Expected}", exception);
            }

            if (partition >= counts[topic])
            {
                throw new InvalidDataException(
                    $"{path}, line {line}: {topic} has no partition {partition}; the last is {counts[topic] - 1}"
                );
            }
        }
    }

    // A row continues on the next line while a quote is open.
    private static async Task<(List<string> Cells, char? Separator)> ReadRowAsync(
        InputFile file,
        string text,
        char? knownSeparator,
        CancellationToken cancellationToken
    )
    {
        var unclosed = file.Fail("a quote is not closed");
        while (true)
        {
            // The separator is detected from the end of the row, before the offset, because a group name may contain any character.
            var separator = knownSeparator
                ?? (text.TrimEnd().LastIndexOfAny([',', ';', '\t', '|']) is >= 0 and var last ? text[last] : null);
            if (Split(text, separator ?? ',') is { } cells)
            {
                return (cells, separator);
            }

            if (text.Length > short.MaxValue || await file.ReadAsync(cancellationToken).ConfigureAwait(false) is not { } next)
            {
                throw unclosed;
            }

            text += $"\n{Encoding.UTF8.GetString(next.Span)}";
        }
    }

    private static bool IsHeader(List<string> cells) =>
        cells is [.., var partition, var offset]
        && partition.Equals("partition", StringComparison.OrdinalIgnoreCase)
        && offset.Contains("offset", StringComparison.OrdinalIgnoreCase);

    private static bool TryParse(string cell, out long number) =>
        long.TryParse(cell is "" or "null" ? "0" : cell, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out number);

    private static long ReadNumber(InputFile file, List<string> row, int index, string name, long max)
    {
        var cell = row.ElementAtOrDefault(index) ?? "";
        if (!TryParse(cell, out var number) || number < 0 || number > max)
        {
            throw file.Fail($"the {name} '{cell}' is not a non-negative whole number; {Expected}");
        }

        if (cell is "" or "null")
        {
            ErrorOutput.Report(file.Fail($"the {name} is missing; using 0, as Kafka's tool does").Message);
        }

        return number;
    }

    /// <summary>Splits a CSV line into cells, and drops trailing empty cells. Returns null if a quote is not closed.</summary>
    private static List<string>? Split(string line, char separator)
    {
        var cells = new List<string>();
        var cell = new StringBuilder();
        var isQuoted = false;

        // The blanks around a cell are dropped, but not those within its quotes.
        var quotedLength = -1;
        for (var i = 0; i <= line.Length; i++)
        {
            if (i == line.Length || (line[i] == separator && !isQuoted))
            {
                var text = cell.ToString();
                cells.Add(quotedLength < 0 ? text.Trim() : text[..Math.Max(quotedLength, text.TrimEnd().Length)]);
                cell.Clear();
                quotedLength = -1;
            }
            else if (line[i] == '"' && isQuoted && line.AsSpan(i).StartsWith("\"\""))
            {
                cell.Append(line[i++]);
            }
            else if (line[i] == '"' && (isQuoted || string.IsNullOrWhiteSpace(cell.ToString())))
            {
                isQuoted = !isQuoted;
                cell.Length = isQuoted ? 0 : cell.Length;
                quotedLength = cell.Length;
            }
            else
            {
                cell.Append(line[i]);
            }
        }

        return isQuoted ? null : cells[..(cells.FindLastIndex(text => text.Length > 0) + 1)];
    }
}
