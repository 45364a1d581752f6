using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Platform;

namespace Barnabas.App.Start;

/// <summary>The arguments of <c>barnabas start</c>. Immutable.</summary>
/// <param name="File">The properties file, or null.</param>
/// <param name="Data">From <c>--data</c>.</param>
/// <param name="Listen">From <c>--listen</c>.</param>
/// <param name="Settings">From <c>--config</c>, in order.</param>
/// <param name="Verbose">From <c>--verbose</c>.</param>
/// <param name="Quiet">From <c>--quiet</c>.</param>
/// <param name="AllowPublic">From <c>--insecure-allow-public</c>.</param>
/// <param name="IsStrict">From <c>--strict</c>.</param>
/// <param name="Nodes">From <c>--nodes</c>.</param>
/// <param name="User">From <c>--user</c>.</param>
/// <param name="PasswordFile">From <c>--password-file</c>.</param>
/// <param name="Save">From <c>--save</c>.</param>
/// <param name="Tls">From <c>--tls</c>.</param>
/// <param name="IsMember">Whether this process is a node of a local cluster, started by a parent process.</param>
internal sealed record StartArguments(
    string? File = null,
    string? Data = null,
    string? Listen = null,
    IReadOnlyList<KeyValuePair<string, string>>? Settings = null,
    bool Verbose = false,
    bool Quiet = false,
    bool AllowPublic = false,
    bool IsStrict = false,
    int Nodes = 1,
    bool IsMember = false,
    string? User = null,
    string? PasswordFile = null,
    string? Tls = null,
    string? Save = null
)
{
    /// <summary>The internal option that marks a node of a local cluster. It must directly follow <c>start</c>.</summary>
    public const string MemberOption = "--member";

    /// <summary>Converts the arguments and the environment to the inputs of the configuration loader.</summary>
    public ConfigInputs ToInputs(IEnumerable<KeyValuePair<string, string>> environment) =>
        new()
        {
            File = File,
            Environment = environment,
            Flags = Settings ?? [],
            Data = Data,
            Listen = Listen,
            AllowPublic = AllowPublic,
            IsStrict = IsStrict,
            User = User,
            Tls = Tls,
            MemoryBytes = ProcessSizes.MemoryBytes,
            HasConsole = true,
            IsLocalClusterNode = IsMember,
        };

    /// <summary>
    /// Converts the arguments back to a command line. Omits <see cref="Nodes"/>, <see cref="IsMember"/>, <see cref="User"/>,
    /// <see cref="PasswordFile"/>, <see cref="Save"/> and <see cref="Tls"/>.
    /// </summary>
    public IEnumerable<string> ToCommandLine()
    {
        IEnumerable<string?> words =
        [
            File,
            .. Data is null ? [] : (string[])["--data", Data],
            .. Listen is null ? [] : (string[])["--listen", Listen],
            .. (Settings ?? []).SelectMany(setting => (string[])["--config", $"{setting.Key}={setting.Value}"]),
            Verbose ? "--verbose" : null,
            Quiet ? "--quiet" : null,
            AllowPublic ? "--insecure-allow-public" : null,
            IsStrict ? "--strict" : null,
        ];
        return words.OfType<string>();
    }
}
