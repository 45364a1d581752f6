using Microsoft.Extensions.Logging;

namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>A hosted consumer that reads retry topics. Immutable.</summary>
/// <param name="BootstrapServers">The address of its cluster.</param>
/// <param name="GroupId">Its group.</param>
/// <param name="Topics">The topics that it consumes.</param>
/// <param name="RetryTopics">The topics through which its failed records return.</param>
/// <param name="Handler">Its handler.</param>
internal sealed record RetryTopicReader(
    string BootstrapServers,
    string? GroupId,
    string[] Topics,
    string[] RetryTopics,
    HandlerSource<RawRecord> Handler
)
{
    public bool IsOrigin(string groupId, string topic) => GroupId == groupId && Topics.Contains(topic);
}

/// <summary>
/// Passes each record of a retry topic to the handler in which it failed, if consumers of one host share that topic. Filled while the host
/// creates its services, and then safe on any thread.
/// </summary>
internal sealed class RetryTopicReaders
{
    private readonly List<RetryTopicReader> _all = [];

    /// <summary>Adds a reader, and returns it.</summary>
    public RetryTopicReader Add(RetryTopicReader reader)
    {
        _all.Add(reader);
        return reader;
    }

    /// <summary>Returns the source of the handlers for a reader's retry topic.</summary>
    public HandlerSource<RawRecord> Route(RetryTopicReader own, string retryTopic, ILogger logger)
    {
        var sharing = _all.FindAll(other =>
            other.RetryTopics.Contains(retryTopic) && ClusterConfiguration.AreSameServers(other.BootstrapServers, own.BootstrapServers)
        );
        var hasWarned = 0;
        return (record, cancellationToken) =>
        {
            if (FailedRecordForwarder.FindOrigin(record) is not var (groupId, topic) || own.IsOrigin(groupId, topic))
            {
                return own.Handler(record, cancellationToken);
            }

            if (sharing.Find(other => other.IsOrigin(groupId, topic)) is { } origin)
            {
                // Another group receives its own copy of the record.
                return groupId == own.GroupId ? origin.Handler(record, cancellationToken) : new(static (_, _) => default);
            }

            // The group or its topics may have been renamed, so the record must not be skipped.
            if (Interlocked.Exchange(ref hasWarned, 1) == 0)
            {
                Log.ForeignRetry(logger, own.GroupId, retryTopic, groupId, topic);
            }

            return own.Handler(record, cancellationToken);
        };
    }
}
