using Barnabas.Cluster.LogManagement;
using Barnabas.Cluster.Raft;
using Barnabas.Log;

namespace Barnabas.Broker.Node;

/// <summary>
/// The last word on what a node's configuration says of its logs: the simulator's are smaller than any key allows, so that a short history
/// rolls, cleans and deletes. Immutable.
/// </summary>
internal sealed record NodeShape
{
    /// <summary>Leaves everything as configured.</summary>
    public static NodeShape Configured { get; } = new();

    /// <summary>The logs of a topic.</summary>
    public Func<LogConfig, LogConfig> Log { get; init; } = config => config;

    /// <summary>How logs are compacted.</summary>
    public Func<CleanerSettings, CleanerSettings> Cleaner { get; init; } = settings => settings;

    /// <summary>The metadata log.</summary>
    public Func<MetadataLogConfig, MetadataLogConfig> MetadataLog { get; init; } = config => config;
}
