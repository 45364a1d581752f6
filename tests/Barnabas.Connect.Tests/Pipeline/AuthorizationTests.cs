using System.Text.RegularExpressions;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Connect.Capture.Pipeline;
using Barnabas.Shared;

namespace Barnabas.Connect.Tests.Pipeline;

/// <summary>Operates a capture with exactly the permissions that the manual lists.</summary>
public sealed class AuthorizationTests
{
    private const string Principal = "User:ANONYMOUS";

    private static readonly Dictionary<string, Acl> Resources = new()
    {
        ["The data topics"] = new(AclResource.Topic, "shop.", Principal, default) { IsPrefix = true },
        ["The topic `_capture.NAME`"] = new(AclResource.Topic, "_capture.shop", Principal, default),
        ["The group `capture.NAME`"] = new(AclResource.Group, "capture.shop", Principal, default),
        ["The transactional ID `capture.NAME`"] = new(AclResource.TransactionalId, "capture.shop", Principal, default),
    };

    private static readonly Acl[] Documented =
    [
        .. from line in File.ReadLines(Checkout.At("docs/capture/operations.md"))
        from resource in Resources
        where line.StartsWith($"| {resource.Key}", StringComparison.Ordinal)
        from operation in Regex.Matches(line.Split('|')[2], @"[A-Z]\w+")
        select resource.Value with
        {
            Operation = Enum.Parse<AclOperation>(operation.Value),
        },
    ];

    public static TheoryData<string> Permissions => [.. Documented.Select(Describe)];

    [Fact]
    public Task Documented_permissions_suffice() => OperateAsync(Documented);

    [Theory]
    [Trait("Category", "Slow")]
    [MemberData(nameof(Permissions))]
    public async Task Missing_permission_causes_an_authorization_error(string missing)
    {
        var failure = await Assert.ThrowsAnyAsync<Exception>(() => OperateAsync(Documented.Where(acl => Describe(acl) != missing)));
        var cause = Assert.IsAssignableFrom<BarnabasException>(failure is ConnectException ? failure.InnerException : failure);
        Assert.EndsWith("AuthorizationFailed", $"{cause.Error}");
    }

    private static string Describe(Acl acl) => $"{acl.Operation} on {acl.Resource} {acl.Name}";

    private static async Task OperateAsync(IEnumerable<Acl> granted)
    {
        await using var rig = await PipelineRig.StartAsync(
            new("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
            new("allow.everyone.if.no.acl.found", "true")
        );

        // The ACLs of another user end the default access to every resource.
        await rig.Admin.Acls.AddAsync([
            .. granted,
            new(AclResource.Cluster, Acl.ClusterName, "User:other", AclOperation.All),
            .. Resources.Values.Select(acl => new Acl(acl.Resource, "*", "User:other", AclOperation.All)).Distinct(),
        ]);
        var database = new ScriptedDatabase("a");
        database.Load("a", 1);
        var capture = await rig.RunCaughtUp(database);
        await rig.UntilReport(report => report is { Instances: 1, Tables.Count: 1 });
        await rig.Control.RequestSnapshotAsync(["db.a"], default);
        await capture.Until(status => status is { Phase: CapturePhase.Streaming, Totals.SnapshotRows: 2 });
        await rig.StopAsync(capture);
        capture = await rig.RunCaughtUp(database);
        Assert.Contains(capture.Warnings, warning => warning.Contains("Read on the data topics"));
        await rig.StopAsync(capture);
        await rig.Control.ResetAsync(database, "snapshot", default);
        await rig.UntilReport(report => report?.Instances == 0);
        await rig.Control.DeleteAsync(database, execute: true, default);
    }
}
