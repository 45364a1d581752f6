using Barnabas.Client;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Pipeline;
using Barnabas.Connect.Capture.Routing;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.Operations;

/// <summary>
/// The results of <c>capture check</c>, which changes nothing. A failure of the database or of Kafka is a finding, so that one run reports
/// the problems of both. Owned by one caller.
/// </summary>
internal sealed class CaptureCheck(CaptureSettings settings)
{
    public List<Finding> Findings { get; } = [.. settings.Warnings.Select(warning => new Finding(IsError: false, warning))];

    public List<TableRoute> Routes { get; } = [];

    /// <summary>The topics of the routes that have been looked up. The value is null if the topic does not exist yet.</summary>
    public Dictionary<string, TopicLayout?> Topics { get; } = [];

    /// <summary>Validates the server's settings, the grants, the tables and their routes.</summary>
    public async Task CheckDatabaseAsync(CancellationToken cancellationToken)
    {
        try
        {
            var source = SourceFactory.Create(settings);
            Findings.AddRange(await source.CheckAsync(cancellationToken));
            Findings.AddRange(new FilterCheck(settings, await source.ListObjectsAsync(cancellationToken), _ => false).Run());
            var (routes, findings) = RouteCheck.Run(settings, await source.DescribeTablesAsync(cancellationToken));
            Routes.AddRange(routes.OrderBy(route => route.Table.ToString(), StringComparer.Ordinal));
            Findings.AddRange(findings);
        }
        catch (Exception failure) when (failure is ConnectException or SourceUnavailableException)
        {
            AddError(failure.Message);
        }
    }

    /// <summary>Validates the access to Kafka and the existing topics of <see cref="Routes"/>.</summary>
    public async Task CheckTopicsAsync(CancellationToken cancellationToken)
    {
        try
        {
            await using var control = new CaptureControl(settings);
            if (await control.DescribeAsync(cancellationToken) is { Status: { Phase: CapturePhase.Failed, LastError: { } error } })
            {
                Findings.Add(new Finding(IsError: false, $"the last run failed: {error.TrimEnd('.')}"));
            }

            Findings.AddRange(await control.CheckFormatAsync(settings, cancellationToken));
            foreach (var (name, needed) in Routes.Select(route => route.Topic).DistinctBy(topic => topic.Name))
            {
                if ((Topics[name] = await control.FindTopicAsync(name, cancellationToken)) is { } topic && topic.Partitions < needed)
                {
                    Findings.Add(new Finding(
                        IsError: true,
                        $"the routing needs {needed} partitions, but the topic {name} has {topic.Partitions}; add partitions to the topic, "
                        + "or lower the count in the canal.mq.* settings"));
                }
            }
        }
        catch (Exception failure) when (failure is BarnabasException or ConnectException)
        {
            AddError($"cannot read from Kafka: {failure.Message}");
        }
    }

    // Reading the tables can fail for a reason that the server check has already reported.
    private void AddError(string message)
    {
        var problem = message.TrimEnd('.');
        if (!Findings.Exists(finding => finding.ToString() == problem))
        {
            Findings.Add(new Finding(IsError: true, problem));
        }
    }
}
