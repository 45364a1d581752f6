using Barnabas.Compare.Workloads.Schedules;

namespace Barnabas.Compare.Workloads;

/// <summary>Writes and then reads a topic, to compare one partition with more. Owned by the main thread.</summary>
internal sealed class OrderingWorkload(string name, string title, int valueBytes, int partitions)
    : Workload(name, title, new BrokerSetup("ordering") { Peer = null })
{
    private const int Writers = 2;

    /// <inheritdoc/>
    public override bool IsTimed => false;

    /// <inheritdoc/>
    public override (Metric, double)[] Run(Contender contender) => WithNewTopic<(Metric, double)[]>(contender, partitions, topic =>
        {
            var count = (int)contender.Scaled(ScratchTopics.CapacityBytes / valueBytes);
            long Write(int first)
            {
                using var writer = new NumberedWriter(contender.Port, topic.GetName(0), partitions, valueBytes);
                var written = 0;
                for (var number = first; number < count; number += Writers, written++)
                {
                    writer.Add(number);
                }

                writer.Flush();
                return written;
            }

            var write = Usage.Measure(contender.CpuSeconds, valueBytes, () => Loads.RunAll(Writers, Write));
            using var reader = new NumberedReader(contender.Port, topic.GetName(0), partitions, count);
            var read = Usage.Measure(contender.CpuSeconds, valueBytes, () =>
            {
                reader.ReadUntil(count);
                return count;
            });
            return [.. write.Throughput, (Metric.ReadCpu, read.CpuSecondsPerGb), (Metric.ReadRate, read.RecordsPerSecond)];
        });
}
