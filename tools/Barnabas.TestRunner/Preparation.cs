using System.Text.Json;

namespace Barnabas.TestRunner;

/// <summary>The installations, checks and builds before the tests. A step reports its failure and returns false. Immutable.</summary>
internal sealed class Preparation(Options options, Report report)
{
    public async Task<bool> InstallClientsAsync() =>
        !options.InstallsClients || await RunAsync("installing the third-party clients", "tests/install-clients");

    /// <summary>Returns false if the tests cannot run.</summary>
    public async Task<bool> PrepareAsync(TestProject[] projects, Task<bool> installation)
    {
        var needsProgram = projects.Any(project => project.IsBlackBox || options.Level != Level.Quick);
        var program = needsProgram && options.InstallsClients ? BuildProgramQuietlyAsync() : Task.CompletedTask;
        if (!await installation)
        {
            return false;
        }

        if (options.Level >= Level.Full)
        {
            await CheckFormattingAsync();
            await ArchiveKafkaClassesAsync();
        }

        await program;
        if (needsProgram)
        {
            if (!await RunAsync("building the program", "./barnabas", "version"))
            {
                return false;
            }

            TestEnvironment.Set("BARNABAS_PROGRAM", Path.GetFullPath("artifacts/barnabas/barnabas"));
        }

        if (projects.Contains(TestProject.Conformance))
        {
            await RunAsync("downloading and building what the black-box tests need", "tests/prepare-packages", $"{options.Level}");
        }

        return await BuildAsync(projects);
    }

    /// <summary>Builds the projects of each configuration together, so that their common references are evaluated once.</summary>
    public async Task<bool> BuildAsync(TestProject[] projects)
    {
        foreach (var group in projects.DistinctBy(project => project.Assembly).GroupBy(project => project.GetConfiguration(options.Level)))
        {
            const string Filter = $"{ResultFolder.Path}/projects.slnf";
            var files = group.Select(project => $"{project.Folder}/{project.Assembly}.csproj");
            File.WriteAllText(Filter, JsonSerializer.Serialize(new { solution = new { path = "../../Barnabas.slnx", projects = files } }));
            var step = $"building {string.Join(", ", group.Select(project => project.Assembly))}";
            if (
                !await RunQuietlyAsync(
                    step,
                    "tools/dotnet-build",
                    "build",
                    Filter,
                    "-c",
                    group.Key,
                    "-v",
                    "q",
                    "--nologo",
                    "-clp:ErrorsOnly"
                )
            )
            {
                return false;
            }
        }

        return true;
    }

    // If this build fails, perhaps for lack of a package that is being installed, the next one repeats it and reports why.
    private static Task BuildProgramQuietlyAsync() => Children.RunAsync(["./barnabas", "version"], _ => { });

    private async Task CheckFormattingAsync() =>
        _ =
            await RunQuietlyAsync("installing the formatter", "dotnet", "tool", "restore")
            && await RunAsync("checking the formatting, which 'dotnet csharpier format .' corrects", "dotnet", "csharpier", "check", ".");

    // Kafka starts faster with the archive, but does not need it.
    private async Task ArchiveKafkaClassesAsync()
    {
        if (options.Filter is null && TestEnvironment.Get("KAFKA_HOME") is { } kafka)
        {
            Progress.Say("archiving Kafka's classes");
            var archive = Path.GetFullPath("artifacts/kafka-classes.jsa");
            if (await Children.RunAsync(["tests/isolate", "tests/kafka/archive-classes", kafka, archive]) == 0)
            {
                TestEnvironment.Set("BARNABAS_KAFKA_ARCHIVE", archive);
            }
        }
    }

    private async Task<bool> RunAsync(string step, params string[] command)
    {
        Progress.Say(step);
        return Conclude(step, await Children.RunAsync(command), []);
    }

    /// <summary>Prints the output only after a failure.</summary>
    private async Task<bool> RunQuietlyAsync(string step, params string[] command)
    {
        Progress.Say(step);
        List<string> output = [];
        return Conclude(step, await Children.RunAsync(command, output.Add), output);
    }

    private bool Conclude(string step, int code, List<string> output)
    {
        if (code != 0 && !Children.IsStopped)
        {
            output.ForEach(Console.WriteLine);
            report.Fail(step);
        }

        return code == 0;
    }
}
