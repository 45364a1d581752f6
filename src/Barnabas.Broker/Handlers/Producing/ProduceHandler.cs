using System.Text;
using Barnabas.Base;
using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Handlers.Partitions;
using Barnabas.Broker.Network;
using Barnabas.Broker.Quotas;
using Barnabas.Broker.Security.Authorization;
using Barnabas.Broker.Traffic;
using Barnabas.Cluster;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Schedules;
using Barnabas.Cluster.Security.Authorization;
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
internal sealed class ProduceHandler(
    PartitionFinder partitions,
    Loop[] backgroundLoops,
    IClock clock,
    TransactionVerifier verifier,
    Func<bool> validatesCompressedRecords,
    BrokerTraffic? traffic = null
) : IRequestHandler
{
    /// <summary>The maximum estimated time to decompress one request's batches on an I/O loop, where it delays other connections.</summary>
    private const int MaxInlineUs = 1_000;

    /// <summary>
    /// The maximum decompressed size of a batch on an I/O loop. The fastest codec needs half a millisecond for this size.
    /// </summary>
    private const int MaxInlineDecompressedBytes = 4 << 20;

    private readonly WorkPool<ProduceOperation> _pool = new(pool => new ProduceOperation(pool, partitions, traffic));
    private uint _nextBackgroundLoop;

    /// <inheritdoc/>
    public ApiKey Key => ApiKey.Produce;

    private long NowMs => clock.WallMs;

    /// <inheritdoc/>
    public void Handle(Request request)
    {
        var view = ProduceRequestView.Parse(request.Body, 0, request.ApiVersion);
        var isRelease = ReleaseClientId.IsValid(request.ClientId, partitions.Image);
        if (request.Allowance is not null && isRelease)
        {
            request.ExemptIfBroker();
        }

        var work = _pool.Rent();
        work.Begin(request, view);
        Read(view, work, isRelease);
        if (!TryValidateInline(work))
        {
            backgroundLoops[Interlocked.Increment(ref _nextBackgroundLoop) % (uint)backgroundLoops.Length]
                .Post(new BackgroundValidationTask(this, work));
            return;
        }

        work.Append();
    }

    /// <summary>
    /// Validates the compressed batches on the current loop. Returns false if any batch is too expensive and must be validated on the
    /// background pool.
    /// </summary>
    private bool TryValidateInline(ProduceOperation work)
    {
        var estimatedUs = 0;
        foreach (var part in work.Parts)
        {
            estimatedUs += part.Work switch
            {
                BatchWork.None => 0,
                BatchWork.Decompress => BatchCheck.EstimateDecompressionUs(part.Header),
                _ => MaxInlineUs,
            };
            if (estimatedUs >= MaxInlineUs)
            {
                return false;
            }
        }

        foreach (var part in work.Parts)
        {
            if (part.Work == BatchWork.Decompress && !TryDecompressAndValidate(part, NowMs, MaxInlineDecompressedBytes))
            {
                return false;
            }
        }

        return true;
    }

    private void Read(in ProduceRequestView view, ProduceOperation work, bool isRelease)
    {
        var nowMs = NowMs;
        var acksError = view.Acks is < -1 or > 1 ? ErrorCode.InvalidRequiredAcks : ErrorCode.None;
        var transaction = new ProduceTransactionState(view, verifier);
        var failure = ErrorCode.None;
        string? failureMessage = null;
        var permissions = GetPermissions(work.Request);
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

                var error =
                    isDenied || (permissions is not null && IsTargetDenied(part.Replica, permissions))
                        ? ErrorCode.TopicAuthorizationFailed
                        : ValidatePartition(frame, part.Replica, work.GetTopicName(part, cursor), cursor.Partition, acksError);
                if (error != ErrorCode.None)
                {
                    part.Reject(
                        error,
                        error == ErrorCode.TopicAuthorizationFailed && !isDenied
                            ? "Producing to a schedule topic also requires the Write permission on its target."
                            : null
                    );
                    continue;
                }

                part.Batch = work.GetBatchBytes(cursor.RecordsOffset, frame.SizeBytes);
                if (frame.IsTransactional)
                {
                    part.Check = transaction.AddBatch(part.Batch.Span);
                }

                part.NeedsFinalRejection = isRelease && !frame.IsTransactional;
                var rules = CreateRules(part.Replica!, nowMs);
                ApplyResult(part, BatchCheck.Check(part.Batch.Span, rules), rules);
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
        return TopicNames.IsInternal(topic!) ? ErrorCode.InvalidTopicException : replica?.CheckLeader(-1) ?? missingReplicaError;
    }

    // A transactional batch fails the whole request if the request has no transactional ID, or one that the client may not use.
    private static bool IsUnauthorizedTransaction(in BatchFrame frame, in ProduceRequestView view, Permissions? permissions) =>
        frame.IsTransactional
        && (
            !view.HasTransactionalId
            || permissions?.Authorize(AclOperationCode.Write, ResourceKind.TransactionalId, Encoding.UTF8.GetString(view.TransactionalId))
                == false
        );

    // A schedule topic writes to its target on the client's behalf.
    private static bool IsTargetDenied(Replica? replica, Permissions permissions) =>
        replica?.State.Config.Schedule is { } schedule
        && !permissions.Authorize(AclOperationCode.Write, ResourceKind.Topic, schedule.Target);

    private static Permissions? GetPermissions(Request request) => request.Connection.Listener.Handlers.Authorizer?.GetPermissions(request);

    private BatchRules CreateRules(Replica replica, long nowMs)
    {
        var config = replica.State.Config;
        return new BatchRules
        {
            Topic = replica.Partition.Topic,
            Partition = replica.Partition.Partition,
            NowMs = nowMs,
            TimestampType = config.TimestampType,
            TimestampBeforeMaxMs = config.TimestampBeforeMaxMs,
            TimestampAfterMaxMs = config.TimestampAfterMaxMs,
            KeysRequired = (config.Cleanup & Log.CleanupPolicy.Compact) != 0,
            Policy = config.RecordPolicy,
            MaxBatchBytes = config.MaxMessageBytes,
            MaxDecompressedRecordBytes = config.MaxDecompressedMessageBytes,
            StoredCompression = config.StoredCompression,
            StoredCompressionLevel = config.StoredCompressionLevel,
            ValidatesCompressedRecords = validatesCompressedRecords(),
        };
    }

    private static void ApplyResult(PartitionAppend part, in BatchCheckResult result, in BatchRules rules)
    {
        if (part.NeedsFinalRejection && result.Error.IsFinalRejection() && RecordBatchHeader.TryRead(part.Batch.Span, out var header))
        {
            part.Header = header;
            part.DeferredError = result.Error;
            return;
        }

        if (result.Error != ErrorCode.None)
        {
            part.Reject(result.Error, result.Message);
            part.RecordErrors = result.RecordErrors;
            if (result.Error is not (ErrorCode.CorruptMessage or ErrorCode.MessageTooLarge))
            {
                // Kafka returns the log start offset when it rejects records, but not when it rejects a batch without reading its records.
                part.LogStartOffset = part.Replica!.View.LogStartOffset;
            }

            return;
        }

        part.Header = result.Header;
        part.Work = result.Work;
        if (result.Work == BatchWork.None)
        {
            part.Header = result.Stamp(part.Batch.Span, rules);
        }
    }

    private bool TryDecompressAndValidate(PartitionAppend part, long nowMs, int maxDecompressedBytes)
    {
        var rules = CreateRules(part.Replica!, nowMs);
        if (!BatchCheck.TryCheckCompressed(part.Batch.Span, part.Header, rules, maxDecompressedBytes, out var result))
        {
            return false;
        }

        part.Work = BatchWork.None;
        ApplyResult(part, result, rules);
        return true;
    }

    private void ValidateOrRewrite(PartitionAppend part, long nowMs)
    {
        var rules = CreateRules(part.Replica!, nowMs);
        var needsValidationOnly = part.Work == BatchWork.Decompress;
        part.Work = BatchWork.None;
        if (needsValidationOnly)
        {
            ApplyResult(part, BatchCheck.CheckCompressed(part.Batch.Span, part.Header, rules), rules);
            return;
        }

        using var output = new Base.Bytes.ByteWriter(part.Batch.Length + 4096);
        var result = BatchRewriter.Rewrite(part.Batch.Span, part.Header, rules, output);
        if (result.Error != ErrorCode.None)
        {
            ApplyResult(part, result, rules);
            return;
        }

        part.ReplaceBatch(output.Written);
        part.Header = result.Header;
    }

    /// <summary>
    /// Decompresses and validates the batches of one request on the background pool, then resumes the request. Owned by the pool until it
    /// has run.
    /// </summary>
    private sealed class BackgroundValidationTask(ProduceHandler handler, ProduceOperation work) : LoopTask
    {
        public override void Run()
        {
            var nowMs = handler.NowMs;
            foreach (var part in work.Parts)
            {
                if (part.Error == ErrorCode.None && part.Work != BatchWork.None)
                {
                    using var aside = new BackgroundQuotaScope(work.Request);
                    Validate(part, nowMs);
                }
            }

            // The append continues on the connection's loop, because only an I/O loop may run an idle shard's turn inline.
            work.Request.Loop.Post(new ActionTask(work.Append));
        }

        private void Validate(PartitionAppend part, long nowMs)
        {
            try
            {
                handler.ValidateOrRewrite(part, nowMs);
            }
            catch (Exception e) when (ContainedFailures.CanContain(e))
            {
                work.Request.Connection.ReportFailure(work.Request, e);
                part.Reject(ErrorCode.UnknownServerError);
            }
        }
    }
}
