namespace Barnabas.TestRunner;

/// <summary>Orders the steps of a run so that they keep the processors busy. Immutable.</summary>
internal sealed class Schedule(Options options)
{
    private readonly TestProject[] _projects = options.SelectProjects();
    private readonly Report _report = new();

    public async Task<Report> RunAsync()
    {
        var preparation = new Preparation(options, _report);

        // The installation mostly waits, so the first builds run meanwhile.
        var installation = preparation.InstallClientsAsync();

        // The simulator's campaigns use the processor time that everything else leaves, of which the builds leave the most.
        var simulator = _projects.Where(project => project == TestProject.Simulation && options.Level >= Level.Full).ToArray();
        var isReady = await preparation.BuildAsync(simulator);
        var simulation = isReady ? RunInTurnAsync(simulator) : Task.CompletedTask;

        // All builds come before the other tests, some of which run the build tools themselves.
        var others = _projects.Except(simulator).ToArray();
        if (isReady && await preparation.PrepareAsync(others, installation))
        {
            await RunTestsAsync(others);
        }
        else
        {
            // A killed package manager would leave the system half configured.
            await installation;
            Children.KillAll();
        }

        await simulation;
        return _report;
    }

    /// <summary>Runs the projects in several queues, because their tests spend much of their time waiting.</summary>
    private async Task RunTestsAsync(TestProject[] projects)
    {
        var simulation = RunInTurnAsync(projects.Where(project => project == TestProject.Simulation));
        var unit = RunInTurnAsync(projects.Where(project => project == TestProject.Unit));
        await RunInTurnAsync(projects.Except([TestProject.Simulation, TestProject.Unit]).Where(project => !project.IsBlackBox));

        // The black-box campaigns start many servers, which need the whole machine.
        await (options.Level == Level.Basic ? Task.CompletedTask : unit);
        await RunInTurnAsync(projects.Where(project => project.IsBlackBox));
        await Task.WhenAll(simulation, unit);
    }

    private async Task RunInTurnAsync(IEnumerable<TestProject> projects)
    {
        foreach (var project in projects.TakeWhile(_ => !Children.IsStopped))
        {
            await new ProjectRun(project, options, _report).RunAsync();
        }
    }
}
