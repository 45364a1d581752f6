using Barnabas.Broker.Config.Regexes;

namespace Barnabas.App.KafkaScripts;

/// <summary>Topics as Kafka's tools take them: a pattern for whole names, in which a comma is an "or". Immutable.</summary>
internal sealed class TopicFilter
{
    private static readonly TimeSpan MatchMax = TimeSpan.FromSeconds(1);
    private readonly JavaRegex _regex;

    /// <summary>Reads a pattern.</summary>
    /// <exception cref="ArgumentException">It is none.</exception>
    public TopicFilter(string text)
    {
        Pattern = text.Trim().Trim('"', '\'').Replace(" ", "", StringComparison.Ordinal).Replace(',', '|');
        try
        {
            _regex = new JavaRegex(Pattern, MatchMax);
        }
        catch (ArgumentException)
        {
            throw new ArgumentException($"{text} is an invalid regex.");
        }
    }

    /// <summary>As a regular expression.</summary>
    public string Pattern { get; }

    /// <summary>True for a topic that is meant.</summary>
    public bool Matches(string topic) => _regex.Matches(topic);
}
