using Barnabas.Client;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Formats;
using Barnabas.Connect.Capture.Masking;
using Barnabas.Connect.Capture.Pipeline;
using Barnabas.Connect.Capture.Pipeline.State;
using Barnabas.Connect.Capture.Routing;
using Barnabas.Connect.Capture.Sources;
using Barnabas.Connect.Capture.Takeover;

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

    /// <summary>Validates the database, the stored state and the topics.</summary>
    /// <param name="readsKafka">False to validate only the database, because Kafka is known to be unreachable.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    public async Task RunAsync(bool readsKafka, CancellationToken cancellationToken)
    {
        var isDatabaseChecked = false;
        try
        {
            if (readsKafka)
            {
                await using var control = new CaptureControl(settings);
                var state = await control.ReadStateAsync(cancellationToken);
                isDatabaseChecked = true;
                if (await CheckDatabaseAsync(state, cancellationToken))
                {
                    await CheckPositionAsync(control, state, cancellationToken);
                }

                await CheckTopicsAsync(control, state, cancellationToken);
            }
        }
        catch (Exception failure) when (failure is BarnabasException or ConnectException)
        {
            AddError($"cannot read from Kafka: {failure.Message}");
        }

        if (!isDatabaseChecked)
        {
            await CheckDatabaseAsync(StoredState.Empty, cancellationToken);
        }
    }

    /// <summary>Validates the server's settings, the grants, the tables and their routes. Returns false if that was interrupted.</summary>
    private async Task<bool> CheckDatabaseAsync(StoredState state, CancellationToken cancellationToken)
    {
        try
        {
            var source = SourceFactory.Create(settings);
            source = state.HasCheckpoint ? source.WithState(state.ReadSourceState()) : source;
            Findings.AddRange(await source.CheckAsync(cancellationToken));
            Findings.AddRange(new FilterCheck(settings, await source.ListObjectsAsync(cancellationToken), _ => false).Run());
            var tables = await source.DescribeTablesAsync(cancellationToken);
            Findings.AddRange(tables.SelectMany(MaskCheck.Run));
            Findings.AddRange(state.HasRun || settings.Format == CaptureFormat.Canal ? [] : tables.SelectMany(TextColumnCheck.Run));
            var (routes, findings) = RouteCheck.Run(settings, tables);
            Routes.AddRange(routes.OrderBy(route => route.Table.ToString(), StringComparer.Ordinal));
            Findings.AddRange(findings);
            return true;
        }
        catch (Exception failure) when (failure is ConnectException or SourceUnavailableException)
        {
            AddError(failure.Message);
            return false;
        }
    }

    /// <summary>Verifies that the server continues the history of the stored position.</summary>
    private async Task CheckPositionAsync(CaptureControl control, StoredState state, CancellationToken cancellationToken)
    {
        try
        {
            var source = SourceFactory.Create(settings);
            await (state.ReadSourceCheckpoint(source) is { } stored ? source.VerifyAsync(stored, cancellationToken) : Task.CompletedTask);
        }
        catch (Exception failure) when (failure is ConnectException or SourceUnavailableException)
        {
            // A capture that has advanced meanwhile has verified the position, and may have moved its slot past it.
            if ((await control.ReadStateAsync(cancellationToken)).ReadCheckpoint()?.Position == state.ReadCheckpoint()?.Position)
            {
                AddError(failure.Message);
            }
        }
    }

    /// <summary>Validates the existing topics of <see cref="Routes"/>, and the last records that the capture wrote.</summary>
    private async Task CheckTopicsAsync(CaptureControl control, StoredState state, CancellationToken cancellationToken)
    {
        if (await control.DescribeAsync(cancellationToken) is { Status: { Phase: CapturePhase.Failed, LastError: { } error } })
        {
            Findings.Add(new Finding(IsError: false, $"the last run failed: {error.TrimEnd('.')}"));
        }

        Findings.AddRange(new SettingsCheck(settings, state).CheckFormat());
        foreach (
            var (name, needed) in Routes
                .Where(route => route.Encoder is not null)
                .Select(route => route.Topic)
                .DistinctBy(topic => topic.Name)
        )
        {
            if ((Topics[name] = await control.FindTopicAsync(name, cancellationToken)) is { } topic && topic.Partitions < needed)
            {
                Findings.Add(
                    new Finding(
                        IsError: true,
                        $"the routing needs {needed} partitions, but the topic {name} has {topic.Partitions}; add partitions to the topic, "
                            + "or lower the count in the canal.mq.* settings"
                    )
                );
            }
        }

        var takeover = control.CreateTakeoverCheck(settings, state);
        try
        {
            await takeover.RunAsync(Routes, cancellationToken);
        }
        catch (Exception failure) when (failure is ConnectException or SourceUnavailableException)
        {
            AddError($"cannot compare the existing records: {failure.Message}");
        }

        Findings.AddRange(takeover.Findings);
        try
        {
            var inherited = new InheritedKeys(takeover.Keys, settings.Output.KeyEncoding);
            var encodings = await new EncodingCheck(settings, control, state, inherited).RunAsync(Routes, Topics, cancellationToken);
            Findings.AddRange(encodings.Except(takeover.Findings));
            Findings.AddRange(await control.CheckTailsAsync(state, settings, new ChangeEncoder(settings), cancellationToken));
        }
        catch (ConnectException invalidRouting)
        {
            AddError(invalidRouting.Message);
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
