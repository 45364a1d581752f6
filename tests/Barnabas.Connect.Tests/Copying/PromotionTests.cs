using Barnabas.Operations.Mirroring;
using Barnabas.Protocol.Mirroring;
using Barnabas.Shared;
using static Barnabas.Connect.Tests.Copying.TestCluster;

namespace Barnabas.Connect.Tests.Copying;

/// <summary>Moves a mirror in copy mode from its target, west, to a standby that has mirrored west exactly.</summary>
[Trait("Category", "Slow")]
public sealed class PromotionTests
{
    // The topic that is promoted first misses the second round of copies.
    [Theory]
    [InlineData(null), InlineData("orders"), InlineData("_mirror.dr")]
    public async Task Copy_continues_exactly_once_in_a_promoted_standby(string? promotedFirst)
    {
        await using var rig = await MirrorRig.StartAsync();
        await using var standby = await StartAsync();
        await rig.East.WriteAsync("orders", Numbers(0, 3));
        await rig.CopyAsync(3);
        var mirrors = new MirrorAdmin(standby.Admin);
        await mirrors.SetAsync(
            "standby",
            new Dictionary<string, string?> { ["bootstrap.servers"] = rig.West.Bootstrap, [MirrorKeys.Topics] = "orders,_mirror.dr" },
            default
        );
        await WaitUntilMirroredAsync(["orders", "_mirror.dr"]);
        if (promotedFirst is not null)
        {
            await PromoteAsync(topic => topic == promotedFirst);
        }

        await rig.East.WriteAsync("orders", Numbers(3, 3));
        await rig.CopyAsync(3);
        await WaitUntilMirroredAsync(new[] { "orders", "_mirror.dr" }.Where(topic => topic != promotedFirst));
        await PromoteAsync(_ => true);

        await rig.East.WriteAsync("orders", Numbers(6, 2));
        await rig.East.CommitAsync("group", "orders", 1);
        var mirror = rig.Run(rig.East, standby);
        await mirror.Until(status => status.Topics is [{ Lag: 0 } or { Note: not null }]);
        Assert.Null(mirror.Find("orders")!.Note);
        Assert.Equal("0 1 2 3 4 5 6 7", await standby.ReadTextAsync("orders"));
        await mirror.UntilGroupsSynced();
        Assert.Equal(1, (await standby.FindOffsetAsync("group", "orders"))?.Offset);
        await mirror.StopAsync();

        Task PromoteAsync(Predicate<string> selects) =>
            new MirrorPromotion(mirrors, "standby", selects) { IdleTime = TimeSpan.Zero, IsForced = true }.RunAsync(_ => { }, default);

        async Task WaitUntilMirroredAsync(IEnumerable<string> topics)
        {
            foreach (var topic in topics)
            {
                var isEqual = false;
                await Polling.Until(
                    () => isEqual,
                    async Task () =>
                        isEqual =
                            (await standby.Admin.Topics.ListAsync()).Any(each => each.Name == topic)
                            && await standby.GetEndAsync(topic) == await rig.West.GetEndAsync(topic)
                );
            }
        }
    }
}
