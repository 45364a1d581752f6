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
    private const int WindowMax = 4;
    private long _lastSent;
    private long _lastAcknowledged = -1;

    /// <inheritdoc/>
    public override void Verify(MessageConnection connection, Promise promise)
    {
        if (_lastSent == 0)
        {
            return;
        }

        var request = new OffsetFetchRequest { GroupId = group, Topics = [new() { Name = topic, PartitionIndexes = [0] }] };
        var answer = Patiently.Ask(() => connection.Call<OffsetFetchResponse>(request, 7), answer => IsTooEarly(answer.ErrorCode));
        var partition = answer.Topics[0].Partitions[0];
        CheckDone(partition.ErrorCode, "offset fetch");
        LossException.Unless(
            partition.CommittedOffset <= _lastSent && (partition.CommittedOffset >= _lastAcknowledged || promise.MayLose),
            $"{Name}: the committed offset is {partition.CommittedOffset}, last acknowledged {_lastAcknowledged}, last sent {_lastSent}");
        _lastAcknowledged = partition.CommittedOffset;
    }

    /// <inheritdoc/>
    protected override void Work(MessageConnection connection)
    {
        var onTheirWay = new Queue<long>();
        FindCoordinator(connection);
        while (true)
        {
            while (onTheirWay.Count < WindowMax)
            {
                _lastSent += 1 + Random.Next(5);
                onTheirWay.Enqueue(_lastSent);
                connection.Send(Request(_lastSent), Version);
                HasSent();
            }

            var error = connection.Receive<OffsetCommitResponse>(Version).Topics[0].Partitions[0].ErrorCode;
            var offset = onTheirWay.Dequeue();
            CheckDone(error, $"committing {offset}");
            _lastAcknowledged = offset;
            HasAnswer();
        }
    }

    // FindCoordinator creates the offsets topic if it does not exist yet.
    private void FindCoordinator(MessageConnection connection)
    {
        var error = Patiently.Ask(
            () => connection.Call<FindCoordinatorResponse>(new FindCoordinatorRequest { Key = group }, 3).ErrorCode, IsTooEarly);
        CheckDone(error, "coordinator lookup");
        error = Patiently.Ask(
            () => connection.Call<OffsetCommitResponse>(Request(_lastSent), Version).Topics[0].Partitions[0].ErrorCode, IsTooEarly);
        CheckDone(error, "first commit");
    }

    private static bool IsTooEarly(ErrorCode error) =>
        error is ErrorCode.CoordinatorLoadInProgress or ErrorCode.NotCoordinator or ErrorCode.CoordinatorNotAvailable;

    private OffsetCommitRequest Request(long offset) => new()
    {
        GroupId = group,
        MemberId = "",
        Topics = [new() { Name = topic, Partitions = [new() { PartitionIndex = 0, CommittedOffset = offset, CommittedMetadata = "" }] }],
    };
}
