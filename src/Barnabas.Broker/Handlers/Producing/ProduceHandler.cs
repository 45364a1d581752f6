using System.Text;
using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Handlers.Partitions;
using Barnabas.Broker.Metrics;
using Barnabas.Broker.Network;
using Barnabas.Broker.Quotas;
using Barnabas.Broker.Security.Authorization;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Partitions;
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
/// <param name="slow">Loops on the background pool. Their number limits how many expensive requests are validated concurrently.</param>
/// <param name="clock">Read once per request.</param>
/// <param name="verifier">Verifies transactional batches with the coordinator.</param>
/// <param name="opensCompressed">Returns whether <c>barnabas.produce.check</c> is currently <c>records</c>.</param>
/// <param name="traffic">The per-topic traffic counters, or null if metrics are disabled.</param>
internal sealed class ProduceHandler(
    PartitionFinder partitions, Loop[] slow, IClock clock, TransactionVerifier verifier, Func<bool> opensCompressed,
    BrokerTraffic? traffic = null) : IRequestHandler
{
    /// <summary>The maximum estimated time to decompress one request's batches on an I/O loop, where it delays other connections.</summary>
    private const int LoopUsMax = 1_000;

    /// <summary>
    /// The maximum decompressed size of a batch on an I/O loop. The fastest codec needs half a millisecond for this size.
    /// </summary>
    private const int LoopOpenedBytesMax = 4 << 20;

    private readonly WorkPool<ProduceWork> _pool = new(pool => new ProduceWork(pool, partitions, traffic));
    private uint _nextSlow;

    /// <inheritdoc/>
    public ApiKey Key => ApiKey.Produce;

    private long NowMs => clock.WallMs;

    /// <inheritdoc/>
    public void Handle(Request request)
    {
        var view = ProduceRequestView.Parse(request.Body, 0, request.ApiVersion);
        var work = _pool.Rent();
        work.Begin(request, view);
        Read(view, work);
        if (!TryOpenHere(work))
        {
            slow[Interlocked.Increment(ref _nextSlow) % (uint)slow.Length].Post(new SlowCheck(this, work));
            return;
        }

        work.Append();
    }

    /// <summary>
    /// Validates the compressed batches on the current loop. Returns false if some are too expensive and remain to be validated.
    /// </summary>
    private bool TryOpenHere(ProduceWork work)
    {
        var us = 0;
        foreach (var part in work.Parts)
        {
            us += part.Work switch
            {
                BatchWork.None => 0,
                BatchWork.Open => BatchCheck.OpeningUs(part.Header),
                _ => LoopUsMax,
            };
            if (us >= LoopUsMax)
            {
                return false;
            }
        }

        foreach (var part in work.Parts)
        {
            if (part.Work == BatchWork.Open && !TryOpen(part, NowMs, LoopOpenedBytesMax))
            {
                return false;
            }
        }

        return true;
    }

    private void Read(in ProduceRequestView view, ProduceWork work)
    {
        var nowMs = NowMs;
        var refusalOfAcks = view.Acks is < -1 or > 1 ? ErrorCode.InvalidRequiredAcks : ErrorCode.None;
        var transaction = new TransactionOfRequest(view, verifier);
        var held = partitions.Held;
        var failure = ErrorCode.None;
        string? failureMessage = null;
        var writer = WriterOf(work.Request);
        var cursor = view.Cursor();
        while (cursor.NextTopic())
        {
            var known = view.Version >= ProduceWork.FirstVersionById
                ? held.TryFind(cursor.TopicId, out var topic)
                : held.TryFind(cursor.TopicName, out topic);
            var isForbidden = writer is not null && (topic?.Name ?? work.TopicOf(cursor)) is { } name
                && !writer.May(AccessOperation.Write, ResourceKind.Topic, name);
            while (cursor.NextPartition())
            {
                var part = work.AddPart();
                var records = work.Body.Slice(cursor.RecordsOffset, Math.Max(0, cursor.RecordsLength));
                var frame = BatchFrame.Read(records, view.Version);
                part.Replica = known ? topic!.Find(cursor.Partition) : null;
                if (failure == ErrorCode.None && (frame.FailsRequest || IsStrayTransaction(frame, view, writer)))
                {
                    failure = frame.FailsRequest ? frame.Error : ErrorCode.TransactionalIdAuthorizationFailed;
                    failureMessage = frame.Message;
                }

                var error = isForbidden ? ErrorCode.TopicAuthorizationFailed : PartRefusal(frame, part.Replica, work.TopicOf(part, cursor), cursor.Partition, refusalOfAcks);
                if (error != ErrorCode.None)
                {
                    part.Refuse(error);
                    continue;
                }

                part.Batch = work.Piece(cursor.RecordsOffset, frame.SizeBytes);
                if (frame.IsTransactional)
                {
                    part.Check = transaction.CheckOf(part.Batch.Span);
                }

                var rules = Rules(part.Replica!, nowMs);
                Take(part, BatchCheck.Check(part.Batch.Span, rules), rules);
            }
        }

        if (failure == ErrorCode.None && transaction.HasSeveralProducers)
        {
            failure = ErrorCode.InvalidProducerIdMapping;
            failureMessage = TransactionOfRequest.SeveralProducers;
        }

        if (failure == ErrorCode.None && transaction.IsChecked)
        {
            work.MayAsk(verifier);
        }

        if (failure != ErrorCode.None)
        {
            foreach (var part in work.Parts)
            {
                part.Refuse(failure, failureMessage);
            }
        }
    }

    // The checks are in Kafka's order, which determines the error code if several fail. The replica repeats the leadership check, because
    // the leader may change before the append.
    private ErrorCode PartRefusal(in BatchFrame frame, Replica? replica, string? topic, int partition, ErrorCode refusalOfAcks)
    {
        var absence = replica is null ? partitions.AbsenceOf(topic, partition) : ErrorCode.None;
        if (absence is ErrorCode.UnknownTopicId or ErrorCode.UnknownTopicOrPartition)
        {
            return absence;
        }

        if (frame.Error != ErrorCode.None || refusalOfAcks != ErrorCode.None)
        {
            return frame.Error != ErrorCode.None ? frame.Error : refusalOfAcks;
        }

        // Coordinators can replay only the records that they wrote, so clients may not produce to internal topics.
        return TopicNames.IsInternal(topic!) ? ErrorCode.InvalidTopicException : replica?.CheckLeader(-1) ?? absence;
    }

    // A transactional batch fails the whole request if the request has no transactional ID, or one that the client may not use.
    private static bool IsStrayTransaction(in BatchFrame frame, in ProduceRequestView view, Permissions? writer) =>
        frame.IsTransactional && (!view.HasTransactionalId || writer?.May(
            AccessOperation.Write, ResourceKind.TransactionalId, Encoding.UTF8.GetString(view.TransactionalId)) == false);

    private static Permissions? WriterOf(Request request) => request.Connection.Listener.Handlers.Authorizer?.PermissionsOf(request);

    private BatchRules Rules(Replica replica, long nowMs)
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
            BatchBytesMax = config.MaxMessageBytes,
            OpenedRecordBytesMax = config.MaxDecompressedMessageBytes,
            StoredCompression = config.StoredCompression,
            StoredCompressionLevel = config.StoredCompressionLevel,
            OpensCompressed = opensCompressed(),
        };
    }

    private static void Take(PartitionAppend part, in BatchVerdict verdict, in BatchRules rules)
    {
        if (verdict.Error != ErrorCode.None)
        {
            part.Refuse(verdict.Error, verdict.Message);
            part.RecordErrors = verdict.RecordErrors;
            if (verdict.Error is not (ErrorCode.CorruptMessage or ErrorCode.MessageTooLarge))
            {
                // Kafka returns the log start offset when it rejects records, but not when it rejects a batch without reading its records.
                part.LogStartOffset = part.Replica!.View.LogStartOffset;
            }

            return;
        }

        part.Header = verdict.Header;
        part.Work = verdict.Work;
        if (verdict.Work == BatchWork.None)
        {
            part.Header = verdict.Stamp(part.Batch.Span, rules);
        }
    }

    private bool TryOpen(PartitionAppend part, long nowMs, int openedBytesMax)
    {
        var rules = Rules(part.Replica!, nowMs);
        if (!BatchCheck.TryOpen(part.Batch.Span, part.Header, rules, openedBytesMax, out var verdict))
        {
            return false;
        }

        part.Work = BatchWork.None;
        Take(part, verdict, rules);
        return true;
    }

    private void Open(PartitionAppend part, long nowMs)
    {
        var rules = Rules(part.Replica!, nowMs);
        var isOpened = part.Work == BatchWork.Open;
        part.Work = BatchWork.None;
        if (isOpened)
        {
            Take(part, BatchCheck.Open(part.Batch.Span, part.Header, rules), rules);
            return;
        }

        using var output = new Base.Bytes.ByteWriter(part.Batch.Length + 4096);
        var verdict = BatchRewriter.Rewrite(part.Batch.Span, part.Header, rules, output);
        if (verdict.Error != ErrorCode.None)
        {
            Take(part, verdict, rules);
            return;
        }

        part.OwnBatch(output.Written);
        part.Header = verdict.Header;
    }

    /// <summary>
    /// Decompresses and validates the batches of one request on the background pool, then resumes the request. Owned by the pool until it
    /// has run.
    /// </summary>
    private sealed class SlowCheck(ProduceHandler handler, ProduceWork work) : LoopTask
    {
        public override void Run()
        {
            var nowMs = handler.NowMs;
            foreach (var part in work.Parts)
            {
                if (part.Error == ErrorCode.None && part.Work != BatchWork.None)
                {
                    using var aside = new WorkAside(work.Request);
                    handler.Open(part, nowMs);
                }
            }

            // Return to the connection's loop, which may run idle shards inline. The background pool may not.
            work.Request.Loop.Post(new ActionTask(work.Append));
        }
    }
}
