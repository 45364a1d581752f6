using System.Text.Json;
using Barnabas.Shared;
using Barnabas.Simulation.Runs;

namespace Barnabas.Simulation.Handlers;

/// <summary>
/// Runs seeds of <see cref="HandlerWorld"/> in a dedicated process. The client continues on the thread pool, whose order is deterministic
/// only if it has one thread and no other work. Stateless.
/// </summary>
internal static class HandlerProcess
{
    public const string Argument = "simulate-handlers";

    /// <summary>Starts the process, and returns its results.</summary>
    public static List<SeedResult> Run(IEnumerable<ulong> seeds)
    {
        string[] arguments = [typeof(HandlerProcess).Assembly.Location, Argument, .. seeds.Select(seed => $"{seed}")];

        // The simulator gets only the processor time that the other tests leave, so no limit fits. ./test detects a hang.
        var finished = Command.Run("dotnet", arguments, limit: Timeout.InfiniteTimeSpan).Succeeded();
        return JsonSerializer.Deserialize<List<SeedResult>>(finished.Text)!;
    }

    /// <summary>The entry point of that process.</summary>
    public static int Serve(string[] seeds)
    {
        Assert.True(ThreadPool.SetMinThreads(1, 1) && ThreadPool.SetMaxThreads(1, 1));
        var running = Task.Run(async () =>
        {
            List<SeedResult> results = [];
            foreach (var seed in seeds)
            {
                results.Add(await new HandlerWorld(new HandlerPlan(ulong.Parse(seed))).RunAsync());
            }

            return results;
        });
        Console.WriteLine(JsonSerializer.Serialize(running.GetAwaiter().GetResult()));
        return 0;
    }
}
