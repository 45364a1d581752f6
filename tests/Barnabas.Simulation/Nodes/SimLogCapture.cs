using System.Text.Json;
using Barnabas.Base.Seams;
using Barnabas.Broker.Logging;

namespace Barnabas.Simulation.Nodes;

/// <summary>Captures the warnings and errors that a simulated node logs. Owned by the simulator's thread.</summary>
internal sealed class SimLogCapture : MemoryStream
{
    private readonly List<string> _reports = [],
        _handlerErrors = [],
        _warnings = [];

    // When a single seed is replayed, log at debug level to include stack traces.
    public SimLogCapture() =>
        Log = new OperatorLog(
            this,
            isJson: true,
            Environment.GetEnvironmentVariable("BARNABAS_SIM_SEED") is null ? LogLevel.Warn : LogLevel.Debug
        );

    /// <summary>The log to which the node writes.</summary>
    public OperatorLog Log { get; }

    /// <summary>The warnings and errors about replicas and coordinators.</summary>
    public IReadOnlyList<string> Reports => _reports;

    /// <summary>All warnings and errors.</summary>
    public IReadOnlyList<string> Warnings => _warnings;

    /// <summary>The failures that the node has confined to a request or a partition.</summary>
    public IReadOnlyList<string> HandlerErrors => _handlerErrors;

    /// <summary>The partitions in which the simulation has injected corruption, so that the node may report failures.</summary>
    public List<string> Corrupted { get; } = [];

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
            case "healing"
            or "failure" when Corrupted.Exists(name => $"{Field("message")} {fault}".Contains(name, StringComparison.Ordinal)):
                break;
            case "healing" or "metadata" when Field("message").Contains(" is damaged", StringComparison.Ordinal):
                _handlerErrors.Add(Field("message"));
                break;
            case "failure" when !IsExpected(Field("message"), fault):
                _handlerErrors.Add($"{Field("message")}: {fault}");
                break;
        }
    }

    // A node reports the faults of the store, the shortages that delay its background work, and a controller that it cannot use.
    private static bool IsExpected(string message, string fault) =>
        fault.Contains(nameof(TieredStorageException), StringComparison.Ordinal)
        || fault.Contains("the request to the controller failed", StringComparison.Ordinal)
        || (
            message.Contains("the broker retries", StringComparison.Ordinal)
            && fault.Split(':')[0].Split('.')[^1] is nameof(DiskFullException) or nameof(ResourceExhaustedException)
        );
}
