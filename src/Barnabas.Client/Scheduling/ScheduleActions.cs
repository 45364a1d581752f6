using System.Text;
using Barnabas.Client.Administering;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Client.Scheduling;

/// <summary>Writes an operator's action to a schedule topic. Stateless.</summary>
internal static class ScheduleActions
{
    private const int MaxPendingActions = 10_000;

    /// <summary>
    /// Writes the action for a name to every partition, because an action reaches only its own partition. A listing cannot select the
    /// partitions, because it omits the records of open transactions.
    /// </summary>
    public static Task WriteToAllPartitionsAsync(
        Producer<byte[]?, byte[]?> producer,
        TopicInfo topic,
        string action,
        string name,
        CancellationToken cancellationToken
    )
    {
        KeyValuePair<string, byte[]?>[] headers =
        [
            new(ScheduleHeaders.Action, Encoding.UTF8.GetBytes(action)),
            new(ScheduleHeaders.Id, Encoding.UTF8.GetBytes(name)),
        ];
        return Task.WhenAll(
            topic.Partitions.Select(partition =>
                producer
                    .SendAsync(
                        new ProduceRecord<byte[]?, byte[]?>(topic.Name, null, null) { Partition = partition.Partition, Headers = headers },
                        cancellationToken
                    )
                    .AsTask()
            )
        );
    }

    /// <summary>Writes the action for each name to one partition. The name is sent as the key, which may have any bytes.</summary>
    public static async Task WriteAsync(
        Producer<byte[]?, byte[]?> producer,
        string topic,
        string action,
        IEnumerable<(int Partition, byte[] Name)> names,
        CancellationToken cancellationToken
    )
    {
        KeyValuePair<string, byte[]?>[] headers = [new(ScheduleHeaders.Action, Encoding.UTF8.GetBytes(action))];
        foreach (var chunk in names.Chunk(MaxPendingActions))
        {
            await Task.WhenAll(
                    chunk.Select(each =>
                        producer
                            .SendAsync(
                                new ProduceRecord<byte[]?, byte[]?>(topic, each.Name, null)
                                {
                                    Partition = each.Partition,
                                    Headers = headers,
                                },
                                cancellationToken
                            )
                            .AsTask()
                    )
                )
                .ConfigureAwait(false);
        }
    }
}
