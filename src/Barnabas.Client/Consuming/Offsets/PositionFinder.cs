using Barnabas.Base;
using Barnabas.Client.Connections;

namespace Barnabas.Client.Consuming.Offsets;

/// <summary>A start position, and whether it is the group's committed offset.</summary>
internal readonly record struct Position(long Offset, int LeaderEpoch, bool IsCommitted);

/// <summary>
/// Finds the start position of a partition: the committed offset, or the result of <c>auto.offset.reset</c>. Owned by the client's loop.
/// </summary>
internal sealed class PositionFinder(ClientCore core, ConsumerSettings settings, CommitManager commits)
{
    private readonly Dictionary<string, (Uuid Id, int Partitions)> _firstSeen = new(StringComparer.Ordinal);

    /// <summary>Creates the failure for an invalid position under <c>auto.offset.reset=none</c>.</summary>
    public static CallFailure CreateNoPolicyFailure(TopicPartition partition, string reason) =>
        new(
            ErrorCode.OffsetOutOfRange,
            $"Cannot read {partition}: {reason}, and auto.offset.reset=none. Seek to an offset, or set auto.offset.reset"
        );

    /// <summary>
    /// Records the initial partition counts. A partition that is added later is read from its beginning, because all its records are new.
    /// </summary>
    public void OnMetadata(ClusterView view)
    {
        foreach (var topic in view.Topics.Values.Where(topic => topic.Partitions.Length > 0))
        {
            _firstSeen.TryAdd(topic.Name, (topic.Id, topic.Partitions.Length));
        }
    }

    /// <summary>
    /// Reports the start position of each partition as soon as it is known. The final callback receives a failure if some positions were
    /// not found.
    /// </summary>
    public void Find(IReadOnlyCollection<TopicPartition> partitions, Action<TopicPartition, Position> found, Action<CallFailure?> done)
    {
        if (partitions.Count == 0 || commits.Committer is null)
        {
            FindInitial(partitions, found, done);
            return;
        }

        commits.Committer.Fetch(partitions, settings.CallTimeoutMs, (committed, failure) =>
        {
            if (failure is not null)
            {
                done(failure);
                return;
            }

            foreach (var (partition, offset) in committed)
            {
                found(partition, new Position(offset.Offset, offset.LeaderEpoch, IsCommitted: true));
            }

            FindInitial([.. partitions.Where(partition => !committed.ContainsKey(partition))], found, done);
        });
    }

    /// <summary>
    /// Finds where to continue after the leader rejected an offset. The result is the same offset if it is now within the leader's log.
    /// </summary>
    /// <param name="partition">The partition.</param>
    /// <param name="offset">The rejected offset.</param>
    /// <param name="divergingOffset">The offset at which the leader's log diverges, or -1 if the leader did not report one.</param>
    /// <param name="done">Receives the offset or a failure.</param>
    public void Revalidate(TopicPartition partition, long offset, long divergingOffset, Action<long, CallFailure?> done)
    {
        if (divergingOffset >= offset)
        {
            done(offset, null);
        }
        else if (divergingOffset < 0)
        {
            Lookup(partition, OffsetLookup.Earliest, done, first => Lookup(partition, OffsetLookup.Latest, done, end =>
                {
                    if (offset >= first && offset <= end)
                    {
                        done(offset, null);
                    }
                    else
                    {
                        ResetOutOfRange(partition, $"offset {offset} is out of range (the log has offsets {first} to {end})", done);
                    }
                }));
        }
        else if (settings.Reset == OffsetReset.None)
        {
            done(-1, CreateNoPolicyFailure(partition, $"the log was truncated to offset {divergingOffset}, before the position {offset}"));
        }
        else
        {
            core.Settings.OnWarning(
                $"{partition}: the log was truncated before the position {offset}. Reading continues at offset {divergingOffset}"
            );
            done(divergingOffset, null);
        }
    }

    private void FindInitial(
        IReadOnlyCollection<TopicPartition> partitions,
        Action<TopicPartition, Position> found,
        Action<CallFailure?> done
    )
    {
        if (partitions.Count > 0 && settings.Reset == OffsetReset.None)
        {
            done(CreateNoPolicyFailure(partitions.First(), "it has no committed offset"));
            return;
        }

        var warns = settings.IsResetDefault && settings.Member is not null;
        Reset(
            partitions,
            partition => IsNew(partition) ? OffsetLookup.Earliest : GetPolicyTime(),
            (partition, offset) =>
            {
                if (warns && offset > 0 && !IsNew(partition))
                {
                    warns = false;
                    core.Settings.OnWarning(
                        $"Group {settings.Member!.GroupId} has no committed offset for {partition} and starts at the end, "
                            + $"offset {offset}. To read existing records, set auto.offset.reset=earliest"
                    );
                }

                found(partition, new Position(offset, -1, IsCommitted: false));
            },
            done
        );
    }

    private void ResetOutOfRange(TopicPartition partition, string reason, Action<long, CallFailure?> done)
    {
        if (settings.Reset == OffsetReset.None)
        {
            done(-1, CreateNoPolicyFailure(partition, reason));
            return;
        }

        var target = -1L;
        Reset(
            [partition],
            _ => GetPolicyTime(),
            (_, offset) => target = offset,
            failure =>
            {
                if (failure is null)
                {
                    core.Settings.OnWarning($"{partition}: {reason}. Reading continues at offset {target}, as auto.offset.reset specifies");
                }

                done(target, failure);
            }
        );
    }

    /// <summary>Looks up offsets by time. A partition without a record at or after its time gets its end offset.</summary>
    private void Reset(
        IReadOnlyCollection<TopicPartition> partitions,
        Func<TopicPartition, long> getTime,
        Action<TopicPartition, long> found,
        Action<CallFailure?> done
    )
    {
        var running = 0;
        var firstFailure = (CallFailure?)null;
        Start(partitions, getTime, (partition, offset) =>
        {
            if (offset.Offset >= 0)
            {
                found(partition, offset.Offset);
                return;
            }

            Start(
                [partition],
                _ => OffsetLookup.Latest,
                (_, end) =>
                {
                    if (end.Offset >= 0)
                    {
                        found(partition, end.Offset);
                    }
                    else
                    {
                        firstFailure ??= NonRetriableErrors.Create("ListOffsets", partition.ToString(), ErrorCode.OffsetNotAvailable);
                    }
                }
            );
        });

        void Start(IEnumerable<TopicPartition> subset, Func<TopicPartition, long> time, Action<TopicPartition, FoundOffset> onFound)
        {
            running++;
            OffsetLookup.Start(core, subset, time, settings.ReadsCommitted, settings.CallTimeoutMs, onFound, failure =>
            {
                firstFailure ??= failure;
                if (--running == 0)
                {
                    done(firstFailure);
                }
            });
        }
    }

    /// <summary>Whether the partition was added, or its topic recreated, while this consumer was running.</summary>
    private bool IsNew(TopicPartition partition) =>
        _firstSeen.TryGetValue(partition.Topic, out var first)
        && (
            partition.Partition >= first.Partitions
            || (first.Id != Uuid.Zero && core.Metadata.View.Topics.GetValueOrDefault(partition.Topic)?.Id != first.Id)
        );

    private long GetPolicyTime() =>
        settings.Reset switch
        {
            OffsetReset.Earliest => OffsetLookup.Earliest,
            OffsetReset.Latest => OffsetLookup.Latest,
            _ => Math.Max(0, core.Loop.NowWallMs - settings.ResetDurationMs),
        };

    private void Lookup(TopicPartition partition, long time, Action<long, CallFailure?> failed, Action<long> found) =>
        OffsetLookup.Start(
            core,
            new Dictionary<TopicPartition, long> { [partition] = time },
            readsCommitted: false,
            settings.CallTimeoutMs,
            (offsets, failure) =>
            {
                if (failure is null)
                {
                    found(offsets[partition].Offset);
                }
                else
                {
                    failed(-1, failure);
                }
            }
        );
}
