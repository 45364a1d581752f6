using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.ClusterMembership;
using Barnabas.Operations.Text;

namespace Barnabas.Operations.Diagnosis;

/// <summary>Finds voters that do not contribute to the controller quorum. Stateless.</summary>
internal static class QuorumDiagnosis
{
    public const string About = "controllers";

    public const string NoController =
        "there is no active controller, so leaders and topics cannot change, and the state of brokers and "
        + "partitions is unknown: start the controllers that are down, and check their logs";

    /// <summary>The time for several elections.</summary>
    public static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(10);

    private const int MaxAttempts = 4;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Checks the quorum. Repeats the check for a few seconds while it finds a problem, because a new leader has not heard from every voter
    /// yet.
    /// </summary>
    /// <param name="admin">The client.</param>
    /// <param name="timeout">How long to wait for an active controller.</param>
    /// <param name="reports">The brokers' conditions, which show the nodes that run.</param>
    /// <param name="cancellationToken">Cancels the check.</param>
    /// <exception cref="BarnabasException">The principal may not describe the quorum.</exception>
    public static async Task<List<Finding>> RunAsync(
        Admin admin,
        TimeSpan timeout,
        Task<ConditionReport[]> reports,
        CancellationToken cancellationToken
    )
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                if (await admin.Quorum.FindAsync(timeout, cancellationToken).ConfigureAwait(false) is not { Leader: not null } quorum)
                {
                    return [new(About, NoController) { IsOutage = true }];
                }

                var findings = Examine(quorum, await reports.ConfigureAwait(false));
                if (findings.Count == 0 || attempt == MaxAttempts)
                {
                    return findings;
                }
            }
            catch (BarnabasException error) when (error.Error == Base.ErrorCode.UnsupportedVersion)
            {
                return [new(About, $"the controller quorum was not checked: {error.Message}", IsProblem: false)];
            }

            await Task.Delay(RetryDelay, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Returns whether no active controller responds. The brokers then keep reporting the last state of the partitions. The result is
    /// false if the principal may not describe the quorum, or if the brokers cannot.
    /// </summary>
    public static async Task<bool> LacksControllerAsync(Admin admin, CancellationToken cancellationToken)
    {
        try
        {
            return await admin.Quorum.FindAsync(DefaultTimeout, cancellationToken).ConfigureAwait(false) is not { Leader: not null };
        }
        catch (BarnabasException)
        {
            return false;
        }
    }

    private static List<Finding> Examine(QuorumInfo quorum, ConditionReport[] reports)
    {
        var findings = new List<Finding>();
        var working = quorum.Voters.Count(quorum.IsAvailable);
        var risk = $"only {working} of {quorum.Voters.Count} voters are available";
        foreach (var voter in quorum.Voters.Where(voter => voter.Id != quorum.Leader))
        {
            if (QuorumChecks.FindObserver(quorum, voter.Id) is { } successor && !(successor.LastFetched < voter.LastFetched))
            {
                var add = new ShellCommand("cluster quorum add", [$"{voter.Id}", .. quorum.Endpoints[voter.Id].Select(each => each.Url)]);
                findings.Add(
                    new(
                        About,
                        $"controller {voter.Id} has lost its metadata directory {voter.DirectoryId} and only observes the "
                            + "quorum, so it has no vote: restart it with controller.quorum.auto.join.enable=true, "
                            + $"or run 'barnabas cluster quorum remove {voter.Id}' and then {add}"
                    )
                );
            }
            else if (!quorum.IsAvailable(voter))
            {
                findings.Add(
                    new(
                        About,
                        $"controller {voter.Id} is a voter but does not replicate the metadata, so {risk}: "
                            + (
                                reports.Any(report => report.BrokerId == voter.Id && report.HasResponded)
                                    ? "it is running, so check its connections to the other controllers, and its log"
                                    : "start it, or check its log if it is running"
                            )
                    )
                );
            }
        }

        return findings;
    }
}
