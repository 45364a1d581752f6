using Barnabas.Base;
using Barnabas.Client.Connections;

namespace Barnabas.Client.Consuming.Offsets;

/// <summary>A start position, and whether it is the group's committed offset.</summary>
internal readonly record struct Position(long Offset, int LeaderEpoch, bool IsCommitted);

/// <summary>
/// Finds the start position of a partition: the committed offset, or the result of <c>auto.offset.reset</c>. Owned by the client's loop.
/// </summary>
internal sealed class PositionFinder(ClientCore core, ConsumerSettings settings, Commits commits)
{
    private readonly Dictionary<string, (Uuid Id, int Partitions)> _firstSeen = new(StringComparer.Ordinal);

    /// <summary>Creates the failure for an invalid position under <c>auto.offset.reset=none</c>.</summary>
    public static CallFault CreateNoPolicyFault(TopicPartition at, string reason) => new(
        ErrorCode.OffsetOutOfRange, $"Cannot read {at}: {reason}, and auto.offset.reset=none. Seek to an offset, or set auto.offset.reset");

    /// <summary>
    /// Records the initial partition counts. A partition that is added later is read from its beginning, because all its records are new.
    /// </summary>
    public void Look(ClusterView view)
    {
        foreach (var topic in view.Topics.Values.Where(topic => topic.Partitions.Length > 0))
        {
            _firstSeen.TryAdd(topic.Name, (topic.Id, topic.Partitions.Length));
        }
    }

    /// <summary>Reports the position of each partition as soon as it is known. A failure at the end means that some are missing.</summary>
    public void Find(IReadOnlyCollection<TopicPartition> partitions, Action<TopicPartition, Position> found, Action<CallFault?> done)
    {
        if (partitions.Count == 0 || commits.Committer is null)
        {
            FindInitial(partitions, found, done);
            return;
        }

        commits.Committer.Fetch(partitions, settings.CallTimeoutMs, (committed, fault) =>
        {
            if (fault is not null)
            {
                done(fault);
                return;
            }

            foreach (var (at, offset) in committed)
            {
                found(at, new Position(offset.Offset, offset.LeaderEpoch, IsCommitted: true));
            }

            FindInitial([.. partitions.Where(at => !committed.ContainsKey(at))], found, done);
        });
    }

    /// <summary>
    /// Finds where to continue after the leader rejected an offset. The result is the same offset if the leader has it by now.
    /// </summary>
    /// <param name="at">The partition.</param>
    /// <param name="offset">The rejected offset.</param>
    /// <param name="cutAt">The offset at which the leader's log diverges, or -1 if the leader did not report one.</param>
    /// <param name="done">Receives the offset or a failure.</param>
    public void FindAgain(TopicPartition at, long offset, long cutAt, Action<long, CallFault?> done)
    {
        if (cutAt >= offset)
        {
            done(offset, null);
        }
        else if (cutAt < 0)
        {
            Lookup(at, OffsetLookup.Earliest, done, first => Lookup(at, OffsetLookup.Latest, done, end =>
            {
                if (offset >= first && offset <= end)
                {
                    done(offset, null);
                }
                else
                {
                    ResetOutOfRange(at, $"offset {offset} is out of range (the log has offsets {first} to {end})", done);
                }
            }));
        }
        else if (settings.Reset == OffsetReset.None)
        {
            done(-1, CreateNoPolicyFault(at, $"the log was truncated to offset {cutAt}, before the position {offset}"));
        }
        else
        {
            core.Settings.OnWarning($"{at}: the log was truncated before the position {offset}. Reading continues at offset {cutAt}");
            done(cutAt, null);
        }
    }

    private void FindInitial(
        IReadOnlyCollection<TopicPartition> partitions, Action<TopicPartition, Position> found, Action<CallFault?> done)
    {
        if (partitions.Count > 0 && settings.Reset == OffsetReset.None)
        {
            done(CreateNoPolicyFault(partitions.First(), "it has no committed offset"));
            return;
        }

        var warns = settings.IsResetDefault && settings.Member is not null;
        Reset(
            partitions,
            at => IsNew(at) ? OffsetLookup.Earliest : GetPolicyTime(),
            (at, offset) =>
            {
                if (warns && offset > 0 && !IsNew(at))
                {
                    warns = false;
                    core.Settings.OnWarning($"Group {settings.Member!.GroupId} has no committed offset for {at} and starts at the end, "
                        + $"offset {offset}. To read existing records, set auto.offset.reset=earliest");
                }

                found(at, new Position(offset, -1, IsCommitted: false));
            },
            done);
    }

    private void ResetOutOfRange(TopicPartition at, string reason, Action<long, CallFault?> done)
    {
        if (settings.Reset == OffsetReset.None)
        {
            done(-1, CreateNoPolicyFault(at, reason));
            return;
        }

        var target = -1L;
        Reset([at], _ => GetPolicyTime(), (_, offset) => target = offset, fault =>
        {
            if (fault is null)
            {
                core.Settings.OnWarning($"{at}: {reason}. Reading continues at offset {target}, as auto.offset.reset specifies");
            }

            done(target, fault);
        });
    }

    /// <summary>Looks up offsets by time. A partition without a record at or after its time gets its end offset.</summary>
    private void Reset(
        IReadOnlyCollection<TopicPartition> partitions, Func<TopicPartition, long> getTime, Action<TopicPartition, long> found,
        Action<CallFault?> done)
    {
        var (running, firstFault) = (0, (CallFault?)null);
        Start(partitions, getTime, (at, offset) =>
        {
            if (offset.Offset >= 0)
            {
                found(at, offset.Offset);
                return;
            }

            Start([at], _ => OffsetLookup.Latest, (_, end) =>
            {
                if (end.Offset >= 0)
                {
                    found(at, end.Offset);
                }
                else
                {
                    firstFault ??= FinalErrors.Create("ListOffsets", at.ToString(), ErrorCode.OffsetNotAvailable);
                }
            });
        });

        void Start(IEnumerable<TopicPartition> some, Func<TopicPartition, long> time, Action<TopicPartition, FoundOffset> each)
        {
            running++;
            OffsetLookup.Start(core, some, time, settings.ReadsCommitted, settings.CallTimeoutMs, each, fault =>
            {
                firstFault ??= fault;
                if (--running == 0)
                {
                    done(firstFault);
                }
            });
        }
    }

    /// <summary>Whether the partition was added, or its topic recreated, while this consumer was running.</summary>
    private bool IsNew(TopicPartition at) => _firstSeen.TryGetValue(at.Topic, out var first)
        && (at.Partition >= first.Partitions
            || (first.Id != Uuid.Zero && core.Metadata.View.Topics.GetValueOrDefault(at.Topic)?.Id != first.Id));

    private long GetPolicyTime() => settings.Reset switch
    {
        OffsetReset.Earliest => OffsetLookup.Earliest,
        OffsetReset.Latest => OffsetLookup.Latest,
        _ => Math.Max(0, core.Loop.NowWallMs - settings.ResetDurationMs),
    };

    private void Lookup(TopicPartition at, long time, Action<long, CallFault?> failed, Action<long> found) => OffsetLookup.Start(
        core, new Dictionary<TopicPartition, long> { [at] = time }, readsCommitted: false, settings.CallTimeoutMs, (offsets, fault) =>
        {
            if (fault is null)
            {
                found(offsets[at].Offset);
            }
            else
            {
                failed(-1, fault);
            }
        });
}
