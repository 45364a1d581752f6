using System.Text;
using Barnabas.Base;
using Barnabas.Broker.ColdReading;
using Barnabas.Broker.Handlers.Partitions;
using Barnabas.Broker.Network;
using Barnabas.Broker.Peers;
using Barnabas.Broker.Replication;
using Barnabas.Broker.Security.Authorization;
using Barnabas.Broker.Traffic;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Replication.ReplicaSelection;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Log;
using Barnabas.Messages;
using Barnabas.Messages.Views;

namespace Barnabas.Broker.Handlers.Fetching;

/// <summary>
/// Handles Fetch for consumers and followers. Finds or creates the fetch session, applies the request's changes to it, and delegates
/// reading and waiting to <see cref="FetchOperation"/>.
/// </summary>
/// <param name="partitions">Resolves partitions.</param>
/// <param name="sessions">The fetch sessions of this broker.</param>
/// <param name="background">Reads records that are not in the page cache.</param>
/// <param name="maxResponseBytes">The value of <c>fetch.max.bytes</c>.</param>
/// <param name="onFollowerCaughtUp">Called in a shard's turn when a follower outside the ISR may have caught up.</param>
/// <param name="selectsPreferredReplica">Whether consumers are redirected to a replica in their rack.</param>
/// <param name="leaderThrottle">Throttles the data sent to followers, or null for no limit.</param>
/// <param name="traffic">The per-topic traffic counters, or null to count nothing.</param>
/// <param name="followers">Notes each fetch of a follower, or null.</param>
/// <param name="mayBeReplaced">Returns the value of <see cref="FetchContext.MayBeReplaced"/>.</param>
internal sealed class FetchHandler(
    PartitionFinder partitions,
    FetchSessionCache sessions,
    BackgroundReader background,
    int maxResponseBytes,
    Action<Replica> onFollowerCaughtUp,
    bool selectsPreferredReplica = false,
    ReplicationThrottle? leaderThrottle = null,
    BrokerTraffic? traffic = null,
    FollowerContacts? followers = null,
    Func<bool>? mayBeReplaced = null
) : IRequestHandler
{
    private const int FinalEpoch = -1;
    private const int InitialEpoch = 0;
    private const sbyte ReadCommitted = 1;

    // The first version in which a consumer can be redirected to a follower (KIP-392).
    private const short FirstVersionWithRack = 11;
    private readonly WorkPool<FetchOperation> _pool = new(pool => new FetchOperation(
        pool,
        partitions,
        sessions,
        background,
        traffic,
        onFollowerCaughtUp,
        selectsPreferredReplica
    ));

    /// <inheritdoc/>
    public ApiKey Key => ApiKey.Fetch;

    /// <inheritdoc/>
    public void Handle(Request request)
    {
        var view = FetchRequestView.Parse(request.Body, 0, request.ApiVersion);
        if (view.ReplicaId >= 0)
        {
            request.IsFollowerFetch = true;
            request.ExemptIfBroker();
            followers?.OnFetch(view.ReplicaId);
        }
        else if (view.ReplicaId == RepairFetch.ReplicaId)
        {
            request.ExemptIfBroker();
        }

        var work = _pool.Rent();

        // A response larger than the quota's burst size would be throttled forever.
        var maxBytes = Math.Min(Math.Min(view.MaxBytes, maxResponseBytes), request.Allowance?.Fetched?.MaxBurst ?? int.MaxValue);
        var context = CreateContext(request, view);
        work.Begin(request, view.MaxWaitMs, Math.Min(view.MinBytes, maxBytes), maxBytes, context);
        var error = ResolveSession(request, view, work, context.Permissions);
        if (error != ErrorCode.None)
        {
            work.Reject(error);
            return;
        }

        work.CollectPartitions();
        if (view.IsolationLevel is < 0 or > ReadCommitted && work.AnyPartitionExists)
        {
            work.Reject(view, ErrorCode.UnknownServerError);
            return;
        }

        if (view.ReplicaId >= 0)
        {
            work.ServeFollower(leaderThrottle);
            return;
        }

        work.Serve();
    }

    private FetchContext CreateContext(Request request, in FetchRequestView view)
    {
        var brokers = partitions.Image.Brokers;
        var permissions = request.Connection.Listener.Handlers.Authorizer?.GetPermissions(request);
        if (view.ReplicaId >= 0)
        {
            return new FetchContext(
                ReadLimit.LogEnd,
                (view.ReplicaId, view.ReplicaEpoch),
                ReadsFollowers: false,
                Location: null,
                brokers,
                permissions
            );
        }

        var limit = view.IsolationLevel == ReadCommitted ? ReadLimit.LastStable : ReadLimit.HighWatermark;
        var readsFollowers = request.ApiVersion >= FirstVersionWithRack;
        ConsumerLocation? location =
            readsFollowers && selectsPreferredReplica && view.RackId.Length > 0
                ? new ConsumerLocation(Encoding.UTF8.GetString(view.RackId), request.Connection.Listener.Name)
                : null;
        var isRepair = view.ReplicaId == RepairFetch.ReplicaId && permissions?.IsAllowed(AclOperationCode.ClusterAction) != false;
        return new FetchContext(limit, Follower: default, readsFollowers, location, brokers, permissions)
        {
            IsRepair = isRepair,
            MayBeReplaced = mayBeReplaced?.Invoke() == true,
        };
    }

    private ErrorCode ResolveSession(Request request, in FetchRequestView view, FetchOperation work, Permissions? permissions)
    {
        if (view.SessionEpoch is FinalEpoch or InitialEpoch)
        {
            if (view.SessionId != 0)
            {
                sessions.Remove(view.SessionId);
            }

            var isFollower = view.ReplicaId >= 0 && permissions?.IsAllowed(AclOperationCode.ClusterAction) != false;
            var created =
                view.SessionEpoch == InitialEpoch && view.TopicCount > 0 ? sessions.TryCreate(view.Version >= 13, isFollower) : null;
            ApplyRequestedPartitions(view, work, created);
            if (created is not null && !sessions.TryCharge(created, request, isNew: true))
            {
                created = null;
                ApplyRequestedPartitions(view, work, session: null);
            }

            work.UseSession(created, isIncremental: false);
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
        ApplyRequestedPartitions(view, work, session);
        RemoveForgottenPartitions(view, session);
        if (session.UnchargedBytes != 0 && !sessions.TryCharge(session, request, isNew: false))
        {
            return ErrorCode.FetchSessionIdNotFound;
        }

        work.UseSession(session, isIncremental: true);
        return ErrorCode.None;
    }

    private static void ApplyRequestedPartitions(in FetchRequestView view, FetchOperation work, FetchSession? session)
    {
        var cursor = view.Cursor();
        while (cursor.NextTopic())
        {
            while (cursor.NextPartition())
            {
                var partition = session is null
                    ? work.AddSessionlessPartition(cursor.TopicId, cursor.TopicName, cursor.Partition)
                    : session.GetOrAdd(cursor.TopicId, cursor.TopicName, cursor.Partition);
                partition.FetchOffset = cursor.FetchOffset;
                partition.LastFetchedEpoch = cursor.LastFetchedEpoch;
                partition.CurrentLeaderEpoch = cursor.CurrentLeaderEpoch;
                partition.MaxBytes = cursor.PartitionMaxBytes;
                partition.FollowerLogStartOffset = cursor.LogStartOffset;
            }
        }
    }

    private static void RemoveForgottenPartitions(in FetchRequestView view, FetchSession session)
    {
        var cursor = view.ForgottenCursor();
        while (cursor.NextTopic())
        {
            while (cursor.NextPartition())
            {
                session.Remove(cursor.TopicId, cursor.TopicName, cursor.Partition);
            }
        }
    }
}
