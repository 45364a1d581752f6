using Barnabas.Base.Loops;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Offsets;

namespace Barnabas.Client.Consuming;

/// <summary>
/// Notifies the application when it has processed a partition up to an end that the fetcher has seen. It polls the progress, so that
/// processing a record needs no further work. Owned by the client's loop.
/// </summary>
internal sealed class PartitionEnds
{
    private const int CheckIntervalMs = 20;

    /// <summary>The first unreported end of each run. Waiting for the latest end could last forever while records keep arriving.</summary>
    private readonly Dictionary<PartitionRun, long> _awaited = [];

    private readonly ClientCore _core;
    private readonly Action<TopicPartition, long> _notify;
    private readonly LoopTimer _timer;
    private Task _notifying = Task.CompletedTask;

    public PartitionEnds(ClientCore core, Action<TopicPartition, long> notify)
    {
        _core = core;
        _notify = notify;
        _timer = new LoopTimer(core.Loop, Check);
    }

    /// <summary>Records that a run was fetched up to the end of its partition.</summary>
    public void Add(PartitionRun run, long end)
    {
        if (end > run.FetchedEnd)
        {
            run.FetchedEnd = end;
            if (_awaited.TryAdd(run, end) && !_timer.IsSet)
            {
                _timer.Set(0);
            }
        }
    }

    private void Check()
    {
        List<(TopicPartition Partition, long End)> reached = [];
        foreach (var (run, awaited) in _notifying.IsCompleted ? _awaited : [])
        {
            var processedTo = run.ProcessedTo;
            if (run.IsInvalid)
            {
                _awaited.Remove(run);
            }
            else if (processedTo >= run.FetchedEnd)
            {
                reached.Add((run.TopicPartition, run.FetchedEnd));
                _awaited.Remove(run);
            }
            else if (processedTo >= awaited)
            {
                reached.Add((run.TopicPartition, awaited));
                _awaited[run] = run.FetchedEnd;
            }
        }

        if (reached.Count > 0)
        {
            _notifying = Task.Run(() => reached.ForEach(Notify));
        }

        if (_awaited.Count > 0)
        {
            _timer.Set(CheckIntervalMs);
        }
    }

    private void Notify((TopicPartition Partition, long End) reached)
    {
        try
        {
            _notify(reached.Partition, reached.End);
        }
        catch (Exception error)
        {
            _core.Settings.OnWarning($"{nameof(ConsumerOptions.OnPartitionEnd)} failed for {reached.Partition}: {error}");
        }
    }
}
