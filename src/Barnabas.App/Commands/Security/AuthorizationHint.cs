using System.CommandLine;
using System.CommandLine.Parsing;
using System.Security.Cryptography.X509Certificates;
using Barnabas.App.ClientConfig;
using Barnabas.Base;
using Barnabas.Broker.Security.Tls;
using Barnabas.Client;

namespace Barnabas.App.Commands.Security;

/// <summary>
/// Adds the principal, the operation and the resource to an authorization error. A broker sends only an error code, so these details are
/// derived from the command line. Stateless.
/// </summary>
internal static class AuthorizationHint
{
    /// <summary>Returns the message for an error of a <c>barnabas</c> command, with a hint if it is an authorization error.</summary>
    public static string Explain(BarnabasException exception, ParseResult parsed)
    {
        if (GetResourceKind(exception.Error) is not { } kind)
        {
            return exception.Message;
        }

        var result = parsed.CommandResult;
        var command = result.Parent is CommandResult { Parent: not null } parent
            ? $"{parent.Command.Name} {result.Command.Name}"
            : result.Command.Name;
        command = command == "topic alter" && parsed.GetResult("--partitions") is null ? "config set" : command;
        var names = result
            .Children.Where(child =>
                child is ArgumentResult { Argument.Name: var name }
                    ? name == kind || name == "name"
                    : (child as OptionResult)?.Option.Name == $"--{kind}"
            )
            .SelectMany(child => child.Tokens);
        return Explain(exception, command, [.. names.Select(token => token.Value)], ConnectionOptions.Shared.GetSettings(parsed));
    }

    /// <summary>Returns the message for an error, with a hint if it is an authorization error.</summary>
    /// <param name="exception">The error.</param>
    /// <param name="command">The <c>barnabas</c> command that sends the same requests, such as <c>topic delete</c>.</param>
    /// <param name="names">The resources on the command line that have the denied resource type.</param>
    /// <param name="settings">The settings of the client.</param>
    public static string Explain(BarnabasException exception, string command, IReadOnlyList<string> names, ClientSettings settings)
    {
        if (GetResourceKind(exception.Error) is not { } kind)
        {
            return exception.Message;
        }

        var name =
            names.Count == 1
                ? names[0]
                : names
                    .Where(candidate => exception.Message.Contains(candidate, StringComparison.Ordinal))
                    .MaxBy(candidate => candidate.Length)
                    ?? settings.Find(
                        kind switch
                        {
                            "group" => "group.id",
                            "transaction" => "transactional.id",
                            _ => "",
                        }
                    )
                    ?? (exception as AdminException)?.Failures[0].Item
                    ?? (names.Count > 0 ? names[0] : "NAME");
        var resource = kind == "cluster" ? kind : $"{kind}:{name}";
        var principal = GetPrincipal(settings.Configure(new AdminOptions()).Security);
        var operations = GetOperations(command, kind);
        return $"{exception.Message.TrimEnd('.')}. {principal} is not authorized: this command needs {string.Join(" and ", operations)} on "
            + $"{resource}{GetOtherNeeds(command)}. "
            + $"An administrator can see why with: barnabas acl explain '{principal}' {operations[0]} '{resource}'";
    }

    /// <summary>Returns the resource type of an authorization error, as <c>barnabas acl</c> spells it; null for any other error.</summary>
    public static string? GetResourceKind(ErrorCode error) =>
        error switch
        {
            ErrorCode.TopicAuthorizationFailed => "topic",
            ErrorCode.GroupAuthorizationFailed => "group",
            ErrorCode.TransactionalIdAuthorizationFailed => "transaction",
            ErrorCode.ClusterAuthorizationFailed => "cluster",
            _ => null,
        };

    private static string[] GetOperations(string command, string kind) =>
        (command, kind) switch
        {
            ("produce" or "bench", "cluster") => ["IdempotentWrite"],
            ("produce", _) or ("txn abort", "transaction") => ["Write"],
            ("consume" or "group seek", _) or ("group delete-offsets", "topic") => ["Read"],
            ("bench", _) => ["Create", "Write", "Read", "Delete"],
            ("topic create", _) => ["Create"],
            ("topic delete" or "topic trim" or "topic purge" or "group delete" or "group delete-offsets", _) => ["Delete"],
            ("topic alter" or "topic add-partitions", _) => ["Alter"],
            ("user add" or "user password" or "user remove" or "acl add" or "acl remove", _) => ["Alter"],
            ("config set" or "config unset" or "quota set" or "quota remove", _) => ["AlterConfigs", "DescribeConfigs"],
            ("config get" or "quota list" or "cert show", _) => ["DescribeConfigs"],
            ("apply" or "export" or "acl explain" or "doctor" or "topic describe", "cluster" or "topic") => ["Describe", "DescribeConfigs"],
            ("schedule list", _) => ["Read"],
            ("schedule cancel" or "schedule commit" or "schedule rollback", _) => ["Write", "Read"],
            ("schedule create", _) => ["Create"],
            ("mirror list" or "mirror status", _) => ["DescribeConfigs", "Describe"],
            ("mirror resync" or "mirror failback" or "mirror demote", "topic") => ["Delete", "AlterConfigs", "Read"],
            ("mirror failback" or "mirror demote", "group") => ["Read"],
            (_, "cluster" or "topic") when command.StartsWith("mirror ", StringComparison.Ordinal) && command != "mirror run" =>
            [
                "AlterConfigs",
                "Describe",
            ],
            ("txn abort", "cluster") => ["Alter"],
            ("cluster reassign" or "cluster rebalance" or "cluster decommission", "topic") => ["AlterConfigs", "Describe"],
            ("cluster reassign" or "cluster rebalance" or "cluster decommission" or "cluster elect", "cluster") => ["Alter", "Describe"],
            ("quorum add" or "quorum remove" or "features set", _) => ["Alter", "Describe"],
            ("txn abort" or "txn describe", "topic") => ["Read"],
            _ => ["Describe"],
        };

    private static string GetOtherNeeds(string command) =>
        command switch
        {
            "schedule create" =>
                " (DescribeConfigs and AlterConfigs if it exists), and AlterConfigs and Write on its target and check topic",
            "schedule cancel" or "schedule commit" or "schedule rollback" => ", and Write on its target",
            "cluster reassign" or "cluster rebalance" or "cluster decommission" =>
                ", and for --throttle AlterConfigs and DescribeConfigs on the cluster and the topics",
            _ => "",
        };

    /// <summary>Returns the likely principal of a client. The broker may map a certificate or a token to another name.</summary>
    public static string GetPrincipal(ClientSecurity security) =>
        security switch
        {
            { Sasl: SaslMechanism.OAuthBearer } or { IsDelegationToken: true } => "User:TOKEN-OWNER",
            { Sasl: not SaslMechanism.None } => $"User:{security.Username}",
            _ when security.ToTls()?.Invoke("localhost").ClientCertificateContext?.TargetCertificate is X509Certificate2 certificate =>
                $"User:{SubjectName.Format(certificate.SubjectName.RawData)}",
            _ => "User:ANONYMOUS",
        };
}
