using Barnabas.Client.Administering.Membership;

namespace Barnabas.Client.Administering.Diagnosis;

/// <summary>Finds voters that do not contribute to the controller quorum. Stateless.</summary>
internal static class QuorumDiagnosis
{
    private const string About = "controllers";
    private const int MaxAttempts = 4;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    // Long enough for several elections.
    private static readonly TimeSpan LeaderTimeout = TimeSpan.FromSeconds(20);

    /// <summary>
    /// Checks the quorum. Repeats the check for a few seconds while it finds a problem, because a new leader has not heard from every voter
    /// yet.
    /// </summary>
    public static async Task<List<Finding>> RunAsync(Admin admin, CancellationToken cancellationToken)
    {
        for (var attempt = 1; ; attempt++)
        {
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            timeout.CancelAfter(LeaderTimeout);
            try
            {
                var findings = Examine(await admin.Quorum.DescribeAsync(timeout.Token).ConfigureAwait(false));
                if (findings.Count == 0 || attempt == MaxAttempts)
                {
                    return findings;
                }
            }
            catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
            {
                return [new(About, $"no active controller responded within {LeaderTimeout.TotalSeconds} s, so leaders and topics cannot "
                    + "change: start the controllers that are down, and check their logs")];
            }
            catch (BarnabasException e)
            {
                return [new(About, $"the controller quorum was not checked: {e.Message}", IsProblem: false)];
            }

            await Task.Delay(RetryDelay, cancellationToken).ConfigureAwait(false);
        }
    }

    private static List<Finding> Examine(QuorumInfo quorum)
    {
        var findings = new List<Finding>();
        var working = quorum.Voters.Count(quorum.IsAvailable);
        var risk = $"only {working} of {quorum.Voters.Count} voters are available";
        foreach (var voter in quorum.Voters.Where(voter => voter.Id != quorum.Leader))
        {
            if (QuorumChecks.FindObserver(quorum, voter.Id) is { } successor && !(successor.LastFetched < voter.LastFetched))
            {
                findings.Add(new(About, $"controller {voter.Id} has lost its metadata directory {voter.DirectoryId} and only observes the "
                    + "quorum, so it has no vote: restart it with controller.quorum.auto.join.enable=true, "
                    + $"or run 'barnabas cluster quorum remove {voter.Id}' and then 'barnabas cluster quorum add'"));
            }
            else if (!quorum.IsAvailable(voter))
            {
                findings.Add(new(About, $"controller {voter.Id} is a voter but does not replicate the metadata, so {risk}: start it, or "
                    + "check its log if it is running"));
            }
        }

        return findings;
    }
}
