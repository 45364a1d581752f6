using Barnabas.Broker.Config.Regexes;

namespace Barnabas.App.KafkaScripts;

/// <summary>A topic filter as in Kafka's tools: a regular expression for whole names, in which a comma means "or". Immutable.</summary>
internal sealed class TopicFilter
{
    private static readonly TimeSpan MatchTimeout = TimeSpan.FromSeconds(1);
    private readonly JavaRegex _regex;

    /// <summary>Parses a filter.</summary>
    /// <exception cref="ArgumentException">The regular expression is invalid.</exception>
    public TopicFilter(string text)
    {
        Pattern = text.Trim().Trim('"', '\'').Replace(" ", "", StringComparison.Ordinal).Replace(',', '|');
        try
        {
            _regex = new JavaRegex(Pattern, MatchTimeout);
        }
        catch (ArgumentException)
        {
            throw new ArgumentException($"'{text}' does not parse as a regular expression; correct the pattern");
        }
    }

    /// <summary>The filter as a regular expression.</summary>
    public string Pattern { get; }

    /// <summary>Whether a topic matches.</summary>
    public bool Matches(string topic) => _regex.Matches(topic);
}
