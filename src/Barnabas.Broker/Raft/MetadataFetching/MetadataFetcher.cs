using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Peers;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Raft;
using Barnabas.Cluster.Topics;
using Barnabas.Messages;
using Barnabas.Protocol.Records;

namespace Barnabas.Broker.Raft.MetadataFetching;

/// <summary>How a node reaches the other controllers of its quorum. Immutable.</summary>
/// <param name="Transport">The transport for connections to controllers.</param>
/// <param name="Randomness">Adds jitter to retries.</param>
/// <param name="ClusterId">The ID of this node's cluster.</param>
/// <param name="Servers">The configured controller addresses. The node discovers the leader through them and through the voters in the
/// log.</param>
/// <param name="FetchTimeoutMs"><c>controller.quorum.fetch.timeout.ms</c>.</param>
/// <param name="RetryBackoffMs"><c>controller.quorum.retry.backoff.ms</c>.</param>
public sealed record QuorumPeers(
    ITransport Transport,
    Randomness Randomness,
    string ClusterId,
    IReadOnlyList<HostAndPort> Servers,
    long FetchTimeoutMs,
    long RetryBackoffMs
)
{
    /// <summary>The transport for connections to brokers, whose security settings may differ.</summary>
    public ITransport BrokerTransport { get; init; } = Transport;

    /// <summary><c>controller.quorum.request.timeout.ms</c>: the timeout of votes and other requests between voters.</summary>
    public long RequestTimeoutMs { get; init; } = 2000;

    /// <summary><c>inter.broker.listener.name</c>.</summary>
    public string InterBrokerListener { get; init; } = "PLAINTEXT";

    /// <summary>The SASL credentials for connections to controllers; null without SASL.</summary>
    internal PeerAuthentication? Credentials { get; init; }

    /// <summary><c>controller.quorum.auto.join.enable</c>: whether this controller adds itself to the voters.</summary>
    public bool AutoJoin { get; init; }

    /// <summary>Whether this controller adds itself to the voters of a new cluster. It stays out once an operator removes it.</summary>
    public bool JoinsOnce { get; init; }
}

/// <summary>
/// Replicates the leader's metadata log: appends new records, truncates a diverging tail, and downloads a snapshot if the leader's log
/// starts later. It has one request in flight, and sends the next only once the previous records are durable. A leader change abandons the
/// request in flight. A leader with a different metadata history is rejected before anything changes. Owned by the metadata loop.
/// </summary>
internal sealed class MetadataFetcher
{
    private const int MaxWaitMs = 500,
        MaxBytes = 1 << 20;

    private readonly QuorumContext _context;
    private readonly MetadataExecutor _executor;
    private readonly MetadataWriteRetry _writes;
    private readonly VoterAddresses _voterAddresses;
    private readonly Action _drain;
    private readonly QuorumPeers _peers;
    private readonly PeerConnectionPool _connections;
    private readonly LoopTimer _retryTimer;
    private (int Epoch, int Id) _followed = (-1, -1);
    private HostAndPort? _leader,
        _target;
    private int _nextServerIndex,
        _requestId;
    private SnapshotDownload? _download;
    private bool _isFetching,
        _isWaiting;

    // The leader whose log has been compared with the local log. The comparison is valid only while the connection stays open.
    private (int Epoch, int Id)? _compared;
    private Comparison _comparison;
    private long _catchUpOffset = -1;

    public MetadataFetcher(
        QuorumContext context,
        MetadataExecutor executor,
        MetadataWriteRetry writes,
        QuorumPeers peers,
        VoterAddresses voterAddresses,
        Action drain
    )
    {
        _context = context;
        _executor = executor;
        _writes = writes;
        _voterAddresses = voterAddresses;
        _drain = drain;
        _peers = peers;
        _connections = new PeerConnectionPool(peers.Transport, context.Loop, peers.Randomness, $"raft-client-{Self.Id}")
        {
            Authentication = peers.Credentials,
            Traffic = context.Counters.Traffic,
        };
        _retryTimer = new LoopTimer(context.Loop, EndFetch);
        Search = new LeaderSearch(context, executor, peers);
    }

    private enum Comparison
    {
        /// <summary>No comparison needs to be repeated.</summary>
        Done,

        /// <summary>The leader did not return the batch. Its log may have been shorter, and may grow before the next fetch.</summary>
        Inconclusive,

        /// <summary>The leader's log has since reached the end of the local log, and is being compared again.</summary>
        Repeated,
    }

    /// <summary>Tracks why this node has no leader.</summary>
    public LeaderSearch Search { get; }

    /// <summary>Whether this node has everything that was committed when it first fetched from a leader.</summary>
    public bool HasCaughtUp => _catchUpOffset >= 0 && Raft.HighWatermark >= _catchUpOffset;

    /// <summary>Whether the last response named this node's own ID as the leader.</summary>
    public bool IsNamedLeader { get; private set; }

    /// <summary>The leader's address, or null if it is unknown.</summary>
    public HostAndPort? Leader =>
        !Search.HasConflict
        && (_followed == CurrentLeader ? _leader : FindAddress(Raft.State.LeaderId)) is { } address
        && !Search.IsForeign(address)
            ? address
            : null;

    private ReplicaKey Self => _context.Dependencies.Raft.Self.Key;

    private RaftNode Raft => _context.Node.Raft;

    private (int Epoch, int Id) CurrentLeader => (Raft.State.Epoch, Raft.State.LeaderId);

    /// <summary>Sends the next fetch, unless one is in flight or the log has unsynced records.</summary>
    public void FetchIfIdle()
    {
        if (_isWaiting && _followed != CurrentLeader)
        {
            // The old leader's response would be useless, and may never arrive.
            _isWaiting = _isFetching = false;
            _requestId++;
            DropDownload();
        }

        if (Raft.IsLeader)
        {
            Search.OnLeader();
        }
        else if (!_isFetching && Raft.IsIdle && (_peers.Servers.Count > 0 || _context.HasOtherVoters))
        {
            _isFetching = true;
            var isCompared = _compared == CurrentLeader && _leader is { } leader && _connections.GetConnection(leader).IsOpen;
            var last = isCompared ? null : _context.Node.Replica.Log.ReadLastHeader();
            Send<FetchResponse>(last is { } batch ? CreateComparison(batch) : CreateFetchRequest(), response => OnResponse(response, last));
        }
    }

    /// <summary>Stops fetching and closes the connections.</summary>
    public void Stop()
    {
        _isFetching = true;
        _retryTimer.Cancel();
        Search.Stop();
        _connections.Close();
    }

    // Two different metadata histories can have the same epochs at the same offsets, and a normal fetch would then append one to the other.
    // The first request therefore fetches this node's last batch again, to compare it. It has no replica ID, so that the leader does not
    // mistake the lower offset for this voter's progress.
    private FetchRequest CreateComparison(in RecordBatchHeader last)
    {
        var request = CreateFetchRequest();
        request.ReplicaState.ReplicaId = -1;
        request.MaxWaitMs = 0;
        request.MaxBytes = 1;
        var partition = request.Topics[0].Partitions[0];
        (partition.FetchOffset, partition.LastFetchedEpoch, partition.ReplicaDirectoryId) = (
            last.LastOffset,
            last.PartitionLeaderEpoch,
            Uuid.Zero
        );
        return request;
    }

    private FetchRequest CreateFetchRequest() =>
        new()
        {
            ClusterId = _peers.ClusterId,
            ReplicaState = { ReplicaId = Self.Id },
            MaxWaitMs = MaxWaitMs,
            MaxBytes = MaxBytes,
            Topics =
            [
                new()
                {
                    Topic = TopicNames.ClusterMetadata,
                    TopicId = TopicNames.ClusterMetadataId,
                    Partitions =
                    [
                        new()
                        {
                            CurrentLeaderEpoch = Raft.State.Epoch,
                            FetchOffset = Raft.EndOffset,
                            LastFetchedEpoch = Raft.LastEpoch,
                            ReplicaDirectoryId = Self.DirectoryId,
                            HighWatermark = Raft.HighWatermark,
                        },
                    ],
                },
            ],
        };

    // Sends to the leader or, if its address is unknown, to the next controller that may know it.
    private void Send<TResponse>(IMessage request, Action<TResponse> onResponse)
        where TResponse : class, IMessage<TResponse>
    {
        if (_followed != CurrentLeader)
        {
            (_followed, _leader) = (CurrentLeader, FindAddress(Raft.State.LeaderId));
        }

        var peer = _leader ?? GetNextServer();
        _target = peer;
        var requestId = ++_requestId;
        _isWaiting = true;
        _connections
            .GetConnection(peer)
            .Send(new PeerCall<TResponse>(request, (response, error) => _executor.RunGuarded(() =>
                    {
                        if (error == PeerFailure.Closed || requestId != _requestId)
                        {
                            return;
                        }

                        _isWaiting = false;
                        if (response is null)
                        {
                            if (error == PeerFailure.Refused && peer == _leader)
                            {
                                Raft.OnConnectionRefused(_followed.Epoch, _followed.Id, _context.NowMs);
                            }

                            TryNextServer();
                            return;
                        }

                        onResponse(response);
                    })), _peers.FetchTimeoutMs);
    }

    private void OnResponse(FetchResponse response, RecordBatchHeader? last)
    {
        Search.OnResponse(_target!, isForeign: response.ErrorCode == ErrorCode.InconsistentClusterId);
        if (response.Responses is not [{ Partitions: [var partition] }])
        {
            TryNextServer();
            return;
        }

        IsNamedLeader = partition.CurrentLeader.LeaderId == Self.Id;
        var endpoint = response.NodeEndpoints.Find(node => node.NodeId == partition.CurrentLeader.LeaderId);
        if (
            partition.CurrentLeader.LeaderEpoch >= 0
            && !ObserveLeader(
                partition.CurrentLeader.LeaderId,
                partition.CurrentLeader.LeaderEpoch,
                endpoint is null ? null : new HostAndPort(endpoint.Host, endpoint.Port)
            )
        )
        {
            TryNextServer();
            return;
        }

        if (partition is { ErrorCode: ErrorCode.UnknownLeaderEpoch, CurrentLeader.LeaderId: >= 0 })
        {
            Search.OnOlderLeader(_target!, partition.CurrentLeader.LeaderEpoch, Raft.State.Epoch);
        }

        if (
            Search.IsRejected(CurrentLeader)
            || (partition.ErrorCode is ErrorCode.NotLeaderOrFollower or ErrorCode.UnknownLeaderEpoch && (_leader ?? _target) == _target)
        )
        {
            // This controller is not the leader and names no other address. It may stay that way, for example in a network partition, so
            // try another.
            TryNextServer();
        }
        else if (partition.ErrorCode != ErrorCode.None || !ConfirmLeader())
        {
            // The controller is not the leader, or this node's epoch was stale. The response may have corrected that, so retry.
            _retryTimer.Set(_peers.RetryBackoffMs);
        }
        else if (last is { } localBatch)
        {
            Compare(localBatch, partition.Records ?? []);
        }
        else if (partition.DivergingEpoch.Epoch >= 0)
        {
            Truncate(partition.DivergingEpoch.Epoch, partition.DivergingEpoch.EndOffset);
        }
        else if (partition.SnapshotId.Epoch >= 0)
        {
            Download(new SnapshotId(partition.SnapshotId.EndOffset, partition.SnapshotId.Epoch));
        }
        else if (_comparison == Comparison.Inconclusive)
        {
            _compared = null;
            _comparison = Comparison.Repeated;
            EndFetch();
        }
        else
        {
            Append(partition.Records ?? [], partition.HighWatermark);
        }
    }

    // A response without records indicates a divergence or a snapshot, which the normal fetch then reports.
    private void Compare(in RecordBatchHeader localBatch, ReadOnlySpan<byte> records)
    {
        var hasBatch = RecordBatchHeader.TryRead(records, out var leaderBatch);
        if (hasBatch && CommittedMetadata.CompareBatches(localBatch, leaderBatch) is { } conflict)
        {
            Reject(conflict);
            return;
        }

        _compared = CurrentLeader;
        _leader = _target;
        _comparison = hasBatch || _comparison == Comparison.Repeated ? Comparison.Done : Comparison.Inconclusive;
        EndFetch();
    }

    private void Reject(string conflict)
    {
        Search.Reject(_followed, _target!, conflict, hasOtherControllers: Raft.Voters.Voters.Length > 1 || _peers.Servers.Count > 1);
        TryNextServer();
    }

    private void Append(byte[] bytes, long highWatermark)
    {
        var replica = _context.Node.Replica;
        var count = replica.Log.CountContinuing(bytes);
        if (count == 0 && bytes.Length > 0)
        {
            TryNextServer();
            return;
        }

        _writes.Run(() =>
        {
            // The leader can have changed before a repetition.
            replica.Log.Rewind();
            if (ConfirmLeader())
            {
                if (count > 0)
                {
                    replica.Append(bytes.AsSpan(0, count), Raft.Quorum, _context.Loop.NowWallMs);
                }

                OnAppended(highWatermark);
            }
        });
        EndFetch();
    }

    private void OnAppended(long highWatermark)
    {
        var replica = _context.Node.Replica;
        _compared = CurrentLeader;
        _leader = _leader ?? _target;
        Search.OnLeader();
        _context.Counters.OnFetched(replica.Log.EndOffset - Raft.EndOffset);
        Raft.OnReplicated(replica.Log.EndOffset, replica.LastEpoch, highWatermark);
        if (_catchUpOffset < 0 && highWatermark >= 0)
        {
            // The contents of this node's own snapshot are committed too. Publish them now, because no new record may follow for a long
            // time.
            _catchUpOffset = highWatermark;
            replica.Commit(Raft.HighWatermark);
        }
    }

    private void Truncate(int epoch, long endOffset)
    {
        var offset = _context.Node.Replica.Log.FindDivergence(epoch, endOffset);
        if (_context.Node.Committed.CheckTruncation(offset) is { } conflict)
        {
            Reject(conflict);
            return;
        }

        _compared = null;
        _comparison = Comparison.Done;
        ChangeLog(() => _context.Node.TruncateTo(offset));
    }

    private void ChangeLog(Action change) =>
        _executor.PostExclusive(() =>
        {
            // A node that was elected in the meantime must keep the log that it was elected with.
            if (ConfirmLeader())
            {
                _writes.Run(change);
            }

            EndFetch();
        });

    private void Download(SnapshotId id)
    {
        if (_context.Node.Committed.CheckSnapshot(id) is { } conflict)
        {
            Reject(conflict);
            return;
        }

        _comparison = Comparison.Done;
        var node = _context.Dependencies;
        var validate = _context.Node.Committed.CreateSnapshotValidator();
        _executor.PostJob(() =>
        {
            var download = new SnapshotDownload(node.Disk, node.MetadataDirectory, id) { Validate = validate };
            _executor.Post(() => FetchSnapshotChunk(_download = download));
        });
    }

    private void FetchSnapshotChunk(SnapshotDownload download)
    {
        var request = new FetchSnapshotRequest
        {
            ClusterId = _peers.ClusterId,
            ReplicaId = Self.Id,
            MaxBytes = MaxBytes,
            Topics =
            [
                new()
                {
                    Name = TopicNames.ClusterMetadata,
                    Partitions =
                    [
                        new()
                        {
                            CurrentLeaderEpoch = Raft.State.Epoch,
                            SnapshotId = { EndOffset = download.Id.EndOffset, Epoch = download.Id.Epoch },
                            Position = download.Position,
                            ReplicaDirectoryId = Self.DirectoryId,
                        },
                    ],
                },
            ],
        };
        Send<FetchSnapshotResponse>(request, response =>
        {
            if (
                response is { ErrorCode: ErrorCode.None, Topics: [{ Partitions: [{ ErrorCode: ErrorCode.None } chunk] }] }
                && ConfirmLeader()
            )
            {
                _executor.PostJob(() => OnResponse(download, chunk));
                return;
            }

            TryNextServer();
        });
    }

    // Runs as a background job.
    private void OnResponse(SnapshotDownload download, FetchSnapshotResponse.PartitionSnapshot chunk)
    {
        try
        {
            download.WriteChunk(chunk);
        }
        catch (MalformedException e)
        {
            _executor.Post(() =>
            {
                _context.Dependencies.Report($"{e.Message}; downloading the snapshot again");
                TryNextServer();
            });
            return;
        }

        _executor.Post(() =>
        {
            if (download.Conflict is { } conflict)
            {
                Reject(conflict);
                return;
            }

            if (!download.IsDone)
            {
                FetchSnapshotChunk(download);
                return;
            }

            _download = null;
            download.Dispose();
            ChangeLog(() => _context.Node.ResetToSnapshot(download.Id, _context.Loop.NowWallMs));
        });
    }

    // Returns false if the leader and epoch that the peer reports are impossible.
    private bool ObserveLeader(int leaderId, int epoch, HostAndPort? endpoint)
    {
        if (!Raft.OnEpochSeen(epoch, leaderId, _context.NowMs))
        {
            return false;
        }

        if (CurrentLeader == (epoch, leaderId) && leaderId != Self.Id)
        {
            (_followed, _leader) = (CurrentLeader, _voterAddresses.Find(leaderId, endpoint) ?? _leader);
        }

        return true;
    }

    // Records a response from the leader. Returns false if the response must be ignored, as after a change of the leader.
    private bool ConfirmLeader() =>
        !_writes.IsWaiting && _followed == CurrentLeader && Raft.OnLeaderResponse(_followed.Epoch, _followed.Id, _context.NowMs);

    private HostAndPort? FindAddress(int id) => id == Self.Id ? null : _voterAddresses.Find(id);

    // The configured controllers, and the voters, which may have been added later.
    private IEnumerable<HostAndPort> Servers =>
        _peers.Servers.Concat(Raft.Voters.Voters.Select(voter => FindAddress(voter.Key.Id)).OfType<HostAndPort>()).Distinct();

    private HostAndPort GetNextServer()
    {
        var servers = Servers.ToList();
        return servers[_nextServerIndex % servers.Count];
    }

    // Gives up on the current controller and tries the next one after the backoff.
    private void TryNextServer()
    {
        DropDownload();
        if (_target is { } target)
        {
            _voterAddresses.Forget(_followed.Id, target);
        }

        _leader = null;
        _compared = null;
        _comparison = Comparison.Done;
        Search.OnFailure(Servers);
        _nextServerIndex++;
        _retryTimer.Set(_peers.RetryBackoffMs);
    }

    private void DropDownload()
    {
        if (_download is { } download)
        {
            _download = null;
            _executor.PostJob(download.Dispose);
        }
    }

    private void EndFetch()
    {
        _isFetching = false;
        _drain();
    }
}
