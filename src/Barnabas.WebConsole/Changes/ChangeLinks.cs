using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.Security;
using Barnabas.WebConsole.Ui;
using Barnabas.WebConsole.Visitors;
using Microsoft.AspNetCore.WebUtilities;

namespace Barnabas.WebConsole.Changes;

/// <summary>
/// Removes the links to changes that a visitor may not make. A link stays if the cluster does not report the permission in time, because
/// the cluster authorizes the change itself. Stateless.
/// </summary>
internal static class ChangeLinks
{
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(30);

    public static async Task<Page> FilterAsync(Visit visit, Page page)
    {
        var cells = page.Blocks.OfType<Grid>().SelectMany(grid => grid.Rows).SelectMany(row => row);
        var links = page.Actions.Concat(cells.SelectMany(cell => cell.Actions)).Where(link => link.IsChange).ToList();
        var results = await Task.WhenAll(links.Select(link => IsHiddenAsync(visit, link)));
        var hidden = links.Where((_, index) => results[index]).ToHashSet();
        return hidden.Count == 0
            ? page
            : page with
            {
                Actions = [.. page.Actions.Except(hidden)],
                Blocks = [.. page.Blocks.Select(Filter)],
            };

        Block? Filter(Block? block) => block is Grid grid ? grid with { Rows = [.. grid.Rows.Select(FilterRow)] } : block;

        Cell[] FilterRow(Cell[] row) => Array.ConvertAll(row, cell => cell with { Actions = [.. cell.Actions.Except(hidden)] });
    }

    private static async Task<bool> IsHiddenAsync(Visit visit, Link link)
    {
        try
        {
            return visit.Options.IsReadOnly || await IsDeniedAsync(visit, link.Url.Split('?', 2));
        }
        catch (Exception error) when (error is TimeoutException or BarnabasException)
        {
            return false;
        }
    }

    private static async Task<bool> IsDeniedAsync(Visit visit, string[] url)
    {
        var query = QueryHelpers.ParseQuery(url.ElementAtOrDefault(1));
        var (topic, group) = ($"{query.GetValueOrDefault("topic")}", $"{query.GetValueOrDefault("group")}");
        return url[0] switch
        {
            // A stored record can be sent to any topic.
            "produce" or "resend" when query.ContainsKey("offset") => await ReadAsync(visit, "all topics", async token =>
                (await AuthorizedOperations.ForTopicsAsync(visit.Admin, null, token)).Values.All(each => each.Denies(AclOperation.Write))
            ),
            "produce" or "resolve-scheduled" => (await OnTopicAsync()).Denies(AclOperation.Write),
            "add-partitions" => (await OnTopicAsync()).Denies(AclOperation.Alter),
            "set-topic-config" => (await OnTopicAsync()).Denies(AclOperation.AlterConfigs),
            "purge-topic" => (await OnTopicAsync()).Denies(AclOperation.Delete),

            // All on the cluster allows deleting topics too, but brokers do not report Delete for the cluster.
            "delete-topic" => (await OnTopicAsync()).Denies(AclOperation.Delete) && (await OnClusterAsync()).Denies(AclOperation.Create),
            "reset-offsets" => (await OnGroupAsync()).Denies(AclOperation.Read),
            "delete-group" => (await OnGroupAsync()).Denies(AclOperation.Delete),
            "elect-leaders" or "cancel-reassignments" or "set-password" or "remove-user" or "add-acl" or "remove-acl" => (
                await OnClusterAsync()
            ).Denies(AclOperation.Alter),
            "set-broker-config" or "set-quota" => IsCertainlyDenied(await OnClusterAsync(), AclOperation.AlterConfigs),
            "create-topic" => IsCertainlyDenied(await OnClusterAsync(), AclOperation.Create)
                && await ReadAsync(visit, "new topics", token => DeniesEveryNameAsync(visit, token)),
            _ => false,
        };

        Task<AuthorizedOperations> OnClusterAsync() =>
            ReadAsync(visit, "the cluster", token => AuthorizedOperations.ForClusterAsync(visit.Admin, token));

        Task<AuthorizedOperations> OnGroupAsync() =>
            ReadAsync(visit, $"group {group}", token => AuthorizedOperations.ForGroupAsync(visit.Admin, group, token));

        Task<AuthorizedOperations> OnTopicAsync() =>
            ReadAsync(visit, $"topic {topic}", async token =>
                (await AuthorizedOperations.ForTopicsAsync(visit.Admin, [topic], token))[topic]
            );
    }

    // Without Describe, brokers report no operation on the cluster, and only Alter implies Describe.
    private static bool IsCertainlyDenied(AuthorizedOperations cluster, AclOperation operation) =>
        !cluster.Denies(AclOperation.Describe) && cluster.Denies(operation);

    private static async Task<bool> DeniesEveryNameAsync(Visit visit, CancellationToken token)
    {
        // Brokers may map a token or a certificate to another principal, so the displayed one counts only if an ACL names it.
        var acls = await visit.Admin.Acls.ListAsync(token);
        var isNamed = acls.Any(acl => acl.Principal == visit.Visitor.Principal);
        var own = acls.Where(acl => !isNamed || acl.Principal == visit.Visitor.Principal || acl.Principal == "User:*");
        if (own.Any(acl => acl is { Resource: AclResource.Topic, IsDenial: false, Operation: AclOperation.Create or AclOperation.All }))
        {
            return false;
        }

        // allow.everyone.if.no.acl.found opens the names that no ACL matches.
        const string unused = "barnabas-console-permission-check";
        return (await AuthorizedOperations.ForTopicsAsync(visit.Admin, [unused], token))[unused].Denies(AclOperation.Create);
    }

    private static async Task<T> ReadAsync<T>(Visit visit, string resource, Func<CancellationToken, Task<T>> read)
    {
        var visitor = visit.Visitor;
        var key = $"the permissions on {resource}";
        return (
            await visitor.Cache.GetAsync(
                key,
                MaxAge,
                async () => new[] { await read(visitor.Ended) },
                visit.RemainingTime,
                visit.CancellationToken
            )
        )[0];
    }
}
