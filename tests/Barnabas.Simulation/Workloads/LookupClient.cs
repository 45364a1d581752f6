using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Messages;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Runs;

namespace Barnabas.Simulation.Workloads;

/// <summary>Looks up offsets by timestamp and compares the results with the model. Owned by the simulator's thread.</summary>
internal sealed class LookupClient(SimWorld world, string name, Randomness workload) : SimClient(world, name, workload)
{
    private const short Version = 7;
    private bool _isWaiting;

    /// <inheritdoc/>
    public override bool IsDone => !_isWaiting;

    /// <inheritdoc/>
    protected override int ThinkUs() => World.IsHealing ? 100_000 : Random.Next(50_000);

    /// <inheritdoc/>
    protected override void OnDisconnected() => _isWaiting = false;

    /// <inheritdoc/>
    protected override void Act()
    {
        if (_isWaiting || World.IsHealing || World.ChooseTopic(Random) is not { NeedsId: false, IsCompacted: false } topic)
        {
            return;
        }

        var partition = Random.Next(topic.Partitions);
        var history = World.GetHistory(topic.Id, partition, topic.Name);
        var timestamp = history.PickTimestamp(Random);
        var (start, end) = World.FindReplica(topic.Id, partition) is { } replica
            ? (replica.View.LogStartOffset, replica.View.HighWatermark)
            : (0, 0);
        var losses = history.Losses;
        _isWaiting = true;
        var request = new ListOffsetsRequest
        {
            ReplicaId = -1,
            Topics =
            [
                new()
                {
                    Name = topic.Name,
                    Partitions =
                    [
                        new()
                        {
                            PartitionIndex = partition,
                            CurrentLeaderEpoch = -1,
                            Timestamp = timestamp,
                        },
                    ],
                },
            ],
        };
        Call<ListOffsetsResponse>(request, Version, reply =>
        {
            _isWaiting = false;
            var result = reply.Topics[0].Partitions[0];
            World.Trace.Log(World.Clock.MonotonicUs, $"{Name}: {result.ErrorCode}, {result.Offset} for {timestamp} in {history.Name}");
            if (result.ErrorCode == ErrorCode.None && history.Losses == losses)
            {
                history.VerifyLookup(timestamp, result.Timestamp, result.Offset, start, end);
            }

            Invariant.ExpectedErrors.Require(
                result.ErrorCode
                    is ErrorCode.None
                        or ErrorCode.NotLeaderOrFollower
                        or ErrorCode.KafkaStorageError
                        or ErrorCode.OffsetNotAvailable
                    || World.MayBeMissing(topic),
                $"{Name}: {result.ErrorCode} for {history.Name}"
            );
        });
    }
}
