using System.Globalization;
using Barnabas.Base;
using Barnabas.Client;

namespace Barnabas.App.KafkaScripts;

/// <summary>Resolves <c>--topic orders</c> and <c>--topic orders:0,2</c> to partitions. Stateless.</summary>
internal static class TopicScope
{
    /// <summary>Returns the selected partitions, and the topics that do not exist.</summary>
    /// <exception cref="ArgumentException">A partition is not a number.</exception>
    /// <exception cref="InvalidDataException">A partition does not exist.</exception>
    public static async Task<(List<TopicPartition> Known, List<string> Unknown)> FindAsync(
        Admin admin,
        IEnumerable<string> scopes,
        CancellationToken cancellationToken
    )
    {
        var known = new List<TopicPartition>();
        var unknown = new List<string>();
        foreach (var scope in scopes)
        {
            var colon = scope.IndexOf(':');
            var topic = colon < 0 ? scope : scope[..colon];
            try
            {
                var count = (await admin.Topics.DescribeAsync(topic, cancellationToken).ConfigureAwait(false)).Partitions.Count;
                var requested = (colon < 0 ? Enumerable.Range(0, count) : scope[(colon + 1)..].Split(',').Select(ParsePartition)).ToList();
                var missing = requested.Where(partition => partition >= count).Select(partition => $"{topic}-{partition}").ToList();
                known.AddRange(
                    missing.Count == 0
                        ? requested.Select(partition => new TopicPartition(topic, partition))
                        : throw new InvalidDataException($"The partitions \"{string.Join(", ", missing)}\" do not exist")
                );
            }
            catch (BarnabasException exception) when (exception.Error == ErrorCode.UnknownTopicOrPartition)
            {
                unknown.Add(topic);
            }
        }

        return (known, unknown);

        int ParsePartition(string text) =>
            int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
                ? number
                : throw new ArgumentException($"--topic: '{text}' is not a partition number; expected TOPIC or TOPIC:0,1");
    }
}
