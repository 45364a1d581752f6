using System.CommandLine;
using Barnabas.App.ClientConfig;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Commands.Declarations.Files;
using Barnabas.App.Commands.Declarations.Planning;
using Barnabas.App.Output;
using Barnabas.Client;

namespace Barnabas.App.Commands.Declarations;

/// <summary><c>barnabas apply</c>: makes a cluster match a resource file. Immutable.</summary>
internal sealed class ApplyCommand
{
    private readonly Argument<string> _file = new("file") { Description = "The YAML file, or - for standard input" };
    private readonly SectionOption _prune = new("--prune", "Delete undeclared resources of these kinds", [.. Sections.All, Plan.Configs]);
    private readonly Option<string?> _planId = new("--plan-id")
    {
        Description = "Fail unless the plan still has this ID, which an earlier run printed",
        HelpName = "ID",
    };
    private readonly Option<bool> _allowLockout = new(AccessGuard.Override)
    {
        Description = "Allow changes that may lock out this principal, a super user or a node",
    };
    private readonly Option<bool> _allowDrift = new("--allow-drift")
    {
        Description = "Only warn if a topic has more partitions or another replication factor than declared",
    };
    private readonly Option<bool> _execute = AdminCommand.CreateExecuteOption();
    private readonly Option<string?> _format = AdminCommand.CreateFormatOption();

    public static Command CreateCommand()
    {
        var apply = new ApplyCommand();
        var command = new Command("apply", "Apply a YAML file of topics, schedules, users, ACLs and quotas")
        {
            apply._file,
            apply._prune,
            apply._planId,
            apply._allowLockout,
            apply._allowDrift,
            apply._execute,
            apply._format,
        };
        ConnectionOptions.Shared.AddTo(command);
        command.SetCheckedAction(apply.RunAsync);
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var plan = new Plan(parsed.GetValue(_file)!, _prune.Read(parsed) ?? [])
        {
            AllowsDrift = parsed.GetValue(_allowDrift),
            AllowsConcurrentRuns = parsed.GetValue(_planId) is null,
        };
        var file = await ResourceFileReader.ReadAsync(parsed.GetValue(_file)!, cancellationToken).ConfigureAwait(false);
        var admin = await AdminCommand.CreateAdminAsync(parsed, cancellationToken).ConfigureAwait(false);
        await using (admin.ConfigureAwait(false))
        {
            var clusterId = await PlanOutput.PrintClusterAsync(admin, parsed, cancellationToken).ConfigureAwait(false);
            var caller = ConnectionOptions.Shared.GetSettings(parsed).Configure(new AdminOptions()).Security;
            var guard = new AccessGuard(admin, plan, caller, parsed.GetValue(_allowLockout), cancellationToken);
            await new TopicPlanner(admin, plan, file.Topics, file.OwnedPrefixes, cancellationToken).PlanAsync().ConfigureAwait(false);
            await new UserPlanner(admin, plan, guard, cancellationToken).PlanAsync(file.Users).ConfigureAwait(false);
            await new AclPlanner(admin, plan, guard, cancellationToken).PlanAsync(file.Acls).ConfigureAwait(false);
            await QuotaPlanner.PlanAsync(admin, plan, file.Quotas, cancellationToken).ConfigureAwait(false);
            await plan.ValidateAsync().ConfigureAwait(false);
            if (Confirm(parsed, plan, plan.GetId(clusterId)))
            {
                await plan.ExecuteAsync(cancellationToken).ConfigureAwait(false);
                Console.Error.WriteLine("The plan was applied.");
            }
        }

        return 0;
    }

    /// <summary>Prints the plan, and returns whether to execute it.</summary>
    private bool Confirm(ParseResult parsed, Plan plan, string id)
    {
        var table = new Table("action", "kind", "name", "setting", "from", "to");
        if (!plan.Changes.Any())
        {
            PlanOutput.PrintEmpty(parsed, table, _format, "There is nothing to change.");
            return false;
        }

        foreach (var change in plan.Changes)
        {
            table.Add(change.Action, change.Kind, change.Name, change.Setting, change.From, change.To);
        }

        table.Print(parsed.GetValue(_format), parsed.InvocationConfiguration.Output);
        Console.Error.WriteLine($"Plan ID: {id}");
        if (parsed.GetValue(_planId) is { } expected && expected != id)
        {
            PlanOutput.Reject($"the file, the options or the cluster differ from those of plan '{expected}'; review the new plan");
        }

        return PlanOutput.Confirm(parsed, _execute);
    }
}
