namespace Barnabas.Connect.Tests.Copying;

/// <summary>Runs mirrors in several directions at once.</summary>
public sealed class LoopTests
{
    // https://github.com/apache/kafka/pull/10652
    [Fact]
    public async Task Topics_with_equal_names_exchange_each_record_once()
    {
        await using var rig = await MirrorRig.StartAsync();
        await rig.East.WriteAsync("orders", ["e1", "e2"]);
        await rig.West.WriteAsync("orders", ["w1"]);
        var (forth, back) = (rig.Run(), rig.Run(rig.West, rig.East));
        await forth.Until(status => status.Totals is { Records: >= 2, Looped: >= 1 });
        await back.Until(status => status.Totals is { Records: >= 1, Looped: >= 2 });
        Assert.Equal(("e1 e2 w1", "w1 e1 e2"), (await rig.East.ReadTextAsync("orders"), await rig.West.ReadTextAsync("orders")));
    }

    [Fact]
    public async Task Forwarded_origin_header_does_not_hold_back_a_record_of_another_topic()
    {
        await using var rig = await MirrorRig.StartAsync();
        await rig.East.WriteAsync("orders", ["order"]);
        await rig.CopyAsync(1);
        var headers = (await rig.West.ReadAsync("orders"))[0].Headers;
        await rig.West.SendAsync(
            new("invoices", null, "invoice") { Headers = headers },
            new("invoices", null, "odd") { Headers = [new("barnabas.origin", null)] }
        );
        await rig.Run(rig.West, rig.East).UntilCopied(2);
        Assert.All(await rig.East.ReadAsync("invoices"), record => Assert.Equal([rig.West.Broker.ClusterId], record.Origin[2..]));
    }

    // https://github.com/strimzi/strimzi-kafka-operator/issues/3249
    [Theory]
    [InlineData("east.", "west.")]
    [InlineData("remote.", "remote.")]
    public async Task Prefixed_topics_are_not_copied_back(string fromEast, string fromWest)
    {
        await using var rig = await MirrorRig.StartAsync();
        await rig.East.WriteAsync("orders", ["e"]);
        await rig.West.WriteAsync("orders", ["w"]);
        MirrorInstance[] mirrors = [rig.Run(rig.East, rig.West, fromEast), rig.Run(rig.West, rig.East, fromWest)];
        await Task.WhenAll(mirrors.Select(mirror => mirror.UntilCopied(1)));

        // A mirror that has found this topic has also seen the earlier ones.
        await Task.WhenAll(rig.East.CreateAsync("last"), rig.West.CreateAsync("last"));
        await Task.WhenAll(mirrors.Select(mirror => mirror.UntilMirroring("last")));
        Assert.Equal(new[] { "last", "orders", $"{fromWest}last", $"{fromWest}orders" }.Order(), await rig.East.ListAsync());
        Assert.Equal(new[] { "last", "orders", $"{fromEast}last", $"{fromEast}orders" }.Order(), await rig.West.ListAsync());
    }

    [Theory]
    [InlineData("")]
    [InlineData("x.")]
    public async Task Ring_of_three_clusters_ends_before_the_origin(string prefix)
    {
        await using var rig = await MirrorRig.StartAsync();
        await using var north = await TestCluster.StartAsync();
        await rig.East.WriteAsync("orders", ["e"]);
        rig.Run(rig.East, rig.West, prefix);
        var (second, closing) = (rig.Run(rig.West, north, prefix), rig.Run(north, rig.East, prefix));
        await second.UntilCopied(1);
        await north.CreateAsync("last");
        await closing.UntilMirroring("last");
        await closing.Until(status => prefix != "" || status.Totals.Looped > 0);
        await rig.StopAllAsync();

        var copy = Assert.Single(await north.ReadAsync($"{prefix}{prefix}orders"));
        Assert.Equal([rig.East.Broker.ClusterId, rig.West.Broker.ClusterId], copy.Origin[2..]);
        Assert.Equal(new[] { "orders", $"{prefix}last" }.Order(), await rig.East.ListAsync());
        Assert.DoesNotContain(closing.Status.Topics, topic => topic.Name == "x.x.orders");
        Assert.Equal("e", await rig.East.ReadTextAsync("orders"));
    }

    [Fact]
    public async Task Name_that_repeats_the_prefix_is_not_copied()
    {
        await using var rig = await MirrorRig.StartAsync();
        await rig.East.CreateAsync("west.east.west.east.orders");
        await rig.Run(rig.East, rig.West, "east.").UntilFailed("west.east.west.east.orders", "repeats the prefix");
        Assert.Empty(await rig.West.ListAsync());
    }
}
