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
/// Fetch for consumers and followers: finds or makes the session, takes in what the request changes of it, and leaves the reading and waiting to
/// <see cref="FetchWork"/>.
/// </summary>
/// <param name="partitions">Where partitions are found.</param>
/// <param name="sessions">The sessions of this broker.</param>
/// <param name="cold">Reads what is not in memory.</param>
/// <param name="responseBytesMax"><c>fetch.max.bytes</c>.</param>
/// <param name="outside">Told in a shard's turn of a partition with a follower that is not in sync, and may have come so far.</param>
/// <param name="choosesNearest">True where consumers are sent to a replica in their rack.</param>
/// <param name="sending">Limits what followers get; null for no limit.</param>
/// <param name="traffic">Counts for each topic; null where nobody can ask for it.</param>
internal sealed class FetchHandler(
    PartitionFinder partitions, FetchSessionCache sessions, ColdReads cold, int responseBytesMax, Action<Replica> outside,
    bool choosesNearest = false, ReplicationThrottle? sending = null, BrokerTraffic? traffic = null)
    : IRequestHandler
{
    private const int FinalEpoch = -1;
    private const int InitialEpoch = 0;
    private const sbyte ReadCommitted = 1;

    // From this version on a consumer may be sent to a follower (KIP-392).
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

        // More than that never fits into a quota, and would be put off for ever.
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
