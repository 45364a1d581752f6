using System.Text;

namespace Barnabas.Protocol.Schedules;

/// <summary>The role of a record header in scheduling.</summary>
internal enum ScheduleHeader : byte
{
    /// <summary>An application's header.</summary>
    Other,
    DeliverAt,
    DelayMs,
    DelayLevel,
    Id,
    Action,
    Progress,

    /// <summary>A header that the broker added in an earlier release or check.</summary>
    Added,

    /// <summary>An unknown header that starts like a time header. Ignoring it would deliver the record early.</summary>
    Misspelled,
}

/// <summary>Recognizes the names in <see cref="ScheduleHeaders"/> without decoding them. Stateless.</summary>
internal static class ScheduleHeaderNames
{
    public static ScheduleHeader Identify(ReadOnlySpan<byte> key) =>
        key switch
        {
            _ when !key.StartsWith("barnabas."u8) => ScheduleHeader.Other,
            _ when Ascii.Equals(key, ScheduleHeaders.DelayMs) => ScheduleHeader.DelayMs,
            _ when Ascii.Equals(key, ScheduleHeaders.DeliverAt) => ScheduleHeader.DeliverAt,
            _ when Ascii.Equals(key, ScheduleHeaders.DelayLevel) => ScheduleHeader.DelayLevel,
            _ when Ascii.Equals(key, ScheduleHeaders.Id) => ScheduleHeader.Id,
            _ when Ascii.Equals(key, ScheduleHeaders.Action) => ScheduleHeader.Action,
            _ when Ascii.Equals(key, ScheduleHeaders.Journal) => ScheduleHeader.Progress,
            _ when key.StartsWith("barnabas.scheduled."u8) || Ascii.Equals(key, ScheduleHeaders.CheckAttempt) => ScheduleHeader.Added,
            _ when key.StartsWith("barnabas.delay"u8) || key.StartsWith("barnabas.deliver"u8) => ScheduleHeader.Misspelled,
            _ => ScheduleHeader.Other,
        };

    /// <summary>Returns whether a released record keeps the header.</summary>
    public static bool IsKept(ScheduleHeader header) => header is ScheduleHeader.Other or ScheduleHeader.Id;

    /// <summary>Returns whether the header asks for a delay or an action, which only a schedule topic can provide.</summary>
    public static bool IsInstruction(ScheduleHeader header) =>
        !IsKept(header) && header is not (ScheduleHeader.Progress or ScheduleHeader.Added);

    /// <summary>Returns false for a header on which a schedule topic would act, or which a topic would reject.</summary>
    public static bool IsForwardable(string name) =>
        Identify(Encoding.UTF8.GetBytes(name)) is not ScheduleHeader.Progress and var header && !IsInstruction(header);
}
