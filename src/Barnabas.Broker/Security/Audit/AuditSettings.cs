using Barnabas.Broker.Config;
using Barnabas.Log.Directories;

namespace Barnabas.Broker.Security.Audit;

/// <summary>What the audit tells, and where. Immutable.</summary>
/// <param name="NodeId">This node, which each line of a file names.</param>
/// <param name="TellsDenied">Whether it tells of what was denied, and of log-ins that failed.</param>
/// <param name="TellsAllowed">Whether it tells of what was allowed too.</param>
/// <param name="File">The file; null for the operator's log.</param>
internal sealed record AuditSettings(int NodeId, bool TellsDenied, bool TellsAllowed, string? File)
{
    /// <summary>The key that names the file.</summary>
    public const string FileKey = "barnabas.audit.file";

    /// <summary>As the configuration has it.</summary>
    public static AuditSettings Of(BrokerConfig config)
    {
        var told = config.Text("barnabas.audit");
        return new AuditSettings(config.NodeId, told != "none", told == "all", config.Text(FileKey) is { Length: > 0 } file ? DirectoryPath.Of(file) : null);
    }
}
