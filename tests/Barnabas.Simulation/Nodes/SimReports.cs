using System.Text.Json;
using Barnabas.Broker.Logging;
using Barnabas.Simulation.Faults;

namespace Barnabas.Simulation.Nodes;

/// <summary>What a simulated node tells its operator, as far as it is of interest. Owned by the world.</summary>
internal sealed class SimReports : MemoryStream
{
    private readonly List<string> _reports = [], _bugs = [], _warnings = [];

    // A seed that is run again says where a fault was thrown.
    public SimReports() => Log = new OperatorLog(
        this, isJson: true, Environment.GetEnvironmentVariable("BARNABAS_SIM_SEED") is null ? LogLevel.Warn : LogLevel.Debug);

    /// <summary>Where the node writes it.</summary>
    public OperatorLog Log { get; }

    /// <summary>What it warned of that concerns replicas and coordinators.</summary>
    public IReadOnlyList<string> Reports => _reports;

    /// <summary>All warnings and errors.</summary>
    public IReadOnlyList<string> Warnings => _warnings;

    /// <summary>What handlers have thrown.</summary>
    public IReadOnlyList<string> Bugs => _bugs;

    /// <inheritdoc/>
    public override void Write(ReadOnlySpan<byte> buffer)
    {
        using var line = JsonDocument.Parse(buffer.ToArray());
        string Field(string name) => line.RootElement.TryGetProperty(name, out var value) ? value.GetString()! : "";
        var (level, fault) = (Field("level"), Field("fault"));
        if (level is "warn" or "error")
        {
            _warnings.Add(Field("message"));
        }

        switch (Field("source"))
        {
            case "replicas" or "cleaner" or "groups" or "transactions" when level is "warn" or "error":
                _reports.Add(Field("message"));
                break;
            case "network" when level is "error" && !fault.Contains(nameof(SimCrashException), StringComparison.Ordinal):
                _bugs.Add($"{Field("message")}: {fault}");
                break;
        }
    }
}
