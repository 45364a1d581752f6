using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Peers;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Raft;
using Barnabas.Messages;
using Barnabas.Protocol.Records;

namespace Barnabas.Broker.Raft;

/// <summary>How a node reaches the other controllers of its quorum. Immutable.</summary>
/// <param name="Wire">The transport for connections to controllers.</param>
/// <param name="Randomness">Adds jitter to retries.</param>
/// <param name="ClusterId">The ID of this node's cluster.</param>
/// <param name="Servers">The configured controller addresses. The node discovers the leader through them and through the voters in the
/// log.</param>
/// <param name="FetchTimeoutMs"><c>controller.quorum.fetch.timeout.ms</c>.</param>
/// <param name="RetryBackoffMs"><c>controller.quorum.retry.backoff.ms</c>.</param>
public sealed record QuorumPeers(
    IWire Wire, Randomness Randomness, string ClusterId, IReadOnlyList<HostAndPort> Servers, long FetchTimeoutMs, long RetryBackoffMs)
{
    /// <summary>The transport for connections to brokers, whose security settings may differ.</summary>
    public IWire BrokerWire { get; init; } = Wire;

    /// <summary><c>controller.quorum.request.timeout.ms</c>: the timeout of votes and other requests between voters.</summary>
    public long RequestTimeoutMs { get; init; } = 2000;

    /// <summary><c>inter.broker.listener.name</c>.</summary>
    public string BrokerListener { get; init; } = "PLAINTEXT";

    /// <summary>The SASL credentials for connections to controllers; null without SASL.</summary>
    internal LinkLogin? Login { get; init; }

    /// <summary><c>controller.quorum.auto.join.enable</c>: whether this controller adds itself to the voters.</summary>
    public bool JoinsVoters { get; init; }
}

/// <summary>
/// Replicates the leader's metadata log: appends new records, truncates a diverging tail, and downloads a snapshot if the leader's log
/// starts later. It has one request in flight, and sends the next only once the previous records are durable. A leader change abandons the
/// request in flight. A leader with a different metadata history is rejected before anything changes. Owned by the metadata loop.
/// </summary>
internal sealed class LogFollower
{
    private const int WaitMsMax = 500, BytesMax = 1 << 20;

    private readonly QuorumContext _context;
    private readonly MetadataExecutor _executor;
    private readonly VoterPlaces _places;
    private readonly Action _drain;
    private readonly QuorumPeers _peers;
    private readonly LinkLoop _shared;
    private readonly LoopTimer _again;
    private (int Epoch, int Id) _leads = (-1, -1);
    private HostAndPort? _leader, _asked;
    private int _nextServer, _question;
    private SnapshotDownload? _download;
    private bool _isAsking, _isWaiting;

    // The leader whose log was compared with this one, over the connection that is still open.
    private (int Epoch, int Id)? _compared;
    private long _goal = -1;

    public LogFollower(QuorumContext context, MetadataExecutor executor, QuorumPeers peers, VoterPlaces places, Action drain)
    {
        (_context, _executor, _places, _drain) = (context, executor, places, drain);
        _peers = peers;
        _shared = new LinkLoop(peers.Wire, context.Loop, peers.Randomness, $"raft-client-{Self.Id}") { Login = peers.Login };
        _again = new LoopTimer(context.Loop, () => EndAsking(null));
        Search = new LeaderSearch(context, executor, peers);
    }

    /// <summary>Tracks why this node has no leader.</summary>
    public LeaderSearch Search { get; }

    /// <summary>Whether this node has everything that was committed when it first fetched from a leader.</summary>
    public bool HasCaughtUp => _goal >= 0 && Raft.HighWatermark >= _goal;

    /// <summary>Whether the last response named this node's own ID as the leader.</summary>
    public bool IsNamedLeader { get; private set; }

    /// <summary>The leader's address, or null if it is unknown.</summary>
    public HostAndPort? Leader =>
        !Search.HasConflict && (_leads == Leads ? _leader : AddressOf(Raft.State.LeaderId)) is { } at && !Search.IsForeign(at) ? at : null;

    private ReplicaKey Self => _context.Setup.Raft.Self.Key;

    private RaftNode Raft => _context.Node.Raft;

    private (int Epoch, int Id) Leads => (Raft.State.Epoch, Raft.State.LeaderId);

    /// <summary>Sends the next fetch, unless one is in flight or the log has unsynced records.</summary>
    public void GoOn()
    {
        if (_isWaiting && _leads != Leads)
        {
            // The old leader's response would be useless, and may never arrive.
            _isWaiting = _isAsking = false;
            _question++;
            DropDownload();
        }

        if (Raft.IsLeader)
        {
            Search.OnLeader();
        }
        else if (!_isAsking && Raft.IsAtRest && (_peers.Servers.Count > 0 || _context.HasOtherVoters))
        {
            _isAsking = true;
            var isCompared = _compared == Leads && _leader is { } leader && _shared.To(leader).IsOpen;
            var last = isCompared ? null : _context.Node.Replica.Log.ReadLastHeader();
            Ask<FetchResponse>(last is { } batch ? CreateComparison(batch) : FetchRequest(), response => Take(response, last));
        }
    }

    /// <summary>Stops fetching and closes the connections.</summary>
    public void Stop()
    {
        _isAsking = true;
        _again.Cancel();
        Search.Stop();
        _shared.Close();
    }

    // Two histories can have the same epochs at the same offsets, and a normal fetch would then join them. The first request therefore
    // fetches this node's last batch again. It names no replica, so that the leader does not mistake the lower offset for this voter's
    // progress.
    private FetchRequest CreateComparison(in RecordBatchHeader last)
    {
        var request = FetchRequest();
        (request.ReplicaState.ReplicaId, request.MaxWaitMs, request.MaxBytes) = (-1, 0, 1);
        var partition = request.Topics[0].Partitions[0];
        (partition.FetchOffset, partition.LastFetchedEpoch, partition.ReplicaDirectoryId) = (last.LastOffset, last.PartitionLeaderEpoch, Uuid.Zero);
        return request;
    }

    private FetchRequest FetchRequest() => new()
    {
        ClusterId = _peers.ClusterId,
        ReplicaState = { ReplicaId = Self.Id },
        MaxWaitMs = WaitMsMax,
        MaxBytes = BytesMax,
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
    private void Ask<TResponse>(IMessage request, Action<TResponse> take)
        where TResponse : class, IMessage<TResponse>
    {
        if (_leads != Leads)
        {
            (_leads, _leader) = (Leads, AddressOf(Raft.State.LeaderId));
        }

        var peer = _leader ?? NextServer();
        _asked = peer;
        var question = ++_question;
        _isWaiting = true;
        _shared.To(peer).Ask(
            new LinkCall<TResponse>(request, (response, fault) => _executor.RunGuarded(() =>
            {
                if (fault == LinkFault.Closed || question != _question)
                {
                    return;
                }

                _isWaiting = false;
                if (response is null)
                {
                    if (fault == LinkFault.Refused && peer == _leader)
                    {
                        Raft.LeaderRefused(_leads.Epoch, _leads.Id, _context.NowMs);
                    }

                    Leave();
                    return;
                }

                take(response);
            })),
            _peers.FetchTimeoutMs);
    }

    private void Take(FetchResponse response, RecordBatchHeader? last)
    {
        Search.OnResponse(_asked!, isForeign: response.ErrorCode == ErrorCode.InconsistentClusterId);
        if (response.Responses is not [{ Partitions: [var answer] }])
        {
            Leave();
            return;
        }

        IsNamedLeader = answer.CurrentLeader.LeaderId == Self.Id;
        var endpoint = response.NodeEndpoints.Find(node => node.NodeId == answer.CurrentLeader.LeaderId);
        if (answer.CurrentLeader.LeaderEpoch >= 0
            && !Learn(answer.CurrentLeader.LeaderId, answer.CurrentLeader.LeaderEpoch, endpoint is null ? null : new HostAndPort(endpoint.Host, endpoint.Port)))
        {
            Leave();
            return;
        }

        if (answer is { ErrorCode: ErrorCode.UnknownLeaderEpoch, CurrentLeader.LeaderId: >= 0 })
        {
            Search.OnOlderLeader(_asked!, answer.CurrentLeader.LeaderEpoch, Raft.State.Epoch);
        }

        if (Search.IsRejected(Leads)
            || (answer.ErrorCode is ErrorCode.NotLeaderOrFollower or ErrorCode.UnknownLeaderEpoch && (_leader ?? _asked) == _asked))
        {
            // This controller is not the leader and names no other address. It may stay that way, for example in a network partition, so
            // try another.
            Leave();
        }
        else if (answer.ErrorCode != ErrorCode.None || !StillFollows())
        {
            // The controller is not the leader, or this node's epoch was stale. The response may have corrected that, so retry.
            _again.Set(_peers.RetryBackoffMs);
        }
        else if (last is { } own)
        {
            Compare(own, answer.Records ?? []);
        }
        else if (answer.DivergingEpoch.Epoch >= 0)
        {
            Cut(answer.DivergingEpoch.Epoch, answer.DivergingEpoch.EndOffset);
        }
        else if (answer.SnapshotId.Epoch >= 0)
        {
            Download(new SnapshotId(answer.SnapshotId.EndOffset, answer.SnapshotId.Epoch));
        }
        else
        {
            Append(answer.Records ?? [], answer.HighWatermark);
        }
    }

    // A response without records reports a divergence or a snapshot, which the normal fetch reports again.
    private void Compare(in RecordBatchHeader own, ReadOnlySpan<byte> records)
    {
        if (RecordBatchHeader.TryRead(records, out var leaders) && CommittedMetadata.CompareBatches(own, leaders) is { } conflict)
        {
            Reject(conflict);
            return;
        }

        (_compared, _leader) = (Leads, _asked);
        EndAsking(null);
    }

    private void Reject(string conflict)
    {
        Search.Reject(_leads, _asked!, conflict, hasOtherControllers: Raft.Voters.Voters.Length > 1 || _peers.Servers.Count > 1);
        Leave();
    }

    private void Append(ReadOnlySpan<byte> bytes, long highWatermark)
    {
        var replica = _context.Node.Replica;
        var count = replica.Log.CountContinuing(bytes);
        if (count == 0 && bytes.Length > 0)
        {
            Leave();
            return;
        }

        if (count > 0)
        {
            replica.Append(bytes[..count], Raft.Quorum, _context.Loop.NowWallMs);
        }

        (_compared, _leader) = (Leads, _leader ?? _asked);
        Search.OnLeader();
        Raft.Copied(replica.Log.EndOffset, replica.LastEpoch, highWatermark);
        if (_goal < 0 && highWatermark >= 0)
        {
            // The contents of this node's own snapshot are committed too. Publish them now, because no new record may follow for a long
            // time.
            _goal = highWatermark;
            replica.Commit(Raft.HighWatermark);
        }

        EndAsking(null);
    }

    private void Cut(int epoch, long endOffset)
    {
        var offset = _context.Node.Replica.Log.DivergesAt(epoch, endOffset);
        if (_context.Node.Committed.CheckTruncation(offset) is { } conflict)
        {
            Reject(conflict);
            return;
        }

        _compared = null;
        _executor.PostExclusive(() => EndAsking(() =>
        {
            // A node that was elected in the meantime must keep the log that it was elected with.
            if (StillFollows())
            {
                _context.Node.TruncateTo(offset);
            }
        }));
    }

    private void Download(SnapshotId id)
    {
        if (_context.Node.Committed.CheckSnapshot(id) is { } conflict)
        {
            Reject(conflict);
            return;
        }

        var (node, validate) = (_context.Setup, _context.Node.Committed.CreateSnapshotValidator());
        _executor.PostJob(() =>
        {
            var download = new SnapshotDownload(node.Disk, node.MetadataDirectory, id) { Validate = validate };
            _executor.Post(() => AskForPiece(_download = download));
        });
    }

    private void AskForPiece(SnapshotDownload download)
    {
        var request = new FetchSnapshotRequest
        {
            ClusterId = _peers.ClusterId,
            ReplicaId = Self.Id,
            MaxBytes = BytesMax,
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
        Ask<FetchSnapshotResponse>(request, response =>
        {
            if (response is { ErrorCode: ErrorCode.None, Topics: [{ Partitions: [{ ErrorCode: ErrorCode.None } piece] }] } && StillFollows())
            {
                _executor.PostJob(() => Take(download, piece));
                return;
            }

            Leave();
        });
    }

    // Runs as a background job.
    private void Take(SnapshotDownload download, FetchSnapshotResponse.PartitionSnapshot piece)
    {
        try
        {
            download.Take(piece);
        }
        catch (MalformedException e)
        {
            _executor.Post(() =>
            {
                _context.Setup.Report($"{e.Message}; downloading the snapshot again");
                Leave();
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
                AskForPiece(download);
                return;
            }

            _download = null;
            download.Dispose();
            _executor.PostExclusive(() => EndAsking(() =>
            {
                if (StillFollows())
                {
                    _context.Node.StartOver(download.Id, _context.Loop.NowWallMs);
                }
            }));
        });
    }

    // Returns false if the leader and epoch that the peer reports are impossible.
    private bool Learn(int leaderId, int epoch, HostAndPort? endpoint)
    {
        if (!Raft.EpochSeen(epoch, leaderId, _context.NowMs))
        {
            return false;
        }

        if (Leads == (epoch, leaderId) && leaderId != Self.Id)
        {
            (_leads, _leader) = (Leads, _places.Of(leaderId, endpoint) ?? _leader);
        }

        return true;
    }

    // Records a response from the leader. Returns false if this node has since learned of another leader and must ignore the response.
    private bool StillFollows() => _leads == Leads && Raft.LeaderAnswered(_leads.Epoch, _leads.Id, _context.NowMs);

    private HostAndPort? AddressOf(int id) => id == Self.Id ? null : _places.Of(id);

    // The configured controllers, and the voters, which may have been added later.
    private IEnumerable<HostAndPort> Servers =>
        _peers.Servers.Concat(Raft.Voters.Voters.Select(voter => AddressOf(voter.Key.Id)).OfType<HostAndPort>()).Distinct();

    private HostAndPort NextServer()
    {
        var servers = Servers.ToList();
        return servers[_nextServer % servers.Count];
    }

    // Gives up on the current controller and tries the next one after the backoff.
    private void Leave()
    {
        DropDownload();
        if (_asked is { } asked)
        {
            _places.Lost(_leads.Id, asked);
        }

        (_leader, _compared) = (null, null);
        Search.OnFailure(Servers);
        _nextServer++;
        _again.Set(_peers.RetryBackoffMs);
    }

    private void DropDownload()
    {
        if (_download is { } download)
        {
            _download = null;
            _executor.PostJob(download.Dispose);
        }
    }

    private void EndAsking(Action? with)
    {
        with?.Invoke();
        _isAsking = false;
        _drain();
    }
}
