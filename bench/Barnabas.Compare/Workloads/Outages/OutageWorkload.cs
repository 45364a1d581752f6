using System.Text.Json;
using Barnabas.Compare.Workloads.Outages.Lab;

namespace Barnabas.Compare.Workloads.Outages;

/// <summary>What the process of a round needs to know. Immutable.</summary>
/// <param name="Outage">The name of the outage.</param>
/// <param name="Commands">The commands of the brokers.</param>
/// <param name="Settings">Space-separated additional settings of the brokers.</param>
/// <param name="Folder">The working directory.</param>
/// <param name="Disks">The mounted disks of the nodes.</param>
/// <param name="Java">The command of a JVM for the probe.</param>
/// <param name="ClassFolder">The folder with the compiled probe.</param>
/// <param name="Barnabas">The executable whose doctor examines the cluster, or null for a cluster of Kafka.</param>
/// <param name="Scale">The factor for the duration of a <see cref="Saturation"/>.</param>
/// <param name="LogFolder">The folder for the output of the nodes, or null to discard it.</param>
internal sealed record OutagePlan(
    string Outage,
    BrokerProgram Commands,
    string Settings,
    string Folder,
    LoopDisk[] Disks,
    string[] Java,
    string ClassFolder,
    string? Barnabas,
    double Scale,
    string? LogFolder
);

/// <summary>
/// Runs an <see cref="OutageRound"/> in a process with a new network namespace. This process owns the disks, so that it can thaw them
/// after it has killed that one. Immutable.
/// </summary>
internal class OutageWorkload(Outage outage) : Workload(outage.Name, outage.Title, outage.Setup)
{
    /// <inheritdoc/>
    public override bool NeedsWarmUp => false;

    /// <inheritdoc/>
    public override bool IsTimed => false;

    /// <inheritdoc/>
    public override int Rounds => 1;

    /// <inheritdoc/>
    public override bool IsIsolated => true;

    /// <inheritdoc/>
    public override int MaxSeconds => outage.MaxSeconds;

    /// <inheritdoc/>
    public override long GetDiskBytes(double scale, long memoryLimitBytes) => LoopDisk.SizeBytes;

    /// <inheritdoc/>
    public override (Metric, double)[] Run(Contender contender) => Run(contender, logFolder: null);

    protected (Metric Metric, double Value)[] Run(Contender contender, string? logFolder)
    {
        // The kernel lists mount points without symbolic links.
        var folder = Directory.CreateDirectory(Path.Combine(contender.Broker.Folder, "outage")).FullName;
        ChildProcess.Run(["realpath", "."], folder, onLine: path => folder = path);
        LoopDisk[] disks = [.. contender.Nodes.Select(node => new LoopDisk(Path.Combine(folder, $"disk-{node.Id}")))];
        var commands = contender.Commands;
        if (Setup.LimitsHeap && !contender.IsPeer)
        {
            commands = commands with { Server = ["env", $"DOTNET_GCHeapHardLimit={192 << 20:X}", .. commands.Server] };
        }
        else if (contender.IsPeer)
        {
            // In so short a run, the optimizing compiler takes more CPU time from Kafka and the concurrent outages than it saves.
            commands = commands with { Server = [commands.Server[0], "-XX:TieredStopAtLevel=1", .. commands.Server[1..]] };
        }

        try
        {
            Array.ForEach(disks, disk => disk.Create());
            var (classes, barnabas) = (contender.Broker.Folder, contender.IsPeer ? null : contender.Program);
            var (java, scale) = (JavaClients.Compile(classes), contender.Scale);
            var plan = new OutagePlan(Name, commands, contender.Settings, folder, disks, java, classes, barnabas, scale, logFolder);
            string[] round = ["dotnet", typeof(OutageRound).Assembly.Location, OutageRound.Command, JsonSerializer.Serialize(plan)];
            var (output, limitSeconds) = (new List<string>(), OutageCatalog.Find(Name, scale).MaxSeconds + Wait.LimitSeconds);
            ChildProcess.RunInSession(["unshare", "--net", .. round], folder, output.Add, limitSeconds);

            var notes = output.FindAll(line => line.StartsWith(OutageRound.NotePrefix, StringComparison.Ordinal));
            notes.ForEach(note => Console.Error.WriteLine($"          {Name}: {note[OutageRound.NotePrefix.Length..]}"));
            var lines = output.Except(notes).Select(line => line.Split(' '));
            Metric[] metrics = [.. Metric.All, .. Metric.All.Select(metric => metric.Unfinished)];
            return [.. lines.Select(words => (metrics.Single(each => each.Key == words[0]), double.Parse(words[1], provider: null)))];
        }
        finally
        {
            LoopDisk.DeleteAll(disks);
            Directory.Delete(folder, recursive: true);
        }
    }
}
