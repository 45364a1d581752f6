using Microsoft.Extensions.Logging;

namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>
/// Detects hosted consumers that share a retry topic, through which a record would return to any of them. Safe on any thread.
/// </summary>
internal sealed class RetryTopicClaims
{
    private readonly List<(string Topic, string Servers, string? GroupId, Type Handler)> _claims = [];

    /// <summary>Records a retry topic. Handlers of one type in one group only get a warning, because they may be equivalent.</summary>
    /// <exception cref="ArgumentException">Another group or another type of handler already uses the topic.</exception>
    public void Add(string topic, HandlingOptions options, Type handler, ILogger logger)
    {
        var (servers, groupId) = (options.Consumer.BootstrapServers, options.Consumer.GroupId);
        lock (_claims)
        {
            foreach (var other in _claims.Where(each => each.Topic == topic && ClusterConfiguration.AreSameServers(each.Servers, servers)))
            {
                if (other.GroupId != groupId || other.Handler != handler)
                {
                    throw new ArgumentException(
                        $"A consumer of group {groupId} shares the retry topic {topic} with one of group {other.GroupId}, so failed "
                            + "records would reach the wrong handler. Give each consumer its own retry topics."
                    );
                }

                Log.SharedRetryTopic(logger, groupId, topic);
            }

            _claims.Add((topic, servers, groupId, handler));
        }
    }
}
