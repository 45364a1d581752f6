using Barnabas.Client.Connections;

namespace Barnabas.Client.Consuming.Sharing;

/// <summary>Reports failed acknowledgements, and keeps each partition's result for the next commit. Owned by the client's loop.</summary>
internal sealed class AcknowledgementResults(ShareSettings settings, Action<string> warn)
{
    private readonly Dictionary<TopicPartition, BarnabasException?> _results = [];
    private int _commits;

    /// <summary>Records the result of acknowledgements. A null failure means that the broker has confirmed them.</summary>
    public void Add(Acknowledgements? sent, CallFailure? failure)
    {
        if (sent is not { Reported.Count: > 0 })
        {
            return;
        }

        var partition = sent.Acquisition.Run.TopicPartition;
        var error = failure is null ? null : new BarnabasException(failure);
        _results[partition] = _results.GetValueOrDefault(partition) ?? error;
        foreach (var ranges in error is null ? [] : sent.Reported.GroupBy(range => (AcknowledgeType)range.Type))
        {
            long[] offsets =
            [
                .. ranges.SelectMany(range => Enumerable.Range(0, (int)(range.Last - range.First + 1)).Select(step => range.First + step)),
            ];
            Report(new AcknowledgementFailure(partition, offsets, ranges.Key, error!));
        }
    }

    public void BeginCommit() => _commits++;

    /// <summary>Returns the results since the last commit. Overlapping commits share them, so that none misses a failure.</summary>
    public Dictionary<TopicPartition, BarnabasException?> EndCommit()
    {
        var results = new Dictionary<TopicPartition, BarnabasException?>(_results);
        if (--_commits == 0)
        {
            _results.Clear();
        }

        return results;
    }

    private void Report(AcknowledgementFailure failure)
    {
        if (settings.OnAcknowledgementFailed is not { } callback)
        {
            warn($"{failure}");
            return;
        }

        try
        {
            callback(failure);
        }
        catch (Exception error)
        {
            warn($"{failure}. {nameof(settings.OnAcknowledgementFailed)} threw: {error.Message}");
        }
    }
}
