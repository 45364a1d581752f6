using System.Text;
using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Handlers.Partitions;
using Barnabas.Broker.Metrics;
using Barnabas.Broker.Network;
using Barnabas.Broker.Replication;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Replication;
using Barnabas.Log;
using Barnabas.Messages;
using Barnabas.Messages.Views;
namespace Barnabas.Broker.Handlers.Fetching;

/// <summary>
/// Handles Fetch for consumers and followers. Finds or creates the fetch session, applies the request's changes to it, and delegates
/// reading and waiting to <see cref="FetchWork"/>.
/// </summary>
/// <param name="partitions">Resolves partitions.</param>
/// <param name="sessions">The fetch sessions of this broker.</param>
/// <param name="cold">Reads records that are not in the page cache.</param>
/// <param name="responseBytesMax">The value of <c>fetch.max.bytes</c>.</param>
/// <param name="outside">Called in a shard's turn when a follower outside the ISR may have caught up.</param>
/// <param name="choosesNearest">Whether consumers are redirected to a replica in their rack.</param>
/// <param name="sending">Throttles the data sent to followers, or null for no limit.</param>
/// <param name="traffic">The per-topic traffic counters, or null if metrics are disabled.</param>
internal sealed class FetchHandler(
    PartitionFinder partitions, FetchSessionCache sessions, ColdReads cold, int responseBytesMax, Action<Replica> outside,
    bool choosesNearest = false, ReplicationThrottle? sending = null, BrokerTraffic? traffic = null)
    : IRequestHandler
{
    private const int FinalEpoch = -1;
    private const int InitialEpoch = 0;
    private const sbyte ReadCommitted = 1;

    // The first version in which a consumer can be redirected to a follower (KIP-392).
    private const short FirstVersionWithRack = 11;
    private readonly WorkPool<FetchWork> _pool = new(pool => new FetchWork(pool, partitions, sessions, cold, traffic));

    /// <inheritdoc/>
    public ApiKey Key => ApiKey.Fetch;

    /// <inheritdoc/>
    public void Handle(Request request)
    {
        var view = FetchRequestView.Parse(request.Body, 0, request.ApiVersion);
        if (view.ReplicaId >= 0)
        {
            request.ExemptNode();
        }

        var work = _pool.Rent();
        var limit = view.ReplicaId >= 0 ? ReadLimit.LogEnd
            : view.IsolationLevel == ReadCommitted ? ReadLimit.LastStable
            : ReadLimit.HighWatermark;

        // A response larger than the quota's burst size would be throttled forever.
        var bytesMax = Math.Min(Math.Min(view.MaxBytes, responseBytesMax), request.Allowance?.Fetched?.AtOnceMax ?? int.MaxValue);
        work.Begin(request, view.MaxWaitMs, Math.Min(view.MinBytes, bytesMax), bytesMax, limit);
        if (view.ReplicaId < 0 && request.ApiVersion >= FirstVersionWithRack)
        {
            work.ReadFollowers(choosesNearest && view.RackId.Length > 0
                ? new ConsumerPlace(Encoding.UTF8.GetString(view.RackId), request.Connection.Listener.Name) : null);
        }

        var error = Choose(view, work);
        if (error != ErrorCode.None)
        {
            work.Refuse(error);
            return;
        }

        if (view.IsolationLevel is < 0 or > ReadCommitted && work.FindsAny())
        {
            work.Refuse(view, ErrorCode.UnknownServerError);
            return;
        }

        if (view.ReplicaId >= 0)
        {
            work.Serve((view.ReplicaId, view.ReplicaEpoch), sending is { IsOn: true } ? sending : null, outside);
            return;
        }

        work.Serve();
    }

    private ErrorCode Choose(in FetchRequestView view, FetchWork work)
    {
        if (view.SessionEpoch is FinalEpoch or InitialEpoch)
        {
            if (view.SessionId != 0)
            {
                sessions.Remove(view.SessionId);
            }

            var made = view.SessionEpoch == InitialEpoch && view.TopicCount > 0 ? sessions.TryCreate(view.Version >= 13) : null;
            work.UseSession(made, isIncremental: false);
            Take(view, work, made);
            return ErrorCode.None;
        }

        var session = sessions.Find(view.SessionId);
        if (session is null)
        {
            return ErrorCode.FetchSessionIdNotFound;
        }

        if (!session.TryEnter())
        {
            return ErrorCode.InvalidFetchSessionEpoch;
        }

        if (session.Epoch != view.SessionEpoch || session.UsesTopicIds != view.Version >= 13)
        {
            session.Leave();
            return session.Epoch != view.SessionEpoch ? ErrorCode.InvalidFetchSessionEpoch : ErrorCode.FetchSessionTopicIdError;
        }

        session.AdvanceEpoch();
        Take(view, work, session);
        Forget(view, session);
        work.UseSession(session, isIncremental: true);
        return ErrorCode.None;
    }

    private static void Take(in FetchRequestView view, FetchWork work, FetchSession? session)
    {
        var cursor = view.Cursor();
        while (cursor.NextTopic())
        {
            while (cursor.NextPartition())
            {
                var wanted = session is null
                    ? work.AddOwn(cursor.TopicId, cursor.TopicName, cursor.Partition)
                    : session.Want(cursor.TopicId, cursor.TopicName, cursor.Partition);
                wanted.FetchOffset = cursor.FetchOffset;
                wanted.LastFetchedEpoch = cursor.LastFetchedEpoch;
                wanted.CurrentLeaderEpoch = cursor.CurrentLeaderEpoch;
                wanted.BytesMax = cursor.PartitionMaxBytes;
                wanted.FollowersStart = cursor.LogStartOffset;
            }
        }
    }

    private static void Forget(in FetchRequestView view, FetchSession session)
    {
        var cursor = view.ForgottenCursor();
        while (cursor.NextTopic())
        {
            while (cursor.NextPartition())
            {
                session.Forget(cursor.TopicId, cursor.TopicName, cursor.Partition);
            }
        }
    }
}
