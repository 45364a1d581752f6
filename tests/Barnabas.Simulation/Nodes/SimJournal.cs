namespace Barnabas.Simulation.Nodes;

/// <summary>The shared journal in simulations. Stateless.</summary>
internal static class SimJournal
{
    /// <summary>The smallest cache, so that it often fills and some batches do not fit.</summary>
    public const int CacheBytes = 64 << 10;

    public const int CheckpointMs = 250;

    /// <summary>Returns whether a run uses the journal for every batch. The other runs use it only for topics that sync.</summary>
    public static bool IsOn(ulong seed) => seed % 3 == 1 || Environment.GetEnvironmentVariable("BARNABAS_SIM_JOURNAL") == "1";

    /// <summary>Returns the settings of a node.</summary>
    public static KeyValuePair<string, string>[] GetSettings(bool isOn) =>
        [
            KeyValuePair.Create("barnabas.log.journal", isOn ? "on" : "auto"),
            KeyValuePair.Create("barnabas.log.journal.cache.bytes", $"{CacheBytes}"),
            KeyValuePair.Create("barnabas.log.journal.checkpoint.ms", $"{CheckpointMs}"),
        ];

    /// <summary>Returns whether a warning is one that a replay logs after an ordinary crash or power loss.</summary>
    public static bool IsReplayWarning(string message) =>
        message.Contains("in the journal were not flushed either", StringComparison.Ordinal)
        || message.Contains("ends with an invalid write", StringComparison.Ordinal);
}
