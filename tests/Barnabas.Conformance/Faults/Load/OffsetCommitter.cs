using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Conformance.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Conformance.Faults.Load;

/// <summary>Commits increasing offsets for a group without members, with several requests in flight.</summary>
internal sealed class OffsetCommitter(string group, string topic, Randomness random) : LoadActor($"group {group}", random)
{
    private const short Version = 8;
    private const int MaxInFlightRequests = 4;
    private long _lastSent;
    private long _lastAcknowledged = -1;

    /// <inheritdoc/>
    public override void Verify(WireClient connection, DurabilityGuarantee promise)
    {
        if (_lastSent == 0)
        {
            return;
        }

        var request = new OffsetFetchRequest { GroupId = group, Topics = [new() { Name = topic, PartitionIndexes = [0] }] };
        var response = Polling.Retry(
            () => connection.Call<OffsetFetchResponse>(request, 7),
            response => IsCoordinatorUnavailable(response.ErrorCode)
        );
        var partition = response.Topics[0].Partitions[0];
        CheckSuccess(partition.ErrorCode, "offset fetch");
        DataLossException.ThrowUnless(
            partition.CommittedOffset <= _lastSent && (partition.CommittedOffset >= _lastAcknowledged || promise.MayLose),
            $"{Name}: the committed offset is {partition.CommittedOffset}, last acknowledged {_lastAcknowledged}, last sent {_lastSent}"
        );
        _lastAcknowledged = partition.CommittedOffset;
    }

    /// <inheritdoc/>
    protected override void RunLoop(WireClient connection)
    {
        var inFlight = new Queue<long>();
        FindCoordinator(connection);
        while (true)
        {
            while (inFlight.Count < MaxInFlightRequests)
            {
                _lastSent += 1 + Random.Next(5);
                inFlight.Enqueue(_lastSent);
                connection.Send(CreateRequest(_lastSent), Version);
                OnRequestSent();
            }

            var error = connection.Receive<OffsetCommitResponse>(Version).Topics[0].Partitions[0].ErrorCode;
            var offset = inFlight.Dequeue();
            CheckSuccess(error, $"committing {offset}");
            _lastAcknowledged = offset;
            OnResponseReceived();
        }
    }

    // FindCoordinator creates the offsets topic if it does not exist yet.
    private void FindCoordinator(WireClient connection)
    {
        var error = Polling.Retry(
            () => connection.Call<FindCoordinatorResponse>(new FindCoordinatorRequest { Key = group }, 3).ErrorCode,
            IsCoordinatorUnavailable
        );
        CheckSuccess(error, "coordinator lookup");
        error = Polling.Retry(
            () => connection.Call<OffsetCommitResponse>(CreateRequest(_lastSent), Version).Topics[0].Partitions[0].ErrorCode,
            IsCoordinatorUnavailable
        );
        CheckSuccess(error, "first commit");
    }

    private static bool IsCoordinatorUnavailable(ErrorCode error) =>
        error is ErrorCode.CoordinatorLoadInProgress or ErrorCode.NotCoordinator or ErrorCode.CoordinatorNotAvailable;

    private OffsetCommitRequest CreateRequest(long offset) =>
        new()
        {
            GroupId = group,
            MemberId = "",
            Topics =
            [
                new()
                {
                    Name = topic,
                    Partitions =
                    [
                        new()
                        {
                            PartitionIndex = 0,
                            CommittedOffset = offset,
                            CommittedMetadata = "",
                        },
                    ],
                },
            ],
        };
}
