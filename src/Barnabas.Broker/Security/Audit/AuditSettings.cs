using Barnabas.Broker.Config;
using Barnabas.Log.Directories;

namespace Barnabas.Broker.Security.Audit;

/// <summary>The settings of the audit log. Immutable.</summary>
/// <param name="NodeId">The node ID written to each line of the file.</param>
/// <param name="LogsDenied">Whether denials and failed authentications are recorded.</param>
/// <param name="LogsAllowed">Whether allowed operations are recorded.</param>
/// <param name="File">The audit file, or null to use the operator log.</param>
internal sealed record AuditSettings(int NodeId, bool LogsDenied, bool LogsAllowed, string? File)
{
    /// <summary>The key that specifies the audit file.</summary>
    public const string FileKey = "barnabas.audit.file";

    /// <summary>Reads the settings from the configuration.</summary>
    public static AuditSettings FromConfig(BrokerConfig config)
    {
        var level = config.Text("barnabas.audit");
        return new AuditSettings(
            config.NodeId,
            level != "none",
            level == "all",
            config.Text(FileKey) is { Length: > 0 } file ? DirectoryPath.Normalize(file) : null
        );
    }
}
