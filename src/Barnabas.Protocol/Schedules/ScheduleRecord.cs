using System.Text;
using Barnabas.Protocol.Records;

namespace Barnabas.Protocol.Schedules;

/// <summary>The values of the <c>barnabas.action</c> header.</summary>
public enum ScheduleAction : byte
{
    /// <summary>The record has no action header, and waits until it is due.</summary>
    None,

    /// <summary>Drops all earlier records of the same name.</summary>
    Cancel,

    /// <summary>Drops all earlier records of the same name, and waits in their place.</summary>
    Replace,

    /// <summary>Waits for a commit or a rollback.</summary>
    Hold,

    /// <summary>Lets the earlier held and parked records of the same name be released.</summary>
    Commit,

    /// <summary>Drops the earlier held and parked records of the same name.</summary>
    Rollback,
}

/// <summary>The scheduling headers of one record. Its spans refer to the record's buffer. Immutable once parsed.</summary>
public ref struct ScheduleRecord
{
    /// <summary>The lowest value of <c>barnabas.deliver.at</c>, in 1973. A lower value is probably in seconds.</summary>
    private const long MinDeliverAtMs = 100_000_000_000;

    /// <summary>The maximum length of a number, which keeps the sum of a delay and a timestamp from overflowing.</summary>
    private const int MaxDigits = 18;

    private ScheduleHeader _time;
    private long _timeMs;

    /// <summary>The <c>barnabas.id</c> header, or else the key. Null if the record has neither.</summary>
    public OptionalBytes Name { get; private set; }

    public ScheduleAction Action { get; private set; }

    /// <summary>The value of the progress header, or null if the record has none.</summary>
    public OptionalBytes Progress { get; private set; }

    /// <summary>The reason that the headers are invalid, or null.</summary>
    public string? Error { get; private set; }

    /// <summary>The size of the key, the value and the headers that a release keeps, without the record's other fields.</summary>
    public int PayloadBytes { get; private set; }

    /// <summary>Whether the record itself is delivered. A cancel, commit or rollback is not.</summary>
    public readonly bool IsDeliverable => Action is ScheduleAction.None or ScheduleAction.Replace or ScheduleAction.Hold;

    /// <summary>Whether the record has a time header.</summary>
    public readonly bool HasTime => _time != ScheduleHeader.Other;

    /// <summary>RocketMQ's 18 delay levels, in seconds.</summary>
    private static ReadOnlySpan<short> LevelSeconds =>
        [1, 5, 10, 30, 60, 120, 180, 240, 300, 360, 420, 480, 540, 600, 1200, 1800, 3600, 7200];

    /// <summary>Parses a record's headers. Allocates only for an error message.</summary>
    public static ScheduleRecord Parse(Record record)
    {
        var parsed = new ScheduleRecord { Name = record.Key, PayloadBytes = record.Key.Span.Length + record.Value.Span.Length };
        var hasId = false;
        var headers = record.Headers;
        while (headers.TryRead(out var key, out var value))
        {
            var header = ScheduleHeaderNames.Identify(key);
            if (ScheduleHeaderNames.IsKept(header))
            {
                parsed.PayloadBytes += RecordHeaders.GetSize(key, value);
            }

            var error = header switch
            {
                ScheduleHeader.DeliverAt or ScheduleHeader.DelayMs or ScheduleHeader.DelayLevel => parsed.ReadTime(header, value.Span),
                ScheduleHeader.Action => parsed.ReadAction(value.Span),
                ScheduleHeader.Id when hasId || value.Span.IsEmpty => $"{ScheduleHeaders.Id} must appear once, and must not be empty",
                ScheduleHeader.Misspelled => $"unknown header {Quote(key)}; the time headers are {ScheduleHeaders.DeliverAt}, "
                    + $"{ScheduleHeaders.DelayMs} and {ScheduleHeaders.DelayLevel}",
                _ => null,
            };
            parsed.Error ??= error;
            if (header == ScheduleHeader.Id && error is null)
            {
                parsed.Name = value;
                hasId = true;
            }
            else if (header == ScheduleHeader.Progress)
            {
                parsed.Progress = value.Span;
            }
        }

        parsed.Error ??= parsed.CheckAction();
        return parsed;
    }

    /// <summary>Returns the due time of a record that was appended at the given time. The result is never before that time.</summary>
    public readonly long GetDueMs(long appendMs, long defaultDelayMs) =>
        _time switch
        {
            ScheduleHeader.Other => appendMs + defaultDelayMs,
            ScheduleHeader.DeliverAt => Math.Max(appendMs, _timeMs),
            _ => appendMs + _timeMs,
        };

    private readonly string? CheckAction() =>
        Action != ScheduleAction.None && !Name.HasValue ? $"{ScheduleHeaders.Action} needs a key or a {ScheduleHeaders.Id} header"
        : !IsDeliverable && HasTime ? "a cancel, commit or rollback takes effect immediately, and must not have a time header"
        : null;

    private string? ReadTime(ScheduleHeader header, scoped ReadOnlySpan<byte> text)
    {
        if (HasTime)
        {
            return $"a record may have only one of {ScheduleHeaders.DeliverAt}, {ScheduleHeaders.DelayMs} and {ScheduleHeaders.DelayLevel}";
        }

        var number = ParseNumber(text);
        var error = header switch
        {
            ScheduleHeader.DelayLevel when number < 1 || number > LevelSeconds.Length =>
                $"{ScheduleHeaders.DelayLevel} must be a number from 1 to {LevelSeconds.Length} as text, but is {Quote(text)}",
            ScheduleHeader.DelayMs when number < 0 =>
                $"{ScheduleHeaders.DelayMs} must be a number of milliseconds as text, with 1 to {MaxDigits} digits, but is {Quote(text)}",
            ScheduleHeader.DeliverAt when number < 0 =>
                $"{ScheduleHeaders.DeliverAt} must be a Unix time in milliseconds as text, but is {Quote(text)}",
            ScheduleHeader.DeliverAt when number < MinDeliverAtMs =>
                $"{ScheduleHeaders.DeliverAt} must be a Unix time in milliseconds, but {number} looks like seconds",
            _ => null,
        };
        if (error is null)
        {
            _time = header;
            _timeMs = header == ScheduleHeader.DelayLevel ? LevelSeconds[(int)number - 1] * 1000L : number;
        }

        return error;
    }

    private string? ReadAction(scoped ReadOnlySpan<byte> text)
    {
        if (Action != ScheduleAction.None)
        {
            return $"a record may have only one {ScheduleHeaders.Action} header";
        }

        Action = text switch
        {
            _ when Ascii.Equals(text, ScheduleHeaders.Cancel) => ScheduleAction.Cancel,
            _ when Ascii.Equals(text, ScheduleHeaders.Replace) => ScheduleAction.Replace,
            _ when Ascii.Equals(text, ScheduleHeaders.Hold) => ScheduleAction.Hold,
            _ when Ascii.Equals(text, ScheduleHeaders.Commit) => ScheduleAction.Commit,
            _ when Ascii.Equals(text, ScheduleHeaders.Rollback) => ScheduleAction.Rollback,
            _ => ScheduleAction.None,
        };
        return Action == ScheduleAction.None
            ? $"{ScheduleHeaders.Action} must be cancel, replace, hold, commit or rollback, but is {Quote(text)}"
            : null;
    }

    /// <summary>Returns the value of decimal digits, or -1 for any other text.</summary>
    private static long ParseNumber(ReadOnlySpan<byte> text)
    {
        if (text.IsEmpty || text.Length > MaxDigits || text.ContainsAnyExceptInRange((byte)'0', (byte)'9'))
        {
            return -1;
        }

        var number = 0L;
        foreach (var digit in text)
        {
            number = (number * 10) + (digit - '0');
        }

        return number;
    }

    /// <summary>Formats a client's bytes for an error message, without passing on control characters or a long value.</summary>
    private static string Quote(ReadOnlySpan<byte> text) =>
        text.IsEmpty ? "empty"
        : text.Length > 64 || text.ContainsAnyExceptInRange((byte)' ', (byte)'~') ? $"a value of {text.Length} bytes"
        : $"\"{Encoding.ASCII.GetString(text)}\"";
}
