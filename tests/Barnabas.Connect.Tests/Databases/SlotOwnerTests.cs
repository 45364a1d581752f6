namespace Barnabas.Connect.Tests.Databases;

/// <summary>Checks that a capture drops no replication slot that another program created.</summary>
[Trait("Category", "Slow")]
[Collection(PostgreSql.TestDatabase.Collection)]
public sealed class SlotOwnerTests
{
    private const string Publication = "CREATE PUBLICATION theirs FOR ALL TABLES";

    [Fact]
    public async Task Prepared_slot_with_the_default_name_survives_a_start_a_reset_and_a_delete()
    {
        await using var capture = await LiveCapture.CreateAsync(Engine.PostgreSql, Publication);
        var slot = CreateSlot(capture, "barnabas");
        Assert.Empty(await capture.ControlAsync(control => control.DeleteAsync(capture.Source, execute: true, default)));
        Assert.Contains("set source.publication", await capture.FailAsync());

        capture.Settings = capture.Settings with { Source = capture.Settings.Source with { Publication = "theirs" } };
        await capture.StartAsync();
        await capture.StopAsync();
        await AssertSurvivesAsync(capture, slot);
    }

    [Fact]
    public async Task Slot_to_which_a_capture_of_the_first_release_is_moved_survives_a_reset_and_a_delete()
    {
        await using var capture = await LiveCapture.CreateAsync(Engine.PostgreSql, Publication);
        var slot = CreateSlot(capture, "theirs");
        await capture.StartAsync();
        await capture.StopAsync();
        await capture.DowngradeStateAsync();

        capture.Settings = capture.Settings with { Source = capture.Settings.Source with { Slot = slot } };
        await AssertSurvivesAsync(capture, slot);
    }

    private static string CreateSlot(LiveCapture capture, string prefix) =>
        capture.Query($"SELECT slot_name FROM pg_create_logical_replication_slot('{prefix}_{capture.Settings.Name}', 'pgoutput')")[0];

    private static async Task AssertSurvivesAsync(LiveCapture capture, string slot)
    {
        await capture.ResetAsync("snapshot");
        await capture.ControlAsync(control => control.DeleteAsync(capture.Source, execute: true, default));
        Assert.Single(capture.Query($"SELECT 1 FROM pg_replication_slots WHERE slot_name = '{slot}'"));
    }
}
