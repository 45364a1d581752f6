using System.Globalization;
using System.Text;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Client.Scheduling;

/// <summary>The headers of a record in a check topic, which identify the held record. Immutable.</summary>
/// <param name="Topic">The schedule topic.</param>
/// <param name="Partition">The partition of the held record.</param>
/// <param name="Id">The ID of the held record, or null if its key is its name.</param>
/// <param name="Attempt">The number of the check.</param>
internal sealed record CheckHeaders(string Topic, int Partition, string? Id, int Attempt)
{
    /// <summary>Returns null if the record is not a check.</summary>
    public static CheckHeaders? Read<TKey, TValue>(in ConsumeRecord<TKey, TValue> record) =>
        ReadText(record.Headers, ScheduleHeaders.ScheduledTopic) is { } topic
        && ReadNumber(record.Headers, ScheduleHeaders.ScheduledPartition) is { } partition
        && ReadNumber(record.Headers, ScheduleHeaders.CheckAttempt) is { } attempt
        && ReadText(record.Headers, ScheduleHeaders.Id) is var id
        && (id is not null || record.Key is not null)
            ? new CheckHeaders(topic, partition, id, attempt)
            : null;

    /// <summary>Returns the last header with a name as a number of 0 or more, or null if it is missing or malformed.</summary>
    public static int? ReadNumber(ConsumeHeaders headers, string name) =>
        headers.TryGetLast(name, out var value) && int.TryParse(value.Span, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            ? number
            : null;

    /// <summary>Creates the argument of the application's checker.</summary>
    public TransactionCheck<TKey, TValue> CreateCheck<TKey, TValue>(in ConsumeRecord<TKey, TValue> record)
    {
        var id = Id
            ?? record.Key switch
            {
                byte[] bytes => Encoding.UTF8.GetString(bytes),
                ReadOnlyMemory<byte> bytes => Encoding.UTF8.GetString(bytes.Span),
                var key => Convert.ToString(key, CultureInfo.InvariantCulture) ?? "",
            };
        return new TransactionCheck<TKey, TValue>(id, Attempt, record);
    }

    private static string? ReadText(ConsumeHeaders headers, string name) =>
        headers.TryGetLast(name, out var value) && value.Length > 0 ? Encoding.UTF8.GetString(value.Span) : null;
}
