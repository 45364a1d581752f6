using Barnabas.Base;
using Barnabas.Broker.Config;
using Barnabas.Broker.Logging;
using Barnabas.Cluster.Controller;
using Barnabas.Messages;

namespace Barnabas.Broker.ControllerClient;

/// <summary>
/// Says why a topic that the broker makes by itself cannot be made: its clients only hear that they should come again. Once for each cause.
/// Owned by the metadata loop.
/// </summary>
internal sealed class RefusedTopics(OperatorLog log, Func<BrokerConfig> config)
{
    private readonly HashSet<(string Factor, ErrorCode Error)> _said = [];

    /// <summary>Told what became of each attempt.</summary>
    public void Note(string topic, ErrorCode error, string? reason)
    {
        var definition = InternalTopics.Find(topic);
        var factor = definition?.ReplicationFactorKey ?? "default.replication.factor";
        var wait = $"{definition?.Feature ?? "its clients"} wait for it";

        // A clash with somebody who was faster is no fault, and names that cannot be are the client's.
        if (error is ErrorCode.None or ErrorCode.TopicAlreadyExists or ErrorCode.InvalidTopicException || !_said.Add((factor, error)))
        {
            return;
        }

        log.Warn("metadata", error == ErrorCode.InvalidReplicationFactor
            ? $"topic {topic} cannot be made, and {wait}: {factor} is {config().Text(factor)}, more than there are brokers; set it to 1 "
                + "and restart"
            : $"topic {topic} cannot be made, and {wait}: {reason ?? error.ToString()}");
    }
}
