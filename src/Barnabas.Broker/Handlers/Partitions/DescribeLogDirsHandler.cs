using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Network;
using Barnabas.Cluster.LogManagement;
using Barnabas.Log;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Partitions;

/// <summary>
/// Returns the capacity of each log directory and the sizes of its requested partitions, including future replicas. Runs on a background
/// loop because it accesses the disk.
/// </summary>
/// <param name="replicas">The local replicas and their ongoing moves.</param>
/// <param name="directories">The log directories of this broker.</param>
/// <param name="paths">All entries of <c>log.dirs</c>, including those that could not be opened.</param>
/// <param name="background">A loop on the background pool.</param>
internal sealed class DescribeLogDirsHandler(
    LocalReplicas replicas,
    ReplicaDirectories directories,
    IReadOnlyList<string> paths,
    Loop background
) : MessageHandler<DescribeLogDirsRequest>(ApiKey.DescribeLogDirs)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, DescribeLogDirsRequest message) => request.CompleteOn(background, () =>
        {
            var response = new DescribeLogDirsResponse();

            // Null requests all partitions.
            var requested = message.Topics?.SelectMany(t => t.Partitions.Select(p => (t.Topic, p))).ToHashSet();
            foreach (var path in paths)
            {
                using var aside = new BackgroundQuotaScope(request);
                response.Results.Add(Describe(path, requested));
            }

            return response;
        });

    private DescribeLogDirsResponse.DescribeLogDirsResult Describe(string path, HashSet<(string, int)>? requested)
    {
        var result = new DescribeLogDirsResponse.DescribeLogDirsResult { LogDir = path };
        if (directories.Find(path) is not { IsOnline: true } directory)
        {
            result.ErrorCode = ErrorCode.KafkaStorageError;
            return result;
        }

        try
        {
            (result.UsableBytes, result.TotalBytes) = directory.Files.GetSpace();
            result.IsCordoned = directories.IsCordoned(directory);
            AddTopics(result, directory, requested);
        }
        catch (IOException)
        {
            result.ErrorCode = ErrorCode.KafkaStorageError;
        }

        return result;
    }

    private void AddTopics(
        DescribeLogDirsResponse.DescribeLogDirsResult result,
        ReplicaDirectory directory,
        HashSet<(string, int)>? requested
    )
    {
        // Only a future replica has an offset lag.
        foreach (var replica in replicas.Table.Snapshot(directory.Health).Where(r => r.Failure is null))
        {
            Add(result, requested, replica.Partition, new() { PartitionSize = replica.View.SizeBytes });
        }

        foreach (var move in replicas.Moves.InProgress.Where(m => m.To == directory))
        {
            var source = move.Source.View;
            var copy = move.View;
            Add(
                result,
                requested,
                move.Source.Partition,
                new()
                {
                    PartitionSize = copy?.SizeBytes ?? 0,
                    OffsetLag = Math.Max(0, source.LogEndOffset - (copy?.LogEndOffset ?? source.LocalLogStartOffset)),
                    IsFutureKey = true,
                }
            );
        }
    }

    private static void Add(
        DescribeLogDirsResponse.DescribeLogDirsResult result,
        HashSet<(string, int)>? requested,
        TopicPartition partition,
        DescribeLogDirsResponse.DescribeLogDirsPartition described
    )
    {
        if (requested?.Contains((partition.Topic, partition.Partition)) == false)
        {
            return;
        }

        var topic = result.Topics.Find(t => t.Name == partition.Topic);
        if (topic is null)
        {
            result.Topics.Add(topic = new() { Name = partition.Topic });
        }

        described.PartitionIndex = partition.Partition;
        topic.Partitions.Add(described);
    }
}
