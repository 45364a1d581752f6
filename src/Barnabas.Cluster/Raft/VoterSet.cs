using System.Collections.Immutable;
using Barnabas.Base;
using Barnabas.Messages;

namespace Barnabas.Cluster.Raft;

/// <summary>Identifies a quorum replica by its node and metadata directory. A zero directory ID matches any directory.</summary>
public readonly record struct ReplicaKey(int Id, Uuid DirectoryId)
{
    /// <summary>Whether both keys have the same node ID, and the same directory ID if both are known.</summary>
    public bool Matches(ReplicaKey other) =>
        Id == other.Id && (DirectoryId == other.DirectoryId || DirectoryId == Uuid.Zero || other.DirectoryId == Uuid.Zero);
}

/// <summary>A voter's controller endpoint.</summary>
public sealed record VoterEndpoint(string Listener, string Host, ushort Port);

/// <summary>A voting member of the quorum. Immutable.</summary>
/// <param name="Key">The node and directory.</param>
/// <param name="Endpoints">One endpoint per controller listener.</param>
/// <param name="KRaftLowest">The lowest supported kraft.version.</param>
/// <param name="KRaftHighest">The highest supported kraft.version.</param>
public sealed record Voter(ReplicaKey Key, ImmutableArray<VoterEndpoint> Endpoints, short KRaftLowest, short KRaftHighest)
{
    /// <summary>Whether both voters have the same key, endpoints and supported versions.</summary>
    public bool IsEquivalentTo(Voter other) =>
        Key == other.Key
        && Endpoints.SequenceEqual(other.Endpoints)
        && KRaftLowest == other.KRaftLowest
        && KRaftHighest == other.KRaftHighest;
}

/// <summary>The voters of the quorum. Immutable; any thread may read it.</summary>
public sealed class VoterSet
{
    /// <summary>The voter set of a log that was formatted without voters.</summary>
    public static readonly VoterSet Empty = new([]);

    /// <summary>Creates a set of voters, which must have distinct IDs.</summary>
    public VoterSet(ImmutableArray<Voter> voters) => Voters = voters;

    public ImmutableArray<Voter> Voters { get; }

    /// <summary>The number of votes or replicas that form a majority.</summary>
    public int Majority => (Voters.Length / 2) + 1;

    /// <summary>Returns the voter with this node and directory, or null.</summary>
    public Voter? Find(ReplicaKey key)
    {
        foreach (var voter in Voters)
        {
            if (voter.Key.Matches(key))
            {
                return voter;
            }
        }

        return null;
    }

    /// <summary>Returns a node's endpoint for a listener, or null if it is unknown.</summary>
    public VoterEndpoint? FindEndpoint(int nodeId, string listener) =>
        Voters.FirstOrDefault(voter => voter.Key.Id == nodeId)?.Endpoints.FirstOrDefault(endpoint => endpoint.Listener == listener);

    /// <summary>Returns the set with the voter of the same node ID replaced.</summary>
    public VoterSet With(Voter voter) => new([.. Voters.Select(before => before.Key.Id == voter.Key.Id ? voter : before)]);

    /// <summary>Returns the set with a voter added.</summary>
    public VoterSet Add(Voter voter) => new(Voters.Add(voter));

    /// <summary>Returns the set with a voter removed.</summary>
    public VoterSet Without(Voter voter) => new(Voters.Remove(voter));

    public static VoterSet From(VotersRecord record) =>
        new([
            .. record.Voters.ConvertAll(voter => new Voter(
                new ReplicaKey(voter.VoterId, voter.VoterDirectoryId),
                [.. voter.Endpoints.ConvertAll(endpoint => new VoterEndpoint(endpoint.Name, endpoint.Host, endpoint.Port))],
                voter.KRaftVersionFeature.MinSupportedVersion,
                voter.KRaftVersionFeature.MaxSupportedVersion
            )),
        ]);

    public VotersRecord ToRecord()
    {
        var record = new VotersRecord();
        foreach (var voter in Voters)
        {
            var written = new VotersRecord.Voter { VoterId = voter.Key.Id, VoterDirectoryId = voter.Key.DirectoryId };
            written.KRaftVersionFeature.MinSupportedVersion = voter.KRaftLowest;
            written.KRaftVersionFeature.MaxSupportedVersion = voter.KRaftHighest;
            foreach (var endpoint in voter.Endpoints)
            {
                written.Endpoints.Add(
                    new VotersRecord.Endpoint
                    {
                        Name = endpoint.Listener,
                        Host = endpoint.Host,
                        Port = endpoint.Port,
                    }
                );
            }

            record.Voters.Add(written);
        }

        return record;
    }
}
