using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Fetching;
using Barnabas.Client.Consuming.Offsets;

namespace Barnabas.Client.Consuming;

/// <summary>
/// Keeps the fetched data of throttled runs, which the read loop skips. A run stays parked until the read loop has taken all of that data.
/// Owned by the client's loop.
/// </summary>
/// <param name="fetcher">The fetcher.</param>
/// <param name="assigned">The assigned partitions.</param>
/// <param name="budgetBytes">The limit of all fetched data.</param>
internal sealed class ParkedFetches(Fetcher fetcher, IReadOnlyDictionary<TopicPartition, AssignedPartition> assigned, int budgetBytes)
{
    /// <summary>An estimate of the memory that an entry needs in addition to its batches.</summary>
    private const int OverheadBytes = 256;

    /// <summary>Long enough that partitions with progress take turns in the budget instead of being fetched twice.</summary>
    private const int MaxStallMs = 2000;

    private readonly Dictionary<PartitionRun, Backlog> _runs = [];

    // When the size last reached the budget.
    private long _filledMs;

    /// <summary>The size of the parked data, including what the read loop may return.</summary>
    public long Bytes { get; private set; }

    /// <summary>The size from which a parked partition is not fetched. Each can exceed it by one response.</summary>
    private int ShareBytes => budgetBytes / 4 / (_runs.Count + 1);

    public bool Has(PartitionRun run) => _runs.Count > 0 && _runs.ContainsKey(run);

    /// <summary>Parks a run, with its fetched data in offset order.</summary>
    public void Park(PartitionRun run, IEnumerable<CompletedFetch> data)
    {
        _runs.Add(run, new Backlog(assigned[run.TopicPartition]));
        fetcher.ShareBytes = ShareBytes;
        foreach (var fetched in data)
        {
            Add(fetched);
        }
    }

    /// <summary>Appends data to a parked run.</summary>
    public void Add(CompletedFetch fetched)
    {
        var backlog = _runs[fetched.Run];
        fetcher.Exclude(fetched);
        backlog.Data.AddLast(fetched);
        Count(backlog, GetSize(fetched));
        UpdateHold(backlog);
    }

    /// <summary>Takes back the result of <see cref="Take"/>, or null if the read loop has finished it.</summary>
    public void Return(PartitionRun run, CompletedFetch? remainder)
    {
        var backlog = _runs[run];
        if (remainder is not null)
        {
            backlog.Data.AddFirst(remainder);
            Count(backlog, GetSize(remainder));
        }

        Bytes -= backlog.TakenBytes;
        backlog.TakenBytes = 0;
        UpdateHold(backlog);
    }

    /// <summary>
    /// Returns the next data of a parked run. Returns null while the run is throttled, or the read loop has earlier data.
    /// </summary>
    public CompletedFetch? Take(PartitionRun run)
    {
        if (run.IsThrottled || _runs.GetValueOrDefault(run) is not { TakenBytes: 0 } backlog)
        {
            return null;
        }

        if (backlog.Data.First?.Value is not { } first)
        {
            Remove(run);
            return null;
        }

        backlog.TakenBytes = GetSize(first);
        backlog.Bytes -= backlog.TakenBytes;
        backlog.Data.RemoveFirst();
        return first;
    }

    /// <summary>Ends the parking of a run, and returns its data, which the caller must release.</summary>
    public IEnumerable<CompletedFetch> Remove(PartitionRun run)
    {
        if (!_runs.Remove(run, out var backlog))
        {
            return [];
        }

        Bytes -= backlog.Bytes + backlog.TakenBytes;
        backlog.Partition.IsHeld = false;
        fetcher.ShareBytes = _runs.Count == 0 ? int.MaxValue : ShareBytes;
        return backlog.Data;
    }

    /// <summary>
    /// Frees a quarter of the budget if parked data has filled it for too long, so that blocked partitions cannot stop the fetching of the
    /// others. The dropped data is fetched again when its runs are no longer throttled.
    /// </summary>
    /// <param name="hasIdleHandler">Whether a handler could take a record of another partition now, so that any wait is too long.</param>
    public void EvictIfStalled(bool hasIdleHandler)
    {
        if (Bytes < budgetBytes || (!hasIdleHandler && ClientPlatform.NowMs - _filledMs < MaxStallMs))
        {
            return;
        }

        foreach (var backlog in _runs.Values.OrderByDescending(each => each.Bytes).TakeWhile(_ => Bytes > budgetBytes / 4 * 3))
        {
            while (backlog.Data.Last?.Value is { } last)
            {
                backlog.Data.RemoveLast();
                Count(backlog, -GetSize(last));
                backlog.Partition.FetchAgain(last);
                backlog.IsEvicted = true;
                fetcher.Release(last);
            }

            UpdateHold(backlog);
        }
    }

    private static long GetSize(CompletedFetch fetched) => (long)fetched.Length + OverheadBytes;

    private void Count(Backlog backlog, long bytes)
    {
        _filledMs = Bytes < budgetBytes ? ClientPlatform.NowMs : _filledMs;
        backlog.Bytes += bytes;
        Bytes += bytes;
    }

    private void UpdateHold(Backlog backlog) => backlog.Partition.IsHeld = backlog.IsEvicted || backlog.Bytes >= ShareBytes;

    private sealed class Backlog(AssignedPartition partition)
    {
        public AssignedPartition Partition => partition;

        public LinkedList<CompletedFetch> Data { get; } = [];

        public long Bytes { get; set; }

        /// <summary>Whether data was dropped, so that the partition is not fetched while it stays parked.</summary>
        public bool IsEvicted { get; set; }

        /// <summary>The size of the data before <see cref="Data"/> that is queued for the read loop, or being read.</summary>
        public long TakenBytes { get; set; }
    }
}
