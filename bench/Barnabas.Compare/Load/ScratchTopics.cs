namespace Barnabas.Compare.Load;

/// <summary>
/// Bounds the disk use of producers: between passes, it replaces their topics once these are nearly full. Retention would instead add small
/// segments and their deletion to the measurement. Owned by the main thread.
/// </summary>
internal sealed class ScratchTopics(Contender contender, string name, int topics, int partitionsPerTopic)
{
    /// <summary>The bytes of values that the topics hold at scale 1.</summary>
    public const long CapacityBytes = 1_000_000_000;

    // Replacing the topics takes about a second, which would dominate a run at a small scale.
    private readonly long _capacityBytes = Math.Max(CapacityBytes / 10, contender.Scaled(CapacityBytes));
    private TopicSet? _current;
    private long _freeBytes;
    private int _generation;

    /// <summary>Runs a pass, which receives the topics and the bytes of values that it may write.</summary>
    public Usage Write(Func<TopicSet, long, Usage> pass)
    {
        if (_current is null || _freeBytes < _capacityBytes / 4)
        {
            Delete();
            (_current, _freeBytes) = (new TopicSet($"{name}-run{_generation++}-", topics, partitionsPerTopic), _capacityBytes);
            _current.Create(contender.Ports);
        }

        var usage = pass(_current, _freeBytes);
        _freeBytes -= usage.Records * usage.ValueBytes;
        return usage;
    }

    public void Delete()
    {
        _current?.Delete(contender.Nodes);
        _current = null;
    }
}
