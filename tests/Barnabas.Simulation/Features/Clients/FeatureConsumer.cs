using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Messages;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Clusters;
using Barnabas.Simulation.Features.Logs;
using Barnabas.Simulation.Replicas;

namespace Barnabas.Simulation.Features.Clients;

/// <summary>
/// Fetches all partitions from any replica, and compares each response with the ledger. Without sessions, it often seeks to old records.
/// With them, it stays near the ends of the logs, where partitions become idle. Owned by its loop.
/// </summary>
internal sealed class FeatureConsumer(FeatureSite site, bool isReadCommitted, bool usesSessions, Randomness random)
    : ClusterClient(site.Cluster, site.Cluster.Connections, random)
{
    private readonly Dictionary<PartitionLedger, long> _positions = [];
    private readonly ConsumerSession[] _sessions = [.. site.Cluster.Hosts.Select(_ => new ConsumerSession())];
    private int _node = 1;

    /// <inheritdoc/>
    public override bool IsDone => true;

    /// <inheritdoc/>
    protected override void SendNext()
    {
        if (World.Checker.IsTopicTruncated)
        {
            return;
        }

        _node = usesSessions && Random.Chance(0.85) ? _node : RandomNode;
        var (node, maxValueBytes) = (_node, site.Plan.MaxValueBytes);
        var request = new FetchRequest
        {
            ReplicaId = -1,
            IsolationLevel = (sbyte)(isReadCommitted ? 1 : 0),
            MaxWaitMs = Random.Next(usesSessions ? 1_000 : 200),
            MinBytes = usesSessions && Random.Chance(0.3) ? 1 + Random.Next(10 * maxValueBytes) : 1,
            MaxBytes = Random.Chance(0.8) ? 1 << 20 : Random.Next(10 * maxValueBytes),
            SessionEpoch = -1,
        };
        request.Topics.AddRange(
            World.Topics.Select(topic => new FetchRequest.FetchTopic
            {
                Topic = topic,
                TopicId = site.GetTopicId(topic),
                Partitions =
                [
                    .. site
                        .Logs.GetAll(topic)
                        .Select(
                            (ledger, partition) =>
                                new FetchRequest.FetchPartition
                                {
                                    Partition = partition,
                                    FetchOffset = ChoosePosition(ledger),
                                    CurrentLeaderEpoch = -1,
                                    PartitionMaxBytes = Random.Next(Random.Chance(0.7) ? 10 * maxValueBytes : 1 << 20),
                                }
                        ),
                ],
            })
        );
        var session = usesSessions ? _sessions[node - 1] : null;
        session?.Reduce(request);
        Send<FetchResponse>(node, request, reply =>
        {
            session?.OnResponse(reply);
            foreach (var topic in World.Checker.IsTopicTruncated ? [] : reply?.Responses ?? [])
            {
                var name = World.Topics.Single(name => site.GetTopicId(name) == topic.TopicId);
                topic.Partitions.ForEach(each => Verify(site.Logs.Get(name, each.PartitionIndex), each, $"a fetch from node {node}"));
            }

            Backoff();
        });
    }

    private long ChoosePosition(PartitionLedger ledger)
    {
        if (!_positions.TryGetValue(ledger, out var position) || position < ledger.DeletedEnd || Random.Chance(0.3))
        {
            position = usesSessions ? ledger.End : ledger.DeletedEnd + Random.Next((int)Math.Max(1, ledger.End - ledger.DeletedEnd));
        }

        return _positions[ledger] = position;
    }

    private void Verify(PartitionLedger ledger, FetchResponse.PartitionData response, string source)
    {
        Invariant.ExpectedErrors.Require(
            response.ErrorCode
                is ErrorCode.None
                    or ErrorCode.NotLeaderOrFollower
                    or ErrorCode.OffsetOutOfRange
                    or ErrorCode.UnknownTopicId
                    or ErrorCode.OffsetNotAvailable
                    or ErrorCode.UnknownTopicOrPartition
                || (response.ErrorCode == ErrorCode.KafkaStorageError && (World.IsNearShortage || _positions[ledger] < ledger.RemoteEnd))
                || (
                    response.ErrorCode is ErrorCode.KafkaStorageError or ErrorCode.CorruptMessage
                    && World.Corrupted.Any($"{ledger}".EndsWith)
                ),
            $"{source} of {ledger} at offset {_positions[ledger]}: {response.ErrorCode}"
        );
        var aborted = response.AbortedTransactions?.ToList() ?? [];
        foreach (var bytes in CommittedLogModel.SplitBatches(response.Records ?? []))
        {
            var batch = LoggedBatch.Read(bytes, source)[0];
            Invariant.FetchResult.Require(
                _positions[ledger] <= batch.LastOffset && batch.LastOffset < ledger.End,
                $"{source} at offset {_positions[ledger]} has {batch}, but {ledger} ends at {ledger.End}"
            );
            ledger.VerifyAbsent(_positions[ledger], batch.BaseOffset, source);
            ledger.Verify(bytes, batch, source);
            _positions[ledger] = batch.LastOffset + 1;

            // A consumer hides the producer's batches from a listed offset up to the next abort marker.
            bool IsListed(FetchResponse.AbortedTransaction each) =>
                each.ProducerId == batch.ProducerId && each.FirstOffset <= batch.BaseOffset;
            aborted.RemoveAll(each => batch is { IsControl: true, IsAbort: true } && IsListed(each));

            // A replica that starts within a transaction does not know its earlier batches.
            if (isReadCommitted && batch is { IsControl: false, Offsets.Length: > 0 } && batch.BaseOffset >= ledger.DeletedEnd)
            {
                var isShown = !aborted.Exists(IsListed);
                Invariant.FetchResult.Require(
                    ledger.Find(batch.BaseOffset)!.Decision == isShown,
                    $"{source} shows {batch} of {ledger} as {(isShown ? "committed" : "aborted")}"
                );
            }
        }
    }
}
