using Microsoft.Extensions.Logging;

namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>
/// Knows which hosted consumers use each retry topic, so that a failed record returns to its own handler. The host adds all consumers
/// before it starts any; it is immutable afterward.
/// </summary>
internal sealed class RetryTopicClaims
{
    private readonly List<Claim> _claims = [];

    /// <summary>Records a consumer's retry topics. Consumers of one group only get a warning for a shared topic.</summary>
    /// <exception cref="ArgumentException">Another group already uses one of the topics, or the topics form a cycle.</exception>
    public void Add(string[] topics, HandlingOptions options, Handlers handlers, ILogger logger)
    {
        var groupId = options.Consumer.GroupId;
        foreach (var retryTopic in ListRetryTopics(options).Distinct())
        {
            if (ListLater(options, retryTopic).FirstOrDefault(later => CanReach(options, later, retryTopic)) is { } returning)
            {
                throw new ArgumentException(
                    $"Consumers of group {groupId} use the retry topics {retryTopic} and {returning} in different orders, so a failing "
                        + "record could be forwarded endlessly. Give each consumer its own retry topics."
                );
            }

            foreach (var other in FindInCluster(options).Where(claim => claim.RetryTopic == retryTopic))
            {
                if (other.Options.Consumer.GroupId != groupId)
                {
                    throw new ArgumentException(
                        $"A consumer of group {groupId} shares the retry topic {retryTopic} with one of group "
                            + $"{other.Options.Consumer.GroupId}, so failed records would reach the wrong handler. Give each consumer "
                            + "its own retry topics."
                    );
                }

                Log.SharedRetryTopic(logger, groupId, retryTopic);
            }
        }

        _claims.AddRange(ListRetryTopics(options).Distinct().Select(retryTopic => new Claim(retryTopic, topics, options, handlers)));
    }

    /// <summary>
    /// Returns a source that gives each record of a retry topic to the handler in which it has failed. A record of an unknown consumer
    /// goes to the reader's own handler, with one warning: skipping it would lose it if only a group or a topic has been renamed.
    /// </summary>
    public HandlerSource<RawRecord> Route(HandlingOptions options, Handlers own, ILogger logger)
    {
        // A record that has passed through a shared topic continues in the later retry topics of either consumer.
        var sources = new Dictionary<string, HandlerSource<RawRecord>>();
        foreach (var claim in FindInCluster(options).OrderByDescending(claim => claim.Options == options))
        {
            foreach (var topic in claim.Topics)
            {
                sources.TryAdd(FailedRecordForwarder.NameConsumer(claim.Options.Consumer.GroupId, topic), claim.Handlers.Record);
            }
        }

        // A record of an earlier release names only the first consumer. That identifies the handler only in a shared retry topic.
        var sharers = FindInCluster(options)
            .Where(claim => ListRetryTopics(options).Contains(claim.RetryTopic))
            .SelectMany(claim => claim.Topics.Select(topic => FailedRecordForwarder.NameConsumer(claim.Options.Consumer.GroupId, topic)))
            .ToHashSet();
        var hasWarned = false;
        return (record, cancellationToken) =>
        {
            var consumer = FailedRecordForwarder.FindConsumer(record)
                ?? (FailedRecordForwarder.FindOrigin(record) is { } origin && sharers.Contains(origin) ? origin : null);
            var source = consumer is null ? own.Record : sources.GetValueOrDefault(consumer);
            if (source is null && !Interlocked.Exchange(ref hasWarned, true))
            {
                Log.ForeignRetry(logger, record.Partition.ToString(), record.Offset, consumer, options.Consumer.GroupId);
            }

            return (source ?? own.Record)(record, cancellationToken);
        };
    }

    private static IEnumerable<string> ListRetryTopics(HandlingOptions options) => options.GetRetryTopics().Select(retry => retry.Topic);

    private static IEnumerable<string> ListLater(HandlingOptions options, string retryTopic) =>
        ListRetryTopics(options).Distinct().SkipWhile(topic => topic != retryTopic).Skip(1);

    // The claims have no cycle yet, so the search ends.
    private bool CanReach(HandlingOptions options, string from, string to) =>
        from == to
        || FindInCluster(options)
            .Any(claim => claim.RetryTopic == from && ListLater(claim.Options, from).Take(1).Any(next => CanReach(options, next, to)));

    private IEnumerable<Claim> FindInCluster(HandlingOptions options) =>
        _claims.Where(claim =>
            ClusterConfiguration.AreSameServers(claim.Options.Consumer.BootstrapServers, options.Consumer.BootstrapServers)
        );

    private sealed record Claim(string RetryTopic, string[] Topics, HandlingOptions Options, Handlers Handlers);
}
