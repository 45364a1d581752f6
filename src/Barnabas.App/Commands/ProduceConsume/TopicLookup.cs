using System.Text.RegularExpressions;
using Barnabas.Base;
using Barnabas.Base.Text;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.Text;
using Barnabas.Protocol;
using Barnabas.Protocol.Patterns;

namespace Barnabas.App.Commands.ProduceConsume;

/// <summary>Resolves the topic names of a command line, and suggests a similar name for an unknown topic. Stateless.</summary>
internal static class TopicLookup
{
    /// <summary>Returns all partitions of the topics, or only the given partition of each topic.</summary>
    /// <exception cref="ArgumentException">A topic has no such partition.</exception>
    public static TopicPartition[] SelectPartitions(List<TopicInfo> topics, int? only) =>
        topics.Find(topic => only >= topic.Partitions.Count) is { } smaller
            ? throw new ArgumentException($"--partition {only}: {smaller.Name} has only partitions 0 to {smaller.Partitions.Count - 1}")
            :
            [
                .. topics
                    .SelectMany(topic => topic.Partitions, (topic, partition) => new TopicPartition(topic.Name, partition.Partition))
                    .Where(partition => only is null || partition.Partition == only),
            ];

    /// <summary>Describes the named topics, ignoring duplicate names.</summary>
    /// <exception cref="ArgumentException">A topic does not exist, and <paramref name="skipsMissing"/> is false.</exception>
    public static async Task<List<TopicInfo>> FindAllAsync(
        Admin admin,
        IEnumerable<string> names,
        CancellationToken cancellationToken,
        bool skipsMissing = false
    )
    {
        string[] distinct = [.. names.Distinct()];
        var found = distinct.Length == 0 ? [] : await admin.Topics.TryDescribeAsync(distinct, cancellationToken).ConfigureAwait(false);
        var topics = new List<TopicInfo>();
        foreach (var name in distinct)
        {
            if (found[name].Error != ErrorCode.UnknownTopicOrPartition)
            {
                topics.Add(found[name].GetValue());
            }
            else if (!skipsMissing)
            {
                // This lookup throws an error that suggests a similar name.
                topics.Add(await FindAsync(admin, name, cancellationToken).ConfigureAwait(false));
            }
        }

        return topics;
    }

    /// <summary>Returns the non-internal topics whose whole name matches any of the regular expressions.</summary>
    /// <exception cref="ArgumentException">An expression is invalid, or no topic matches.</exception>
    public static async Task<List<TopicInfo>> MatchAsync(Admin admin, string[] patterns, CancellationToken cancellationToken)
    {
        var topics = await admin.Topics.ListAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            var matchers = Array.ConvertAll(patterns, pattern => new NameMatcher(pattern, PatternSyntax.Expression));
            var matching = topics.Where(topic => !topic.IsInternal && matchers.Any(matcher => matcher.IsMatch(topic.Name))).ToList();
            return matching.Count > 0
                ? matching
                : throw new ArgumentException(
                    $"no topic matches '{string.Join("' or '", patterns)}'; an expression must match the whole name, as 'orders.*' does"
                );
        }
        catch (RegexMatchTimeoutException exception)
        {
            throw new ArgumentException($"matching '{exception.Pattern}' takes too long; simplify the expression", exception);
        }
    }

    /// <summary>Describes a topic. The error for a missing topic suggests <paramref name="createCommand"/>, if it is given.</summary>
    /// <exception cref="ArgumentException">The topic does not exist.</exception>
    public static async Task<TopicInfo> FindAsync(
        Admin admin,
        string name,
        CancellationToken cancellationToken,
        string? createCommand = null
    )
    {
        try
        {
            return await admin.Topics.DescribeAsync(name, cancellationToken).ConfigureAwait(false);
        }
        catch (BarnabasException exception) when (exception.Error == ErrorCode.UnknownTopicOrPartition)
        {
            if (StateTopics.Find(name) is { Owner: StateOwner.Coordinator })
            {
                throw new ArgumentException($"there is no topic '{name}'; the brokers create this internal topic when it is first needed");
            }

            var topics = await admin.Topics.ListAsync(cancellationToken).ConfigureAwait(false);
            throw new ArgumentException(
                $"there is no topic '{name}'; "
                    + (
                        NearestName.Find(name, topics.Select(topic => topic.Name)) is { } nearest
                            ? $"did you mean '{nearest}'?"
                            : $"create it with '{createCommand ?? new ShellCommand("topic create", name).Format([])}'"
                    )
            );
        }
    }
}
