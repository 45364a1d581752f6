using Barnabas.Base;
using Barnabas.Cluster;
using Barnabas.Messages;

namespace Barnabas.Broker.Mirroring.Synchronizing;

/// <summary>What one synchronization could not do. Owned by the mirrors' loop.</summary>
internal sealed class SyncResult
{
    private const int MaxRemarks = 200;

    private readonly HashSet<string> _remarks = [];

    /// <summary>The first error, or null. The next synchronization retries.</summary>
    public string? Error { get; private set; }

    /// <summary>The number of errors so far.</summary>
    public int ErrorCount { get; private set; }

    /// <summary>What was left out deliberately, or needs a decision of the operator.</summary>
    public List<DescribeStatisticsResponse.Note> Notes { get; } = [];

    /// <summary>The cluster ID that the source reported, or empty if it did not respond.</summary>
    public string SourceClusterId { get; set; } = "";

    /// <summary>The source's topics that match the mirror's patterns.</summary>
    public List<string> SourceTopics { get; set; } = [];

    /// <summary>Whether the next synchronization should not wait for the interval.</summary>
    public bool IsIncomplete { get; set; }

    /// <summary>Returns the first code that is an error, or none.</summary>
    public static ErrorCode FindError(IEnumerable<ErrorCode> codes) => codes.FirstOrDefault(code => code != ErrorCode.None);

    /// <summary>Records an error, unless it is null.</summary>
    public void AddError(string? error)
    {
        Error ??= error;
        ErrorCount += error is null ? 0 : 1;
    }

    /// <summary>Records the response to a request, unless it is a success.</summary>
    public void AddError(string failure, ApiError error) =>
        AddError(error.IsNone ? null : $"{failure}: {error.Message ?? error.Error.ProtocolName()}");

    /// <summary>Records the response to a change of one topic. A rejection is a note, so that it holds back only that topic.</summary>
    public void AddTopicError(string topic, string verb, ApiError error)
    {
        if (error.Error.IsRetriable())
        {
            AddError($"cannot {verb} the topic '{topic}'", error);
        }
        else if (!error.IsNone)
        {
            AddNote(topic, $"cannot {verb} the topic: {error.Message ?? error.Error.ProtocolName()}");
        }
    }

    /// <summary>Records a note about a topic, or about the mirror if the topic is empty.</summary>
    public void AddNote(string topic, string text)
    {
        // A note about a topic prevents its planned promotion, so it is never omitted.
        if (topic.Length > 0)
        {
            Notes.Add(new() { Topic = topic, Text = text });
        }
        else if (_remarks.Count <= MaxRemarks && _remarks.Add(text))
        {
            Notes.Add(new() { Text = _remarks.Count <= MaxRemarks ? text : "further notes are omitted" });
        }
    }
}
