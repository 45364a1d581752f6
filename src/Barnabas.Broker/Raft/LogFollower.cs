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

/// <summary>The other nodes of the quorum, as a node without a lead needs them. Immutable.</summary>
/// <param name="Wire">Carries the bytes to and from controllers.</param>
/// <param name="Randomness">Spreads the attempts of many nodes.</param>
/// <param name="ClusterId">The cluster that this node belongs to.</param>
/// <param name="Servers">Where some controllers listen; who leads is asked of them, and of the voters that the log names.</param>
/// <param name="FetchTimeoutMs">How long an answer is waited for: controller.quorum.fetch.timeout.ms.</param>
/// <param name="RetryBackoffMs">How long to wait after a refusal: controller.quorum.retry.backoff.ms.</param>
public sealed record QuorumPeers(
    IWire Wire, Randomness Randomness, string ClusterId, IReadOnlyList<HostAndPort> Servers, long FetchTimeoutMs, long RetryBackoffMs)
{
    /// <summary>Carries the bytes to and from brokers, which may be protected otherwise.</summary>
    public IWire BrokerWire { get; init; } = Wire;

    /// <summary>How long the answer to a vote is waited for: controller.quorum.request.timeout.ms.</summary>
    public long RequestTimeoutMs { get; init; } = 2000;

    /// <summary>The listener at which brokers reach each other: inter.broker.listener.name.</summary>
    public string BrokerListener { get; init; } = "PLAINTEXT";

    /// <summary>How this node logs in at controllers; null where it need not.</summary>
    internal LinkLogin? Login { get; init; }

    /// <summary>True for a controller that adds itself to the voters: controller.quorum.auto.join.enable.</summary>
    public bool JoinsVoters { get; init; }
}

/// <summary>
/// Copies the metadata log of whoever leads: takes what comes behind this node's own, cuts off what the leader has not, and begins again with
/// its snapshot where its log starts later. One question at a time, and none before what came with the last one is on disk. Whom nobody
/// follows any more is not waited for. A leader with another metadata history is rejected before anything changes.
/// Owned by the metadata loop.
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

    /// <summary>Why this node has no leader.</summary>
    public LeaderSearch Search { get; }

    /// <summary>True once this node has all that was committed when it first heard of the leader.</summary>
    public bool HasCaughtUp => _goal >= 0 && Raft.HighWatermark >= _goal;

    /// <summary>True while the last answer has named this node's own id as the leader's.</summary>
    public bool IsNamedLeader { get; private set; }

    /// <summary>Where the leader listens, if that is known.</summary>
    public HostAndPort? Leader =>
        !Search.HasConflict && (_leads == Leads ? _leader : AddressOf(Raft.State.LeaderId)) is { } at && !Search.IsForeign(at) ? at : null;

    private ReplicaKey Self => _context.Setup.Raft.Self.Key;

    private RaftNode Raft => _context.Node.Raft;

    private (int Epoch, int Id) Leads => (Raft.State.Epoch, Raft.State.LeaderId);

    /// <summary>Asks for more, if that is not being done and all that came is on disk.</summary>
    public void GoOn()
    {
        if (_isWaiting && _leads != Leads)
        {
            // Its answer would be of no use, and may never come.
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

    /// <summary>Ends every connection.</summary>
    public void Stop()
    {
        _isAsking = true;
        _again.Cancel();
        Search.Stop();
        _shared.Close();
    }

    // Two histories can have the same epochs at the same offsets, and a normal fetch would then join them. So the first request fetches this
    // node's last batch again. It names no replica, so that the leader does not take the lower offset for this voter's progress.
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

    // Over the link to the leader, or to one of those who know it.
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
            // It does not lead, and names no other place. It may go on so for ever: cut off from the others, or taken for somebody else.
            Leave();
        }
        else if (answer.ErrorCode != ErrorCode.None || !StillFollows())
        {
            // Who was asked does not lead, or this node does not know the newest epoch. It may know now.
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
            // What this node's own snapshot has is committed too, and nothing newer may follow for long.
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
            // Who was elected meanwhile was so for the log that it has.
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

    // Beside the metadata loop.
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
                _context.Setup.Report($"{e.Message}: it is fetched again");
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

    // False where the peer says what cannot be.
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

    // The leader has answered. False where it leads no more as far as this node knows, which must not do any more what it was told.
    private bool StillFollows() => _leads == Leads && Raft.LeaderAnswered(_leads.Epoch, _leads.Id, _context.NowMs);

    private HostAndPort? AddressOf(int id) => id == Self.Id ? null : _places.Of(id);

    // One of those that the configuration names, or of the voters: these may have come later.
    private IEnumerable<HostAndPort> Servers =>
        _peers.Servers.Concat(Raft.Voters.Voters.Select(voter => AddressOf(voter.Key.Id)).OfType<HostAndPort>()).Distinct();

    private HostAndPort NextServer()
    {
        var servers = Servers.ToList();
        return servers[_nextServer % servers.Count];
    }

    // Whom this node asked is of no use now; another one may be.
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
