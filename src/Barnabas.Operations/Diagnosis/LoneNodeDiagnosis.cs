using Barnabas.Client;
using Barnabas.Client.Administering;

namespace Barnabas.Operations.Diagnosis;

/// <summary>Finds a cluster of one node whose configuration lists other controllers. Stateless.</summary>
internal static class LoneNodeDiagnosis
{
    private const string Key = "controller.quorum.bootstrap.servers";

    /// <summary>Checks the only broker of a cluster.</summary>
    public static async Task<List<Finding>> RunAsync(
        Admin admin,
        int broker,
        IReadOnlyList<ConfigEntry> config,
        CancellationToken cancellationToken
    )
    {
        var servers = config.FirstOrDefault(entry => entry.Name == Key)?.Value?.Split(',').Distinct().Count();
        if (
            servers is not > 1
            || await admin.Quorum.FindAsync(QuorumDiagnosis.DefaultTimeout, cancellationToken).ConfigureAwait(false)
                is not { Voters: [var voter] }
            || voter.Id != broker
        )
        {
            return [];
        }

        // Two addresses may both be this node's.
        return
        [
            new(
                QuorumDiagnosis.About,
                $"node {broker} is the only broker and voter, but {Key} has {servers} addresses: start the other nodes, or remove them "
                    + "from that key. If they run, they may be separate clusters, so compare their IDs in 'barnabas cluster info'",
                IsProblem: servers > 2
            ),
        ];
    }
}
