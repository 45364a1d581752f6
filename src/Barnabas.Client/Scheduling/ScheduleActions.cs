using System.Text;
using Barnabas.Client.Administering;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Client.Scheduling;

/// <summary>Writes an operator's action to a schedule topic. Stateless.</summary>
internal static class ScheduleActions
{
    /// <summary>
    /// Writes the action for a name to every partition, because an action reaches only its own partition. A listing cannot select the
    /// partitions, because it omits the records of open transactions.
    /// </summary>
    public static Task WriteToAllPartitionsAsync(
        Producer<byte[]?, byte[]?> producer, TopicInfo topic, string action, string name, CancellationToken cancellationToken)
    {
        KeyValuePair<string, byte[]?>[] headers =
            [new(ScheduleHeaders.Action, Encoding.UTF8.GetBytes(action)), new(ScheduleHeaders.Id, Encoding.UTF8.GetBytes(name))];
        return Task.WhenAll(topic.Partitions.Select(partition => producer.SendAsync(
            new ProduceRecord<byte[]?, byte[]?>(topic.Name, null, null) { Partition = partition.Partition, Headers = headers },
            cancellationToken).AsTask()));
    }
}
