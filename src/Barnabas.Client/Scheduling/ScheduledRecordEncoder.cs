using System.Globalization;
using System.Text;
using Barnabas.Client.Partitioners;
using Barnabas.Client.Producing;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Client.Scheduling;

/// <summary>Validates the scheduling properties of a record, and encodes them as headers. Stateless.</summary>
internal static class ScheduledRecordEncoder
{
    /// <summary>Rejects a record that the broker would reject with its whole batch, or that would silently miss its purpose.</summary>
    /// <exception cref="ArgumentException">The record's properties are inconsistent.</exception>
    /// <exception cref="InvalidOperationException">The producer's settings cannot give the guarantee that the record needs.</exception>
    public static void Validate<TKey, TValue>(in ProduceRecord<TKey, TValue> record, OptionalBytes key, ProducerSettings settings)
    {
        if (record.Delay is not null && record.DeliverAt is not null)
        {
            throw new ArgumentException("The record has both Delay and DeliverAt. Set only one of them.", nameof(record));
        }

        if (!record.HasValue && (record.Delay is not null || record.DeliverAt is not null))
        {
            throw new ArgumentException($"A record with the action {record.Action} cannot have Delay or DeliverAt.", nameof(record));
        }

        if (record.Action != RecordAction.None && record.Id is null)
        {
            if (!key.HasValue)
            {
                throw new ArgumentException($"The action {record.Action} needs a name. Set the record's key or Id.", nameof(record));
            }

            if (record.Action != RecordAction.Hold && record.Partition is null && KeyPartitioner.GetPartition(key, settings.KeyHash, 1) < 0)
            {
                throw new ArgumentException(
                    $"The action {record.Action} would miss its record, because the partitioner ignores this key. Set Partition or Id.",
                    nameof(record)
                );
            }
        }

        if (record.MustBeDurable || record.Action == RecordAction.Hold)
        {
            RequireDurability(settings, allowsTransaction: !record.MustBeDurable);
        }
    }

    /// <summary>Throws unless an acknowledged record of this producer is certain to take effect.</summary>
    /// <exception cref="InvalidOperationException">The producer does not use acks=all, or is transactional.</exception>
    public static void RequireDurability(ProducerSettings settings, bool allowsTransaction)
    {
        if (settings.Acks != (short)Acks.All)
        {
            throw new InvalidOperationException(
                $"Half messages need acks=all, but the producer has acks={settings.Acks}. A held record could be lost after its local "
                    + "transaction has committed."
            );
        }

        if (!allowsTransaction && settings.TransactionalId is not null)
        {
            throw new InvalidOperationException(
                $"Use a producer without {nameof(ProducerOptions.TransactionalId)} for local transactions and checks. An aborted Kafka "
                    + "transaction would drop a held record or its outcome after the local transaction has committed."
            );
        }
    }

    /// <summary>
    /// Writes all headers of a record, and returns their number. A property replaces the headers with the same meaning, which a consumed
    /// record can bring along.
    /// </summary>
    public static int WriteHeaders<TKey, TValue>(in ProduceRecord<TKey, TValue> record, ProducerScratch scratch)
    {
        var count = 0;
        var hasTime = record.Delay is not null || record.DeliverAt is not null;
        for (var i = 0; i < record.Headers?.Count; i++)
        {
            var (name, value) = record.Headers[i];
            var isReplaced = name switch
            {
                ScheduleHeaders.DeliverAt or ScheduleHeaders.DelayMs or ScheduleHeaders.DelayLevel => hasTime,
                ScheduleHeaders.Id => record.Id is not null,
                ScheduleHeaders.Action => record.Action != RecordAction.None,
                _ => false,
            };
            if (!isReplaced)
            {
                scratch.AddHeader(name, value);
                count++;
            }
        }

        if (hasTime)
        {
            // Rounding down would deliver the record early.
            var ticks = record.Delay?.Ticks ?? (record.DeliverAt!.Value - DateTimeOffset.UnixEpoch).Ticks;
            var (ms, remainder) = Math.DivRem(ticks, TimeSpan.TicksPerMillisecond);
            Span<char> text = stackalloc char[20];
            (ms + Math.Sign(remainder)).TryFormat(text, out var length, provider: CultureInfo.InvariantCulture);
            AddText(scratch, record.Delay is null ? ScheduleHeaders.DeliverAt : ScheduleHeaders.DelayMs, text[..length]);
            count++;
        }

        if (record.Action != RecordAction.None)
        {
            AddText(scratch, ScheduleHeaders.Action, GetName(record.Action));
            count++;
        }

        if (record.Id is { } id)
        {
            AddText(scratch, ScheduleHeaders.Id, id);
            count++;
        }

        return count;
    }

    private static void AddText(ProducerScratch scratch, string name, ReadOnlySpan<char> text)
    {
        var length = Encoding.UTF8.GetByteCount(text);
        scratch.Headers.WriteVarInt(name.Length);
        scratch.Headers.WriteUtf8(name);
        scratch.Headers.WriteVarInt(length);
        Encoding.UTF8.GetBytes(text, scratch.Headers.Take(length));
    }

    private static string GetName(RecordAction action) =>
        action switch
        {
            RecordAction.Cancel => ScheduleHeaders.Cancel,
            RecordAction.Replace => ScheduleHeaders.Replace,
            RecordAction.Hold => ScheduleHeaders.Hold,
            RecordAction.Commit => ScheduleHeaders.Commit,
            _ => ScheduleHeaders.Rollback,
        };
}
