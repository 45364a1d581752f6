using Barnabas.Client.Administering;

namespace Barnabas.Operations.ClusterMembership;

/// <summary>Finds the reason why a change of the controller quorum must not run. Stateless.</summary>
internal static class QuorumChecks
{
    private const string StaticQuorum =
        "the quorum is static (controller.quorum.voters), so its voters cannot change: convert it with "
        + "'barnabas cluster features set kraft.version=1'";

    /// <summary>Returns why some voters must not be removed, or null.</summary>
    public static string? CheckRemoval(QuorumInfo quorum, IReadOnlyCollection<int> voters)
    {
        var remaining = quorum.Voters.Where(voter => !voters.Contains(voter.Id)).ToList();
        var down = remaining.Where(voter => !quorum.IsAvailable(voter)).Select(voter => voter.Id).Order().ToList();
        if (remaining.Count == 0)
        {
            return "the quorum would have no voter: first add another controller with 'barnabas cluster quorum add'";
        }

        if (quorum.IsStatic)
        {
            return StaticQuorum;
        }

        if (2 * down.Count >= remaining.Count)
        {
            return $"the controller quorum would lose its majority: of the remaining voters "
                + $"{string.Join(", ", remaining.Select(voter => voter.Id).Order())}, these are down: {string.Join(", ", down)}";
        }

        return null;
    }

    /// <summary>Returns the running observer with a node ID, or null. A node that has replaced its disk is listed twice.</summary>
    public static QuorumNode? FindObserver(QuorumInfo quorum, int id) =>
        quorum.Observers.Where(node => node.Id == id && quorum.IsAvailable(node)).MaxBy(node => node.LastFetched);

    /// <summary>Returns why a node must not become a voter, or null.</summary>
    public static string? CheckAddition(QuorumInfo quorum, int id)
    {
        if (quorum.IsStatic)
        {
            return StaticQuorum;
        }

        if (FindObserver(quorum, id) is null)
        {
            return $"node {id} does not replicate the metadata: start it with the controller role and controller.quorum.bootstrap.servers";
        }

        if (quorum.Voters.FirstOrDefault(voter => voter.Id == id) is { } previous)
        {
            return $"node {id} is a voter with its previous directory {previous.DirectoryId}: "
                + $"first run 'barnabas cluster quorum remove {id}'";
        }

        return null;
    }
}
