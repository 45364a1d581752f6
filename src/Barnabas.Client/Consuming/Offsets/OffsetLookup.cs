using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Client.Consuming.Offsets;

/// <summary>The result of an offset lookup. The offset is -1 if no record matches.</summary>
internal readonly record struct FoundOffset(long Offset, int LeaderEpoch, long TimestampMs);

/// <summary>
/// Sends ListOffsets to partition leaders, and retries until all offsets are found or the time limit passes. Owned by the client's loop.
/// </summary>
internal sealed class OffsetLookup
{
    /// <summary>The special timestamps for the start and the end of the log.</summary>
    public const long Earliest = -2, Latest = -1;

    private readonly ClientCore _core;
    private readonly HashSet<TopicPartition> _left;
    private readonly Func<TopicPartition, long> _getTime;
    private readonly sbyte _isolation;
    private readonly Action<TopicPartition, FoundOffset> _found;
    private readonly Action<CallFault?> _done;
    private readonly LoopTimer _again;
    private readonly long _endUs;
    private CallFault? _lastFault, _finalFault;
    private int _asked, _attempts;

    private OffsetLookup(
        ClientCore core, IEnumerable<TopicPartition> partitions, Func<TopicPartition, long> getTime, bool readsCommitted, long limitMs,
        Action<TopicPartition, FoundOffset> found, Action<CallFault?> done)
    {
        (_core, _left, _getTime, _found, _done) = (core, [.. partitions], getTime, found, done);
        _isolation = (sbyte)(readsCommitted ? 1 : 0);
        _endUs = core.Loop.DueIn(limitMs);
        _again = new LoopTimer(core.Loop, Try);
    }

    /// <summary>Starts a lookup. Call it on the loop.</summary>
    /// <param name="core">The client.</param>
    /// <param name="times">For each partition, Unix milliseconds, <see cref="Earliest"/> or <see cref="Latest"/>.</param>
    /// <param name="readsCommitted">Whether the end is the last stable offset.</param>
    /// <param name="limitMs">The time limit for all attempts.</param>
    /// <param name="done">Called once with the offsets found, and with a failure if some are missing.</param>
    public static void Start(
        ClientCore core, IReadOnlyDictionary<TopicPartition, long> times, bool readsCommitted, long limitMs,
        Action<Dictionary<TopicPartition, FoundOffset>, CallFault?> done)
    {
        var found = new Dictionary<TopicPartition, FoundOffset>();
        Start(core, times.Keys, at => times[at], readsCommitted, limitMs, (at, offset) => found[at] = offset, fault => done(found, fault));
    }

    /// <summary>
    /// Starts a lookup that reports each offset immediately, so that a partition without a leader does not delay the others.
    /// </summary>
    public static void Start(
        ClientCore core, IEnumerable<TopicPartition> partitions, Func<TopicPartition, long> getTime, bool readsCommitted, long limitMs,
        Action<TopicPartition, FoundOffset> found, Action<CallFault?> done) =>
        new OffsetLookup(core, partitions, getTime, readsCommitted, limitMs, found, done).Try();

    private void Try()
    {
        var leftMs = (_endUs - _core.Loop.NowUs) / 1000;
        if (_left.Count == 0 || leftMs <= 0 || _finalFault is not null)
        {
            _done(_left.Count == 0 ? null : _finalFault ?? _lastFault
                ?? new CallFault(ErrorCode.RequestTimedOut, $"timed out waiting for a leader of {string.Join(", ", _left.Take(5))}"));
            return;
        }

        _attempts++;
        _asked = 1;
        var view = _core.Metadata.View;
        foreach (var leader in _left.GroupBy(each => LeaderOf(view, each)).ToList())
        {
            if (leader.Key < 0)
            {
                RequestMetadata([.. leader.Select(at => at.Topic).Distinct()]);
                continue;
            }

            _asked++;
            Ask(view, leader.Key, [.. leader.Select(at => KeyValuePair.Create(at, _getTime(at)))], leftMs);
        }

        Answered();
    }

    private void RequestMetadata(string[] topics)
    {
        Array.ForEach(topics, topic => _core.Metadata.Use(topic));
        _core.Metadata.WhenNext(fault =>
        {
            foreach (var topic in topics)
            {
                _finalFault ??= FinalErrors.FindInMetadata(_core.Metadata.View, fault, topic);
            }
        });
        _core.Metadata.Refresh();
    }

    private void Ask(ClusterView view, int node, KeyValuePair<TopicPartition, long>[] partitions, long limitMs) => new Ask<ListOffsetsResponse>
    {
        Target = new Target.Node(node),
        Request = _ => new ListOffsetsRequest
        {
            ReplicaId = -1, IsolationLevel = _isolation,
            Topics = [.. partitions.GroupBy(each => each.Key.Topic).Select(topic => new ListOffsetsRequest.ListOffsetsTopic
            {
                Name = topic.Key,
                Partitions = [.. topic.Select(each => new ListOffsetsRequest.ListOffsetsPartition
                {
                    PartitionIndex = each.Key.Partition, Timestamp = each.Value,
                    CurrentLeaderEpoch = view.Topics[topic.Key].Partitions[each.Key.Partition].LeaderEpoch,
                })],
            })],
        },
        Done = (response, fault) =>
        {
            if (fault is not null)
            {
                NoteFault(fault);
            }

            foreach (var topic in response?.Topics ?? [])
            {
                foreach (var partition in topic.Partitions)
                {
                    Take(new TopicPartition(topic.Name, partition.PartitionIndex), partition);
                }
            }

            Answered();
        },
    }.Start(_core, Math.Min(limitMs, _core.Settings.RequestTimeoutMs));

    private void Take(TopicPartition at, ListOffsetsResponse.ListOffsetsPartitionResponse partition)
    {
        if (partition.ErrorCode != ErrorCode.None)
        {
            NoteFault(FinalErrors.Create("ListOffsets", at.ToString(), partition.ErrorCode));
            _core.Metadata.Refresh();
        }
        else if (_left.Remove(at))
        {
            _found(at, new FoundOffset(partition.Offset, partition.LeaderEpoch, partition.Timestamp));
        }
    }

    private void NoteFault(CallFault fault)
    {
        _lastFault = fault;
        _finalFault ??= fault.Error.IsRetriable() ? null : fault;
    }

    /// <summary>After the last response of a round, finishes or schedules another round.</summary>
    private void Answered()
    {
        if (--_asked > 0)
        {
            return;
        }

        if (_left.Count == 0 || _finalFault is not null)
        {
            Try();
        }
        else
        {
            _again.Set(_core.RestMs(_attempts));
        }
    }

    private static int LeaderOf(ClusterView view, TopicPartition at) =>
        view.Topics.TryGetValue(at.Topic, out var topic) && at.Partition < topic.Partitions.Length
            && view.Brokers.ContainsKey(topic.Partitions[at.Partition].Leader) ? topic.Partitions[at.Partition].Leader : -1;
}
