using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Client.Connections;

namespace Barnabas.Client.Consuming;

/// <summary>
/// Reports subscribed topics and assigned partitions that do not exist or are not authorized. Owned by the client's loop.
/// </summary>
/// <param name="core">The client.</param>
/// <param name="assigned">The consumer's partitions.</param>
/// <param name="fail">Receives the non-retriable error of a subscribed topic.</param>
internal sealed class TopicWatch(ClientCore core, IEnumerable<TopicPartition> assigned, Action<CallFailure> fail)
{
    /// <summary>
    /// The delay before a warning, because a topic that was just created can briefly be missing from a broker's metadata.
    /// </summary>
    private const int GraceMs = 1000;

    private readonly LoopTimer _recheck = new(core.Loop, core.Metadata.Refresh);

    /// <summary>
    /// The time at which each pending warning is due, by its text; <see cref="long.MaxValue"/> once the warning was reported.
    /// </summary>
    private Dictionary<string, long> _dueUs = [];

    /// <summary>The subscribed topics.</summary>
    public string[] Topics { get; set; } = [];

    /// <summary>A warning that was reported and still applies, or null.</summary>
    public string? Missing => _dueUs.FirstOrDefault(each => each.Value == long.MaxValue).Key;

    /// <summary>True while a subscribed topic is not known to be readable.</summary>
    public bool NeedsMetadata => Topics.Any(topic => core.Metadata.View.Topics.GetValueOrDefault(topic)?.Error != ErrorCode.None);

    /// <summary>
    /// Requests the metadata of the subscribed topics. Nothing else requests it for a topic with no partition assigned to this consumer.
    /// </summary>
    public void Request()
    {
        if (Topics.Length > 0)
        {
            Array.ForEach(Topics, topic => core.Metadata.AddTopic(topic));
            core.Metadata.Refresh();
        }
    }

    /// <summary>
    /// Warns about topics and partitions that are still missing from new metadata, and reports non-retriable errors of subscribed topics.
    /// </summary>
    public void Check(ClusterView view)
    {
        var before = _dueUs;
        _dueUs = [];
        foreach (var warning in FindMissing(view).Distinct())
        {
            var dueUs = before.GetValueOrDefault(warning, core.Loop.DueIn(GraceMs));
            if (dueUs <= core.Loop.NowUs)
            {
                core.Settings.OnWarning(warning);
                dueUs = long.MaxValue;
            }
            else if (dueUs != long.MaxValue && !_recheck.IsSet)
            {
                core.Loop.Timers.Set(_recheck, dueUs);
            }

            _dueUs[warning] = dueUs;
        }

        if (
            Topics.Select(topic => NonRetriableErrors.FindInMetadata(view, null, topic)).FirstOrDefault(failure => failure is not null) is
            { } final
        )
        {
            fail(final);
        }
    }

    public void Close() => _recheck.Cancel();

    private IEnumerable<string> FindMissing(ClusterView view)
    {
        foreach (var partition in Topics.Select(topic => new TopicPartition(topic, 0)).Concat(assigned))
        {
            var topic = view.Topics.GetValueOrDefault(partition.Topic);
            if (topic is { Error: ErrorCode.UnknownTopicOrPartition })
            {
                yield return $"Topic {partition.Topic} does not exist, and the consumer waits for it. Check the name, or create the topic";
            }
            else if (topic is { Error: ErrorCode.None, Partitions.Length: var count } && partition.Partition >= count)
            {
                yield return $"Partition {partition} does not exist, and the consumer waits for it. "
                    + $"The topic has partitions 0 to {count - 1}";
            }
        }
    }
}
