using Barnabas.Messages;

namespace Barnabas.Broker.Mirroring.Synchronizing;

/// <summary>What one synchronization could not do. Owned by the mirrors' loop.</summary>
internal sealed class SyncResult
{
    private const int MaxNotes = 200;

    /// <summary>The first error, or null. The next synchronization retries.</summary>
    public string? Error { get; private set; }

    /// <summary>What was left out deliberately, or needs a decision of the operator.</summary>
    public List<DescribeStatisticsResponse.Note> Notes { get; } = [];

    /// <summary>The cluster ID that the source reported, or empty if it did not respond.</summary>
    public string SourceClusterId { get; set; } = "";

    /// <summary>The source's topics that match the mirror's patterns.</summary>
    public List<string> SourceTopics { get; set; } = [];

    /// <summary>Whether the next synchronization should not wait for the interval.</summary>
    public bool IsIncomplete { get; set; }

    /// <summary>Records an error, unless it is null.</summary>
    public void AddError(string? error) => Error ??= error;

    /// <summary>Records a note about a topic, or about the mirror if the topic is empty.</summary>
    public void AddNote(string topic, string text)
    {
        if (Notes.Count <= MaxNotes)
        {
            Notes.Add(Notes.Count < MaxNotes ? new() { Topic = topic, Text = text } : new() { Text = "further notes are omitted" });
        }
    }
}
