using Barnabas.App.Commands.Administration;
using Barnabas.App.Commands.Capture;
using Barnabas.App.Commands.Cluster;
using Barnabas.App.Commands.Doctor;
using Barnabas.App.Commands.Mirroring;
using Barnabas.App.Commands.Schedules;
using Barnabas.App.Commands.Security;
using Barnabas.App.Output;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Connect;
using Barnabas.Connect.Capture.Pipeline;
using Barnabas.Operations.Diagnosis;
using Barnabas.Operations.Text;
using Barnabas.WebConsole;

namespace Barnabas.App.Web;

/// <summary>Gives the web console the results of this program's commands. Stateless.</summary>
internal sealed class ConsoleCommands : IConsoleCommands
{
    public async Task<byte[]> GetJsonAsync(Admin admin, Action<ClientOptions> configure, ShellCommand command, CancellationToken token)
    {
        using var output = new MemoryStream();
        (await ReadAsync(admin, configure, command, token)).Print("json", output);
        return output.ToArray();
    }

    public Task<string> ExplainAclAsync(
        Admin admin,
        string principal,
        string operation,
        string resource,
        string host,
        CancellationToken token
    ) => AclCommands.ExplainAsync(admin, principal, operation, resource, host, token);

    public Acl CheckAcl(Acl acl)
    {
        var normalized = acl with { Host = AclText.NormalizeHost(acl.Host) };
        return AclText.FindIneffectiveReason(normalized, allowsCommas: true) is { } reason
            ? throw new ArgumentException($"This ACL would match nothing: {reason}.")
            : normalized;
    }

    public async Task<IReadOnlyList<CaptureSummary>> ListCapturesAsync(
        Admin admin,
        Action<ClientOptions> configure,
        CancellationToken token
    ) => (await DescribeCapturesAsync(admin, configure, token)).ConvertAll(each => CaptureStatusPrinter.Summarize(each.Name, each.Report));

    private static async Task<Table> ReadAsync(
        Admin admin,
        Action<ClientOptions> configure,
        ShellCommand command,
        CancellationToken token
    ) =>
        (command.Name, command.Arguments) switch
        {
            ("doctor", _) => DoctorCommand.CreateTable(await new ClusterDiagnosis(admin).RunAsync(token).ToListAsync(token)),
            ("topic list", _) => await TopicCommands.ListAsync(admin, includesInternal: command.Options.Count > 0, warn: null, token),
            ("topic describe", [var topic]) => await TopicCommands.DescribeAsync(
                admin,
                [await admin.Topics.DescribeAsync(topic, token)],
                warn: null,
                token
            ),
            ("config get", [var kind, var name]) => ConfigCommands.CreateTable([
                .. await admin.Configs.DescribeAsync(new(Enum.Parse<ConfigKind>(kind, ignoreCase: true), name), token),
            ]),
            ("group list", _) => await GroupCommands.ListAsync(admin, token),
            ("group lag", [var group]) => GroupCommands.CreateLagTable(await admin.Groups.GetLagAsync(group, token)),
            ("cluster info", _) => ClusterCommands.CreateTable(await ClusterOverview.ReadAsync(admin, token), isTable: false),
            ("cluster quorum", _) => QuorumCommands.CreateTable(await admin.Quorum.DescribeAsync(token)),
            ("txn list", _) => await TransactionCommands.ListAsync(admin, token),
            ("user list", _) => await UserCommands.ListAsync(admin, token),
            ("acl list", _) => AclCommands.CreateTable(await admin.Acls.ListAsync(token)),
            ("quota list", _) => await QuotaCommands.ListAsync(admin, default, token),
            ("schedule list", _) => await ScheduleCommands.ListTopicsAsync(admin, token),
            ("capture status", _) => CaptureStatusPrinter.CreateDetails(await DescribeCapturesAsync(admin, configure, token)),
            ("mirror status", _) => MirrorStatusCommands.CreateDetails(
                (await MirrorStatusCommands.DescribeAllAsync(admin, token)).SelectMany(mirror => mirror.GetLines())
            ),
            _ => throw new InvalidOperationException($"'{command.Name}' has no JSON output for the console"),
        };

    private static async Task<List<(string Name, CaptureReport Report)>> DescribeCapturesAsync(
        Admin admin,
        Action<ClientOptions> configure,
        CancellationToken token
    )
    {
        try
        {
            return await CaptureCommands.DescribeAsync(await CaptureCommands.ListAsync(admin, token), configure, token);
        }
        catch (ConnectException error)
        {
            throw new BarnabasException(
                (error.InnerException as BarnabasException)?.Error ?? Base.ErrorCode.UnknownServerError,
                error.Message
            );
        }
    }
}
