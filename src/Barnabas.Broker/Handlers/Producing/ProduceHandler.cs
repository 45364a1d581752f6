using System.Text;
using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Handlers.Partitions;
using Barnabas.Broker.Network;
using Barnabas.Broker.Quotas;
using Barnabas.Broker.Security.Authorization;
using Barnabas.Broker.Traffic;
using Barnabas.Broker.Writing;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Cluster.Topics;
using Barnabas.Messages;
using Barnabas.Messages.Views;
using Barnabas.Protocol.Records;

namespace Barnabas.Broker.Handlers.Producing;

/// <summary>
/// Handles Produce. Validates every batch on the I/O loop, or on the background pool if decompressing it is expensive, and passes the
/// batches to the shards of their partitions.
/// </summary>
/// <param name="partitions">Resolves partitions.</param>
/// <param name="backgroundLoops">Loops on the background pool. Their number limits how many expensive requests are validated
/// concurrently.</param>
/// <param name="clock">Read once per request.</param>
/// <param name="verifier">Verifies transactional batches with the coordinator.</param>
/// <param name="validatesCompressedRecords">Returns whether <c>barnabas.produce.check</c> is currently <c>records</c>.</param>
/// <param name="traffic">The per-topic traffic counters, or null if metrics are disabled.</param>
/// <param name="producers">Limits the producer state, or null for no limit.</param>
internal sealed class ProduceHandler(
    PartitionFinder partitions,
    Loop[] backgroundLoops,
    IClock clock,
    TransactionVerifier verifier,
    Func<bool> validatesCompressedRecords,
    BrokerTraffic? traffic = null,
    ProducerMeter? producers = null
) : IRequestHandler
{
    private readonly WorkPool<ProduceOperation> _pool = CreatePool(partitions, new FailedBatches(), traffic, producers);
    private readonly AppendValidator _validator = new(clock, validatesCompressedRecords);
    private uint _nextBackgroundLoop;

    /// <inheritdoc/>
    public ApiKey Key => ApiKey.Produce;

    /// <inheritdoc/>
    public void Handle(Request request)
    {
        var view = ProduceRequestView.Parse(request.Body, 0, request.ApiVersion);
        var purpose = BrokerClientId.FindPurpose(request.ClientId, partitions.Image);
        if (request.Allowance is not null && purpose is BrokerClientId.Releases)
        {
            request.ExemptIfBroker();
        }

        var work = _pool.Rent();
        work.Begin(request, view);
        Read(view, work, purpose);
        if (_validator.TryFinishInline(work.Parts))
        {
            work.Append();
        }
        else
        {
            FinishInBackground(work);
        }
    }

    private static WorkPool<ProduceOperation> CreatePool(
        PartitionFinder partitions,
        FailedBatches failed,
        BrokerTraffic? traffic,
        ProducerMeter? producers
    ) => new(pool => new ProduceOperation(pool, partitions, failed, traffic, producers));

    private void FinishInBackground(ProduceOperation work)
    {
        var request = work.Request;
        var loop = backgroundLoops[Interlocked.Increment(ref _nextBackgroundLoop) % (uint)backgroundLoops.Length];
        loop.Post(
            new BackgroundValidation(_validator, work.Parts, loop)
            {
                ChargedRequest = request,
                ReportFailure = error => request.Connection.ReportFailure(request, error),

                // The append continues on the connection's loop, because only an I/O loop may run an idle shard's turn inline.
                Done = () => request.Loop.Post(new ActionTask(work.Append)),
            }
        );
    }

    private void Read(in ProduceRequestView view, ProduceOperation work, string? brokerPurpose)
    {
        var nowMs = clock.WallMs;
        var acksError = view.Acks is < -1 or > 1 ? ErrorCode.InvalidRequiredAcks : ErrorCode.None;
        var transaction = new ProduceTransactionState(view, verifier);
        var failure = ErrorCode.None;
        string? failureMessage = null;
        var permissions = GetPermissions(work.Request);
        var isForwarded = brokerPurpose is not null && permissions?.IsAllowed(AclOperationCode.ClusterAction) != false;
        var isRelease = brokerPurpose is BrokerClientId.Releases;
        FindReplicas(view, work);
        var cursor = view.Cursor();
        var next = 0;
        while (cursor.NextTopic())
        {
            var isDenied =
                permissions is not null
                && work.GetTopicName(cursor.PartitionCount > 0 ? work.Parts[next] : null, cursor) is { } name
                && !permissions.Authorize(AclOperationCode.Write, ResourceKind.Topic, name);
            while (cursor.NextPartition())
            {
                var part = work.Parts[next++];
                work.PrefetchAfter(next);
                var records = work.Body.Slice(cursor.RecordsOffset, Math.Max(0, cursor.RecordsLength));
                var frame = BatchFrame.Read(records, view.Version);
                if (failure == ErrorCode.None && (frame.FailsRequest || IsUnauthorizedTransaction(frame, view, permissions)))
                {
                    failure = frame.FailsRequest ? frame.Error : ErrorCode.TransactionalIdAuthorizationFailed;
                    failureMessage = frame.Message;
                }

                var denial =
                    isDenied || permissions is null ? null : ScheduleRules.AuthorizeProduce(permissions, part.Replica?.State.Config);
                var error =
                    isDenied || denial is not null
                        ? ErrorCode.TopicAuthorizationFailed
                        : ValidatePartition(frame, part.Replica, work.GetTopicName(part, cursor), cursor.Partition, acksError);
                if (error != ErrorCode.None)
                {
                    work.Reject(part, cursor, records, error, denial);
                    continue;
                }

                part.Batch = work.GetBatchBytes(cursor.RecordsOffset, frame.SizeBytes);
                if (frame.IsTransactional)
                {
                    part.Check = transaction.AddBatch(part.Batch.Span);
                }

                part.IsForwarded = isForwarded;
                part.NeedsFinalRejection = isRelease && !frame.IsTransactional;
                part.MayUseDiskReserve = part.Replica!.State.Config.MayUseDiskReserve && IsFromBroker(work.Request, permissions);
                _validator.Begin(part, nowMs);
            }
        }

        if (failure == ErrorCode.None && transaction.HasMultipleProducers)
        {
            failure = ErrorCode.InvalidProducerIdMapping;
            failureMessage = ProduceTransactionState.MultipleProducersMessage;
        }

        if (failure == ErrorCode.None && transaction.NeedsVerification)
        {
            work.EnableVerification(verifier);
        }

        if (failure != ErrorCode.None)
        {
            foreach (var part in work.Parts)
            {
                part.Reject(failure, failureMessage);
            }
        }
    }

    // This is a pass of its own, so that the processor can load each replica while it looks up the following ones.
    private void FindReplicas(in ProduceRequestView view, ProduceOperation work)
    {
        var localReplicas = partitions.LocalReplicas;
        var cursor = view.Cursor();
        while (cursor.NextTopic())
        {
            _ =
                view.Version >= ProduceOperation.FirstVersionById
                    ? localReplicas.TryFind(cursor.TopicId, out var topic)
                    : localReplicas.TryFind(cursor.TopicName, out topic);
            while (cursor.NextPartition())
            {
                (work.AddPart().Replica = topic?.Find(cursor.Partition))?.Prefetch(0);
            }
        }
    }

    // The checks are in Kafka's order, which determines the error code if several fail. The replica repeats the leadership check, because
    // the leader may change before the append.
    private ErrorCode ValidatePartition(in BatchFrame frame, Replica? replica, string? topic, int partition, ErrorCode acksError)
    {
        var missingReplicaError = replica is null ? partitions.GetMissingReplicaError(topic, partition) : ErrorCode.None;
        if (missingReplicaError is ErrorCode.UnknownTopicId or ErrorCode.UnknownTopicOrPartition)
        {
            return missingReplicaError;
        }

        if (frame.Error != ErrorCode.None || acksError != ErrorCode.None)
        {
            return frame.Error != ErrorCode.None ? frame.Error : acksError;
        }

        // Coordinators can replay only the records that they wrote, so clients may not produce to internal topics.
        if (TopicNames.IsInternal(topic!))
        {
            return ErrorCode.InvalidTopicException;
        }

        // A leader that is moving is checked again when its switch has ended.
        var error = replica?.CheckLeader(-1) ?? missingReplicaError;
        return error == ErrorCode.NotLeaderOrFollower && replica is { Switch: not null, State.IsLeader: true } ? ErrorCode.None : error;
    }

    // A transactional batch fails the whole request if the request has no transactional ID, or one that the client may not use.
    private static bool IsUnauthorizedTransaction(in BatchFrame frame, in ProduceRequestView view, Permissions? permissions) =>
        frame.IsTransactional
        && (
            !view.HasTransactionalId
            || permissions?.Authorize(AclOperationCode.Write, ResourceKind.TransactionalId, Encoding.UTF8.GetString(view.TransactionalId))
                == false
        );

    // Without an authorizer, a client could claim a broker's client ID, but it could then also change the reserve.
    private static bool IsFromBroker(Request request, Permissions? permissions) =>
        request.ClientId.StartsWith("broker-"u8)
        && request.ClientId.EndsWith("-tiering"u8)
        && permissions?.IsAllowed(AclOperationCode.ClusterAction) != false;

    private static Permissions? GetPermissions(Request request) => request.Connection.Listener.Handlers.Authorizer?.GetPermissions(request);
}
