using System.Globalization;
using Barnabas.App.Output;
using Barnabas.Client;
using Barnabas.Operations.Offsets;
using Barnabas.Operations.RecordSearch;

namespace Barnabas.App.Records;

/// <summary>A position in a topic, as the user writes it. Immutable.</summary>
internal sealed class RecordPosition
{
    /// <summary>The name of the value in help.</summary>
    public const string HelpName = "POSITION";

    /// <summary>The forms that <see cref="Parse"/> accepts.</summary>
    public const string Forms =
        "start (earliest), end (latest), an offset, -10 for the last 10 records of each partition, -1h30m for a "
        + "time before now, 2026-01-31T10:00 (UTC unless a zone such as +02:00 follows), or @1769853600000 (Unix time)";

    private const long SmallestUnixTime = 1_000_000_000;

    private readonly string _option,
        _text;
    private readonly long _number;
    private readonly Kind _kind;

    private RecordPosition(string option, string text, Kind kind, long number)
    {
        _option = option;
        _text = text;
        _kind = kind;
        _number = number;
    }

    private enum Kind
    {
        Start,
        End,
        Offset,
        LastRecords,
        Time,
    }

    /// <summary>The words that a shell completes.</summary>
    public static string[] Words => ["start", "end", "earliest", "latest"];

    /// <summary>True for the log start offset.</summary>
    public bool IsStart => _kind == Kind.Start;

    /// <summary>True for the end of the log.</summary>
    public bool IsEnd => _kind == Kind.End;

    /// <summary>True to reject an offset after the end of a partition. Otherwise, such an offset is clamped to the end.</summary>
    public bool RejectsOffsetAfterEnd { get; private init; }

    /// <summary>Parses the value of an option.</summary>
    /// <exception cref="ArgumentException">The text is invalid or ambiguous.</exception>
    public static RecordPosition Parse(string option, string text, bool rejectsOffsetAfterEnd = false)
    {
        var (kind, number) = text switch
        {
            "start" or "earliest" or "beginning" => (Kind.Start, 0),
            "end" or "latest" => (Kind.End, 0),
            "now" => (Kind.Time, NowMs),
            _ when TryParseDigits(text, out var offset) => (Kind.Offset, offset),
            ['-', .. var rest] when TryParseDigits(rest, out var count) => (Kind.LastRecords, count),
            ['-', .. var rest] when RecordTime.TryParseDuration(rest, out var durationMs) => (Kind.Time, Math.Max(NowMs - durationMs, 0)),
            ['@', '-', .. var rest] when RecordTime.TryParseDuration(rest, out var durationMs) => (
                Kind.Time,
                Math.Max(NowMs - durationMs, 0)
            ),
            ['@', .. { Length: 10 or 13 } rest] when TryParseDigits(rest, out var time) => (
                Kind.Time,
                rest.Length == 10 ? time * 1000 : time
            ),
            _ when RecordTime.TryParse(text is ['@', .. var date] ? date : text, out var timestampMs) => (Kind.Time, timestampMs),
            _ => throw new ArgumentException($"{option} '{text}' is not a position, or is ambiguous. Use {Forms}"),
        };
        return new RecordPosition(option, text, kind, number) { RejectsOffsetAfterEnd = rejectsOffsetAfterEnd };
    }

    /// <summary>Returns the offset of this position in each partition, clamped to the log's start and end.</summary>
    /// <param name="admin">A client of the cluster.</param>
    /// <param name="partitions">The partitions.</param>
    /// <param name="consumerOptions">The settings of the consumer that counts records for a position such as -10.</param>
    /// <param name="cancellationToken">Cancels the requests.</param>
    /// <exception cref="ArgumentException">The position is an offset after the end, and either looks like a time or
    /// <see cref="RejectsOffsetAfterEnd"/> is set.</exception>
    public async Task<IReadOnlyDictionary<TopicPartition, long>> FindAsync(
        Admin admin,
        TopicPartition[] partitions,
        ConsumerOptions consumerOptions,
        CancellationToken cancellationToken
    )
    {
        var (target, logs) = await ReadAsync(admin, partitions, consumerOptions, cancellationToken).ConfigureAwait(false);
        return logs.ToDictionary(log => log.Key, log => target.Resolve(log.Key, log.Value)!.Value);
    }

    /// <summary>Returns this position as the target of a plan, with the logs in which to resolve it.</summary>
    /// <inheritdoc cref="FindAsync"/>
    public async Task<(OffsetTarget Target, OrderedDictionary<TopicPartition, LogOffsets> Logs)> ReadAsync(
        Admin admin,
        TopicPartition[] partitions,
        ConsumerOptions consumerOptions,
        CancellationToken cancellationToken
    )
    {
        OffsetTarget target = _kind switch
        {
            Kind.Start => new OffsetTarget.Start(),
            Kind.End => new OffsetTarget.End(),
            Kind.Offset => new OffsetTarget.Offset(_number),
            Kind.Time => new OffsetTarget.Time(DateTimeOffset.FromUnixTimeMilliseconds(_number)),
            _ => new OffsetTarget.Listed(
                await LastRecords.FindAsync(admin, consumerOptions, partitions, _number, cancellationToken).ConfigureAwait(false)
            ),
        };
        var logs = await target.ReadLogsAsync(admin, partitions, cancellationToken).ConfigureAwait(false);
        if (_kind == Kind.Offset)
        {
            CheckOffset(partitions, logs);
        }

        return (target, logs);
    }

    private static long NowMs => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    private static bool TryParseDigits(string text, out long number) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out number);

    private void CheckOffset(TopicPartition[] partitions, OrderedDictionary<TopicPartition, LogOffsets> logs)
    {
        if (Array.FindAll(partitions, partition => logs[partition].End < _number) is not [var first, ..] shorter)
        {
            return;
        }

        var problem = $"{_option} {_text} is after the end of {first}, which is offset {logs[first].End}";
        var isLikeTime =
            _number >= SmallestUnixTime
            || DateOnly.TryParseExact(
                _text,
                ["yyyyMMdd", "ddMMyyyy", "MMddyyyy"],
                CultureInfo.InvariantCulture,
                DateTimeStyles.None,
                out var date
            ) && date.Year is >= 1970 and < 2200;
        if (RejectsOffsetAfterEnd || (isLikeTime && shorter.Length == partitions.Length))
        {
            throw new ArgumentException($"{problem}. A plain number is an offset. Use {Forms}");
        }

        ErrorOutput.Report($"{problem}; using the end{(shorter.Length > 1 ? $" in {shorter.Length} partitions" : "")}");
    }
}
