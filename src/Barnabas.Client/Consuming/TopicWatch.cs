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
    /// <summary>A topic that was just created can be missing from a broker's metadata for a moment.</summary>
    private const int GraceMs = 1000;

    private readonly LoopTimer _recheck = new(core.Loop, core.Metadata.Refresh);

    /// <summary>When each current warning is due; <see cref="long.MaxValue"/> once it was reported.</summary>
    private Dictionary<string, long> _dueUs = [];

    /// <summary>The subscribed topics.</summary>
    public string[] Topics { get; set; } = [];

    /// <summary>True while a subscribed topic is not known to be readable.</summary>
    public bool NeedsMetadata => Topics.Any(topic => core.Metadata.View.Topics.GetValueOrDefault(topic)?.Error != ErrorCode.None);

    /// <summary>Requests the metadata of the subscribed topics, which no other request needs while they have no partitions.</summary>
    public void Request()
    {
        if (Topics.Length > 0)
        {
            Array.ForEach(Topics, topic => core.Metadata.AddTopic(topic));
            core.Metadata.Refresh();
        }
    }

    /// <summary>Checks new metadata.</summary>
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

        if (Topics.Select(topic => NonRetriableErrors.FindInMetadata(view, null, topic))
            .FirstOrDefault(failure => failure is not null) is { } final)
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
