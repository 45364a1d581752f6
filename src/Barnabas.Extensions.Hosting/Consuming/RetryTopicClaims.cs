using Microsoft.Extensions.Logging;

namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>
/// Detects hosted consumers that share a retry topic, through which a record would return to any of them. Safe on any thread.
/// </summary>
internal sealed class RetryTopicClaims
{
    private readonly List<(string Topic, string Servers, string? GroupId, object HandlerId)> _claims = [];

    /// <summary>Records a consumer's retry topic. Consumers of one group with the same handler code only get a warning.</summary>
    /// <exception cref="ArgumentException">Another group or another handler already uses the topic.</exception>
    public void Add(string topic, HandlingOptions options, object handlerId, ILogger logger)
    {
        var (servers, groupId) = (options.Consumer.BootstrapServers, options.Consumer.GroupId);
        lock (_claims)
        {
            foreach (var other in _claims.Where(each => each.Topic == topic && ClusterConfiguration.AreSameServers(each.Servers, servers)))
            {
                if (other.GroupId != groupId || !other.HandlerId.Equals(handlerId))
                {
                    throw new ArgumentException(
                        $"A consumer of group {groupId} shares the retry topic {topic} with one of group {other.GroupId}, so failed "
                            + "records would reach the wrong handler. Give each consumer its own retry topics."
                    );
                }

                Log.SharedRetryTopic(logger, groupId, topic);
            }

            _claims.Add((topic, servers, groupId, handlerId));
        }
    }
}
