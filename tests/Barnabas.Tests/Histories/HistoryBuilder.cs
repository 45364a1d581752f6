using Barnabas.Histories.Checks;
using Barnabas.Histories.Model;

namespace Barnabas.Tests.Histories;

/// <summary>Builds a history entry by entry. Each entry takes ten time units, and ends before the next begins. Owned by its test.</summary>
internal sealed class HistoryBuilder
{
    private readonly List<Entry> _entries = [];
    private long _now;

    /// <summary>The time at which the next entry begins.</summary>
    public long Now => _now;

    /// <summary>Adds a producer, which is transactional if it has a transactional ID.</summary>
    public HistoryBuilder Producer(string client, string transactionalId = "", bool idempotent = true, string group = "") =>
        Add(
            new Entry
            {
                Op = Operation.Client,
                Who = client,
                TransactionalId = transactionalId,
                Idempotent = idempotent,
                Group = group,
            }
        );

    /// <summary>Adds a consumer, read_committed by default. With a group, it is a member that may pause for 100 ms.</summary>
    public HistoryBuilder Reader(
        string client,
        string group = "",
        string protocol = "consumer",
        bool committed = true,
        string instance = ""
    ) =>
        Add(
            new Entry
            {
                Op = Operation.Client,
                Who = client,
                Group = group,
                Protocol = protocol,
                Committed = committed,
                Instance = instance,
                SessionMs = 100,
                PollIntervalMs = 100,
            }
        );

    /// <summary>Adds a member whose polls list the records that it has processed.</summary>
    public HistoryBuilder Processor(string client, string group) =>
        Add(
            new Entry
            {
                Op = Operation.Client,
                Who = client,
                Group = group,
                Committed = true,
                ProcessesBeforeCommit = true,
            }
        );

    public HistoryBuilder Init(string client) => Add(new Entry { Op = Operation.Init, Who = client });

    /// <summary>Adds a send, which was acknowledged if it has an offset.</summary>
    public HistoryBuilder Send(
        string client,
        string value,
        string partition,
        long offset = -1,
        string txn = "",
        string copyOf = "",
        Outcome? result = null
    ) =>
        Add(
            new Entry
            {
                Op = Operation.Send,
                Who = client,
                Value = value,
                Partition = partition,
                Offset = offset,
                Txn = txn,
                CopyOf = copyOf,
                Result = result ?? (offset >= 0 ? Outcome.Ok : Outcome.Unknown),
            }
        );

    public HistoryBuilder AddOffset(string client, string txn, string group, string partition, long offset) =>
        Add(
            new Entry
            {
                Op = Operation.Offsets,
                Who = client,
                Txn = txn,
                Group = group,
                Offsets = SingleOffset(partition, offset),
            }
        );

    public HistoryBuilder Commit(string client, string txn, Outcome result = Outcome.Ok) =>
        Add(
            new Entry
            {
                Op = Operation.Commit,
                Who = client,
                Txn = txn,
                Result = result,
            }
        );

    public HistoryBuilder Abort(string client, string txn) =>
        Add(
            new Entry
            {
                Op = Operation.Abort,
                Who = client,
                Txn = txn,
            }
        );

    /// <summary>Adds a rebalance callback for one partition.</summary>
    public HistoryBuilder Callback(Operation operation, string client, string partition) =>
        Add(
            new Entry
            {
                Op = operation,
                Who = client,
                Partitions = [partition],
            }
        );

    /// <summary>
    /// Adds a poll that returned records of one partition, each as OFFSET:VALUE, and states whether the member owns the partition
    /// afterward.
    /// </summary>
    public HistoryBuilder Poll(
        string client,
        string partition,
        string records,
        int epoch = Entry.NoEpoch,
        bool ownsPartition = true,
        string error = ""
    ) =>
        Add(
            new Entry
            {
                Op = Operation.Poll,
                Who = client,
                Records = Records(partition, records),
                Epoch = epoch,
                Partitions = ownsPartition ? [partition] : [],
                Error = error,
                Result = error.Length == 0 ? Outcome.Ok : Outcome.Unknown,
            }
        );

    /// <summary>Adds a heartbeat and its response. The lists are separated by spaces, and null if the message omits them.</summary>
    public HistoryBuilder Heartbeat(string client, string? reported, int epoch, string? assignment) =>
        Add(
            new Entry
            {
                Op = Operation.Heartbeat,
                Who = client,
                Reported = reported?.Split(' ', StringSplitOptions.RemoveEmptyEntries),
                Epoch = epoch,
                Assignment = assignment?.Split(' ', StringSplitOptions.RemoveEmptyEntries),
            }
        );

    public HistoryBuilder Seek(string client, string partition, long offset) =>
        Add(
            new Entry
            {
                Op = Operation.Seek,
                Who = client,
                Offsets = SingleOffset(partition, offset),
            }
        );

    public HistoryBuilder CommitOffset(string client, string group, string partition, long offset, Outcome result = Outcome.Ok) =>
        Add(
            new Entry
            {
                Op = Operation.CommitOffsets,
                Who = client,
                Group = group,
                Offsets = SingleOffset(partition, offset),
                Result = result,
            }
        );

    /// <summary>Adds a commit that ends with an error, and whose request has no member epoch if the client has left its group.</summary>
    public HistoryBuilder UnconfirmedCommit(string client, string group, string partition, long offset, string error, bool hasLeft)
    {
        CommitOffset(client, group, partition, offset, Outcome.Unknown);
        var commit = _entries[^1] = _entries[^1] with { Error = error };
        _entries.AddRange(
            hasLeft
                ?
                [
                    new()
                    {
                        Op = Operation.NonMemberCommit,
                        Who = client,
                        From = commit.From,
                        To = commit.From,
                    },
                ]
                : []
        );
        return this;
    }

    /// <summary>Adds another partition to the last entry that has offsets.</summary>
    public HistoryBuilder And(string partition, long offset)
    {
        var last = _entries.FindLastIndex(entry => entry.Offsets.Count > 0);
        _entries[last] = _entries[last] with { Offsets = new Dictionary<string, long>(_entries[last].Offsets) { [partition] = offset } };
        return this;
    }

    /// <summary>Adds a read of a committed offset.</summary>
    public HistoryBuilder Committed(string client, string group, string partition, long offset) =>
        Add(
            new Entry
            {
                Op = Operation.Committed,
                Who = client,
                Group = group,
                Offsets = SingleOffset(partition, offset),
            }
        );

    public HistoryBuilder End(string client, string partition, long offset) =>
        Add(
            new Entry
            {
                Op = Operation.Ends,
                Who = client,
                Offsets = SingleOffset(partition, offset),
            }
        );

    /// <summary>
    /// Adds the final read_uncommitted and read_committed reads of a partition. By default, both return the same records.
    /// </summary>
    public HistoryBuilder Final(string partition, string all, string? decided = null, long position = 9, long end = 9)
    {
        Add(new Entry { Op = Operation.Client, Who = $"final/{partition}" });
        var reading = new Entry
        {
            Op = Operation.Final,
            Who = $"final/{partition}",
            Partition = partition,
            Offset = position,
            End = end,
        };
        Add(reading with { Records = Records(partition, all), Offset = end });
        return Add(reading with { Records = Records(partition, decided ?? all), Committed = true });
    }

    /// <summary>Advances the time.</summary>
    public HistoryBuilder Wait(long units)
    {
        _now += units;
        return this;
    }

    /// <summary>Runs all checks.</summary>
    public IEnumerable<Anomaly> Check() => Checker.Find(new History(_entries));

    /// <summary>Returns the names of the checks that found an anomaly.</summary>
    public string Anomalies() => string.Join(' ', Check().Select(anomaly => anomaly.Kind).Distinct().Order(StringComparer.Ordinal));

    private static Dictionary<string, long> SingleOffset(string partition, long offset) => new() { [partition] = offset };

    private static ConsumedRecord[] Records(string partition, string records) =>
        [
            .. records
                .Split(' ', StringSplitOptions.RemoveEmptyEntries)
                .Select(record => record.Split(':'))
                .Select(parts => new ConsumedRecord(partition, long.Parse(parts[0]), parts[1])),
        ];

    private HistoryBuilder Add(Entry entry)
    {
        _entries.Add(entry with { From = _now, To = _now + 9 });
        _now += 10;
        return this;
    }
}
