using System.Diagnostics;
using Barnabas.Messages;
using Barnabas.Operations.Statistics;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Operations.Mirroring;

/// <summary>One line of a mirror's status, as the command and the console show it. Immutable.</summary>
/// <param name="Mirror">The mirror's name.</param>
/// <param name="Topic">The topic, or null for a line about the whole mirror.</param>
/// <param name="State">A <see cref="MirrorState"/> in lower case, or one of the constants of this type.</param>
/// <param name="Lag">The offsets that the source has and this cluster lacks, or null if that is unknown.</param>
/// <param name="BehindMs">The time since the topic had all of the source's records, or null if that is unknown.</param>
/// <param name="Note">The reason for the state, or null.</param>
internal sealed record MirrorStatusLine(string Mirror, string? Topic, string State, long? Lag, long? BehindMs, string? Note)
{
    /// <summary>The states of a temporary error, of a source topic that is not mirrored, and of a remark about the mirror.</summary>
    public const string Retrying = "retrying",
        Skipped = "skipped",
        Remark = "note";
}

/// <summary>A mirror, its topics and what the brokers report about them. Immutable.</summary>
/// <param name="Definition">The stored keys.</param>
/// <param name="Topics">The topics, including the promoted ones, sorted by name.</param>
/// <param name="Synchronizer">The report of the broker that synchronizes the metadata, or null if that broker does not respond.</param>
/// <param name="Missing">The brokers that have not reported.</param>
internal sealed record MirrorStatus(
    MirrorDefinition Definition,
    IReadOnlyList<MirrorTopic> Topics,
    DescribeStatisticsResponse.Mirror? Synchronizer,
    IReadOnlyList<MissingNode> Missing
)
{
    public string Name => Definition.Name;

    /// <summary>The mirror topics that leaders report, and whose configuration the principal may not describe.</summary>
    public IReadOnlyList<string> HiddenTopics { get; init; } = [];

    /// <summary>The <see cref="Stopwatch"/> timestamp before the brokers' reports were requested.</summary>
    public long RequestedAt { get; init; }

    /// <summary>Why the last synchronization has failed or is unknown, or null.</summary>
    public string? Error =>
        Synchronizer switch
        {
            _ when Definition.IsPaused => null,
            null => "no broker reports that it synchronizes the topics, group offsets and ACLs",
            { Error: var error } => error.Length > 0 ? error : null,
        };

    /// <summary>The state of the whole mirror: the state of its topics that needs the most attention.</summary>
    public string State
    {
        get
        {
            string[] ranking =
            [
                Format(MirrorState.Failed),
                Format(MirrorState.Promoting),
                Format(MirrorState.Truncating),
                MirrorStatusLine.Retrying,
                Format(MirrorState.Paused),
                Format(MirrorState.Mirroring),
                Format(MirrorState.Promoted),
            ];
            var states = Topics.Count > 0 ? Topics.Select(GetState).ToHashSet() : [GetActiveState(Error)];
            return ranking.First(states.Contains);
        }
    }

    /// <summary>Returns whether a synchronization without an error has started within the last milliseconds.</summary>
    public bool IsSynchronizedWithin(long ms) => Synchronizer is { SyncAgeMs: >= 0 and var ageMs } && ageMs < ms;

    /// <summary>
    /// Returns the milliseconds from a <see cref="Stopwatch"/> timestamp to the request for this status. An age in the status that is lower
    /// began after that timestamp, however long the responses took.
    /// </summary>
    public long GetMsSince(long timestamp) => (long)Stopwatch.GetElapsedTime(timestamp, RequestedAt).TotalMilliseconds;

    /// <summary>Returns what the last synchronization could not do for a topic, or null.</summary>
    public string? FindNote(string topic) => Join((Synchronizer?.Notes ?? []).Where(note => note.Topic == topic).Select(note => note.Text));

    /// <summary>Returns the lines for the topics, followed by those about the whole mirror.</summary>
    public List<MirrorStatusLine> GetLines()
    {
        var notes = (Synchronizer?.Notes ?? []).ToLookup(note => note.Topic, note => note.Text);
        var others = notes.Where(each => each.Key.Length > 0).ExceptBy(Topics.Select(topic => topic.Name), each => each.Key);
        IEnumerable<string> remarks =
        [
            .. notes[""],
            .. Missing.Select(node =>
                node.Reason == UnknownReason.NotSupported
                    ? $"broker {node.NodeId} does not support mirrors, so it must not have replicas of mirror topics"
                    : $"broker {node.NodeId} has not reported its partitions: {node.Message}"
            ),
            .. HiddenTopics.Select(topic => $"topic {topic} is omitted, because this principal lacks DescribeConfigs on it"),
        ];
        return
        [
            .. Topics.Select(topic => new MirrorStatusLine(
                Name,
                topic.Name,
                GetState(topic),
                GetState(topic) == Format(MirrorState.Mirroring) ? topic.LastKnownLag : null,
                topic.BehindMs,
                Join([topic.Problem, DescribeState(topic), .. notes[topic.Name]])
            )),
            .. others.Select(each => new MirrorStatusLine(Name, each.Key, MirrorStatusLine.Skipped, null, null, Join(each))),
            .. Error is null ? [] : (MirrorStatusLine[])[new(Name, null, MirrorStatusLine.Retrying, null, null, Error)],
            .. remarks.Select(text => new MirrorStatusLine(Name, null, MirrorStatusLine.Remark, null, null, text)),
        ];
    }

    /// <summary>Returns the state of a topic, which also reflects a pause of the mirror and temporary errors.</summary>
    public string GetState(MirrorTopic topic) => topic.State == MirrorState.Mirroring ? GetActiveState(topic.Problem) : Format(topic.State);

    private static string Format(MirrorState state) => MirrorTopicSettings.FormatState(state);

    private static string? DescribeState(MirrorTopic topic) =>
        topic.State switch
        {
            MirrorState.Paused => "the failback is not complete",
            MirrorState.Promoted => $"promoted at {topic.PromotionTime}",
            _ => null,
        };

    private static string? Join(IEnumerable<string?> texts) =>
        string.Join("; ", texts.OfType<string>().Distinct()) is { Length: > 0 } text ? text : null;

    private string GetActiveState(string? problem) =>
        Definition.IsPaused ? Format(MirrorState.Paused)
        : problem is null ? Format(MirrorState.Mirroring)
        : MirrorStatusLine.Retrying;
}
