using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Cluster.LogManagement;
using Barnabas.Log;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Partitions;

/// <summary>
/// Moves replicas between the log directories of this broker. Responds as soon as the moves have started; DescribeLogDirs shows their
/// progress.
/// </summary>
internal sealed class AlterReplicaLogDirsHandler(LocalReplicas replicas)
    : MessageHandler<AlterReplicaLogDirsRequest>(ApiKey.AlterReplicaLogDirs)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, AlterReplicaLogDirsRequest message)
    {
        // If a partition is listed several times, the last directory wins. The response is grouped by topic.
        var targets = new Dictionary<TopicPartition, string>();
        foreach (var (directory, topic) in message.Dirs.SelectMany(d => d.Topics.Select(t => (d, t))))
        {
            foreach (var partition in topic.Partitions)
            {
                targets[new TopicPartition(topic.Name, partition)] = directory.Path;
            }
        }

        var response = new AlterReplicaLogDirsResponse();
        foreach (var (partition, path) in targets)
        {
            replicas.Move(partition, path, error => Add(response, partition, error));
        }

        replicas.Post(() => request.Complete(response));
    }

    private static void Add(AlterReplicaLogDirsResponse response, TopicPartition partition, ErrorCode error)
    {
        var topic = response.Results.Find(t => t.TopicName == partition.Topic);
        if (topic is null)
        {
            response.Results.Add(topic = new() { TopicName = partition.Topic });
        }

        topic.Partitions.Add(new() { PartitionIndex = partition.Partition, ErrorCode = error });
    }
}
