using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.Text;

namespace Barnabas.WebConsole;

/// <summary>The state of a capture, as <c>barnabas capture status</c> shows it. Immutable.</summary>
internal sealed record CaptureSummary(
    string Name,
    string State,
    string? Position,
    long? LagMs,
    string? Snapshot,
    int Standbys,
    int Tables,
    IReadOnlyList<string> Notes
);

/// <summary>
/// The commands whose results the console shows, and whose code is outside the client library. Each runs with the visitor's client, and
/// throws <see cref="BarnabasException"/> or <see cref="ArgumentException"/>. Any thread may call them.
/// </summary>
internal interface IConsoleCommands
{
    /// <summary>Returns what a command prints with <c>-o json</c>.</summary>
    Task<byte[]> GetJsonAsync(Admin admin, Action<ClientOptions> configure, ShellCommand command, CancellationToken cancellationToken);

    /// <summary>Returns the line that <c>barnabas acl explain</c> prints.</summary>
    Task<string> ExplainAclAsync(
        Admin admin,
        string principal,
        string operation,
        string resource,
        string host,
        CancellationToken cancellationToken
    );

    /// <summary>Returns an ACL with its host in the form that brokers compare, and rejects one that can never match.</summary>
    Acl CheckAcl(Acl acl);

    /// <summary>Describes the captures whose state the visitor may read.</summary>
    Task<IReadOnlyList<CaptureSummary>> ListCapturesAsync(
        Admin admin,
        Action<ClientOptions> configure,
        CancellationToken cancellationToken
    );
}
