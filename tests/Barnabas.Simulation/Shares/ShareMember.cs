using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Shares.Delivery;
using Barnabas.Messages;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Clusters;

namespace Barnabas.Simulation.Shares;

/// <summary>
/// A share consumer of one partition. It accepts most records, and releases, rejects, renews or abandons the others. After any error, it
/// opens a new session under a new member ID, with any broker that believes to lead. Owned by its loop.
/// </summary>
internal sealed class ShareMember(ShareWorkload shares, int number, int partition, Randomness random)
    : ClusterClient(shares.Cluster, shares.Cluster.Connections, random)
{
    private readonly List<(long Offset, bool IsGap)> _held = [];
    private int _node,
        _epoch,
        _sessions;

    /// <inheritdoc/>
    public override bool IsDone => _node == 0;

    /// <summary>Describes a delivery that overlapped with one of this member's locks, unless its session had ended by then.</summary>
    public string? Overlap { get; set; }

    private ShareLedger Ledger => shares.Ledgers[partition];

    /// <inheritdoc/>
    public override string ToString() => $"member-{number}-{_sessions}";

    /// <inheritdoc/>
    protected override void SendNext()
    {
        if (!shares.IsConsuming)
        {
            EndSession();
            Backoff();
        }
        else if (_node == 0)
        {
            var node = RandomNode;
            _node = Ledger.Observe(node).LeaderEpoch is null ? 0 : node;
            Backoff();
        }
        else if (_held.Count > 0 && !Random.Chance(0.2))
        {
            Acknowledge();
        }
        else
        {
            Fetch();
        }
    }

    private void Fetch()
    {
        var (origin, overlap) = (Ledger.Observe(_node), Overlap);
        var request = new ShareFetchRequest
        {
            GroupId = ShareWorkload.Group,
            MemberId = ToString(),
            ShareSessionEpoch = _epoch++,
            MaxWaitMs = _held.Count > 0 ? 0 : 300,
            MinBytes = 1,
            MaxBytes = 50 + Random.Next(shares.MaxFetchBytes),
            MaxRecords = 1 + Random.Next(20),
            BatchSize = 5,
            ShareAcquireMode = (sbyte)Random.Next(2),
            Topics = [new() { TopicId = World.TopicId, Partitions = [new() { PartitionIndex = partition }] }],
        };
        Send<ShareFetchResponse>(_node, request, response =>
        {
            var result = response?.Responses is [{ Partitions: [var only] }] ? only : new ShareFetchResponse.PartitionData();
            if (Continue(response?.ErrorCode, result.ErrorCode, overlap))
            {
                var batches = LoggedBatch.Read(result.Records, ToString());
                foreach (var range in result.AcquiredRecords)
                {
                    World.Log(
                        $"{this} acquires {range.FirstOffset}-{range.LastOffset} of partition {partition}, delivery {range.DeliveryCount}"
                    );
                    for (var offset = range.FirstOffset; offset <= range.LastOffset; offset++)
                    {
                        var batch = batches.Find(batch => batch.Offsets.Contains(offset));
                        Invariant.EveryRecordFinished.Require(
                            batch is not null || Ledger.Log.MayBeGone(offset),
                            $"{this} acquires offset {offset} without its record"
                        );
                        Ledger.OnDelivered(this, origin, offset, range.DeliveryCount, hasRecord: batch is not null);
                        _held.RemoveAll(record => record.Offset == offset);
                        _held.Add((offset, batch?.IsControl != false));
                    }
                }
            }

            Backoff();
        });
    }

    private void Acknowledge()
    {
        var (overlap, isClosing) = (Overlap, Random.Chance(0.03));
        var decisions = _held.OrderBy(record => record.Offset).Select(record => (record.Offset, Type: Decide(record.IsGap))).ToList();
        foreach (var (offset, type) in decisions.Where(decision => decision.Type != AcknowledgeType.Renew || isClosing))
        {
            Ledger.OnGivenUp(this, offset, type);
            _held.RemoveAll(record => record.Offset == offset);
        }

        decisions.RemoveAll(decision => decision.Type is null);
        var batches = decisions.ConvertAll(decision => new ShareAcknowledgeRequest.AcknowledgementBatch
        {
            FirstOffset = decision.Offset,
            LastOffset = decision.Offset,
            AcknowledgeTypes = [(sbyte)decision.Type!],
        });
        var request = new ShareAcknowledgeRequest
        {
            GroupId = ShareWorkload.Group,
            MemberId = ToString(),
            ShareSessionEpoch = isClosing ? -1 : _epoch++,
            IsRenewAck = true,
            Topics =
            [
                new() { TopicId = World.TopicId, Partitions = [new() { PartitionIndex = partition, AcknowledgementBatches = batches }] },
            ],
        };
        Send<ShareAcknowledgeResponse>(_node, request, response =>
        {
            var error = response?.Responses is [{ Partitions: [var result] }] ? result.ErrorCode : ErrorCode.None;
            World.Log($"{this} acknowledges {string.Join(' ', decisions)} of partition {partition}: {response?.ErrorCode}, {error}");
            if (Continue(response?.ErrorCode, error, overlap))
            {
                decisions
                    .FindAll(decision => decision.Type is AcknowledgeType.Accept or AcknowledgeType.Reject or AcknowledgeType.Gap)
                    .ForEach(decision => Ledger.OnConfirmed(decision.Offset));
                if (isClosing)
                {
                    EndSession();
                }
            }

            Backoff();
        });
    }

    // Null leaves the record to its lock timeout.
    private AcknowledgeType? Decide(bool isGap) =>
        isGap ? AcknowledgeType.Gap
        : !World.IsWriting ? AcknowledgeType.Accept
        : Random.Next(100) switch
        {
            < 75 => AcknowledgeType.Accept,
            < 85 => AcknowledgeType.Release,
            < 90 => AcknowledgeType.Reject,
            < 98 => AcknowledgeType.Renew,
            _ => null,
        };

    /// <summary>Returns whether a response has no error. Otherwise ends the session.</summary>
    private bool Continue(ErrorCode? error, ErrorCode partitionError, string? overlap)
    {
        Invariant.SingleHolder.Require(error != ErrorCode.None || overlap is null, $"{overlap}");
        var isExpectedReadError = World.Corrupted.Contains($"{World.FaultedTopic}-{partition}")
            ? partitionError is ErrorCode.KafkaStorageError or ErrorCode.CorruptMessage
            : partitionError == ErrorCode.KafkaStorageError && World.IsNearShortage;
        Invariant.ExpectedErrors.Require(
            error is null or ErrorCode.None or ErrorCode.ShareSessionNotFound
                && (isExpectedReadError ? ErrorCode.None : partitionError)
                    is ErrorCode.None
                        or ErrorCode.NotLeaderOrFollower
                        or ErrorCode.InvalidRecordState
                        or ErrorCode.InvalidRequest
                        or ErrorCode.UnknownTopicOrPartition
                        or ErrorCode.CoordinatorNotAvailable,
            $"{this} on node {_node}: {error}, {partitionError}"
        );
        if (error == ErrorCode.None && partitionError == ErrorCode.None)
        {
            return true;
        }

        EndSession();
        return false;
    }

    private void EndSession()
    {
        _held.ForEach(record => Ledger.OnGivenUp(this, record.Offset, null));
        _held.Clear();
        (_node, _epoch, Overlap) = (0, 0, null);
        _sessions++;
    }
}
