using Barnabas.Client.Administering;
using Barnabas.Protocol.Sasl;
using Barnabas.Protocol.Schedules;

namespace Barnabas.App.Commands.Declarations.Files;

/// <summary>The resources that a file declares. <paramref name="Topics"/> includes the schedule topics. Immutable.</summary>
internal sealed record ResourceFile(
    IReadOnlyList<DeclaredTopic> Topics,
    IReadOnlyList<DeclaredUser> Users,
    IReadOnlyList<DeclaredAcl> Acls,
    IReadOnlyList<DeclaredQuota> Quotas
)
{
    /// <summary>The key of <see cref="OwnedPrefixes"/>.</summary>
    public const string OwnedPrefixesKey = "ownedTopicPrefixes";

    /// <summary>The prefixes of the topics and schedules that pruning may delete, or null for all.</summary>
    public IReadOnlyList<string>? OwnedPrefixes { get; init; }
}

/// <summary>The top-level keys of a resource file. Stateless.</summary>
internal static class Sections
{
    public const string Topics = "topics",
        Schedules = "schedules",
        Users = "users",
        Acls = "acls",
        Quotas = "quotas";

    public static readonly string[] All = [Topics, Schedules, Users, Acls, Quotas];
}

/// <summary>A topic or a schedule topic. A null count selects the default for a new topic, and accepts any existing one.</summary>
internal sealed record DeclaredTopic(int Line, string Name, int? Partitions, int? ReplicationFactor)
{
    public Dictionary<string, string> Config { get; } = [];

    public Dictionary<string, int> ConfigLines { get; } = [];

    public string? Target => Config.GetValueOrDefault(ScheduleSettings.TargetKey);
}

/// <summary>A SCRAM user. Null stands for a key that the file omits.</summary>
internal sealed record DeclaredUser(int Line, string Name, IReadOnlyList<ScramHash>? Mechanisms, int? Iterations)
{
    public string? Password { get; init; }

    /// <summary>Reads the password for a missing credential. Its source need not exist otherwise.</summary>
    public Func<string>? ReadInitialPassword { get; init; }
}

/// <summary>An ACL, with its principal and host as the file spells them.</summary>
internal sealed record DeclaredAcl(int Line, Acl Acl);

/// <summary>The quotas of one entity.</summary>
internal sealed record DeclaredQuota(int Line, QuotaEntity Entity, IReadOnlyDictionary<string, double> Values);
