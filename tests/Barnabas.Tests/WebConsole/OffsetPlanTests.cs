using Barnabas.Base;

namespace Barnabas.Tests.WebConsole;

[Trait("Category", "Slow")]
public sealed class OffsetPlanTests
{
    [Fact]
    public async Task Plan_names_the_topic_whose_leader_does_not_return_its_offsets()
    {
        var timeout = TimeSpan.FromSeconds(3);
        await using var console = await TestConsole.StartAsync([], options =>
            options with
            {
                CallTimeout = timeout,
                PageTimeout = timeout,
            }
        );
        var topic = await console.CreateTopicAsync(1, "a");
        var group = await console.CreateGroupAsync(topic, 0);
        using var browser = console.CreateBrowser();
        var form = await browser.GetUntilAsync($"reset-offsets?group={group}", "Move to");
        console.Faults.Add("ListOffsets", new() { Error = ErrorCode.NotLeaderOrFollower }, times: 100_000);
        var expected = $"The leaders of some partitions of {topic} do not respond.";
        Assert.Contains(expected, (await browser.SubmitAsync(form, "Review")).Text);
        Assert.Contains(expected, (await browser.GetAsync($"purge-topic?topic={topic}")).Text);
    }
}
