using Barnabas.Broker.Config;
using Barnabas.Log.Directories;

namespace Barnabas.Broker.Security.Audit;

/// <summary>The settings of the audit log. Immutable.</summary>
/// <param name="NodeId">The node ID written to each line of the file.</param>
/// <param name="TellsDenied">Whether denials and failed authentications are recorded.</param>
/// <param name="TellsAllowed">Whether allowed operations are recorded.</param>
/// <param name="File">The audit file, or null to use the operator log.</param>
internal sealed record AuditSettings(int NodeId, bool TellsDenied, bool TellsAllowed, string? File)
{
    /// <summary>The key that specifies the audit file.</summary>
    public const string FileKey = "barnabas.audit.file";

    /// <summary>Reads the settings from the configuration.</summary>
    public static AuditSettings Of(BrokerConfig config)
    {
        var told = config.Text("barnabas.audit");
        return new AuditSettings(config.NodeId, told != "none", told == "all", config.Text(FileKey) is { Length: > 0 } file ? DirectoryPath.Of(file) : null);
    }
}
