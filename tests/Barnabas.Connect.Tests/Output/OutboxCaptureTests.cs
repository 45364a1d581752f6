using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Sources;
using Barnabas.Connect.Tests.Databases;
using Barnabas.Shared;

namespace Barnabas.Connect.Tests.Output;

/// <summary>Captures an outbox table of a real database.</summary>
[Trait("Category", "Slow")]
[Collection(PostgreSql.TestDatabase.Collection)]
public sealed class OutboxCaptureTests
{
    private const string Create = "CREATE TABLE outbox (id int PRIMARY KEY, aggregatetype text, aggregateid text, payload text);";
    private const string Event = "INSERT INTO outbox VALUES (1); DELETE FROM outbox;";
    private const string Add = "ALTER PUBLICATION theirs ADD TABLE outbox;";
    private const string Topic = "outbox.event.order";

    [Fact]
    public async Task Example_of_the_manual_publishes_one_event_for_each_insert()
    {
        await using var capture = await CreateAsync();
        await capture.StartAsync();
        await capture.SyncAsync(Snippets.With("docs/capture/outbox.md", "INSERT INTO").Replace("shop.", ""));

        var record = Assert.Single(await RawRecord.UntilAsync(capture.Rig, capture.Instance, Topic, 1));
        Assert.Equal(("42", """{"total":12.50}""", "id=1 eventType=OrderPlaced"), (record.KeyText, record.ValueText, record.Headers));
    }

    [Fact]
    public async Task Dropped_partition_does_not_repeat_the_remaining_events()
    {
        await using var capture = await CreateAsync();
        capture.Query(
            "ALTER TABLE outbox PARTITION BY RANGE (id) (PARTITION a VALUES LESS THAN (2), PARTITION b VALUES LESS THAN MAXVALUE)"
        );
        await capture.StartAsync();
        await capture.SyncAsync("INSERT INTO outbox VALUES (1, 'order', '1', 'T', '{}'), (2, 'order', '2', 'T', '{}')");
        await capture.SyncAsync("ALTER TABLE outbox DROP PARTITION a");

        Assert.Equal(2, (await RawRecord.UntilAsync(capture.Rig, capture.Instance, Topic, 2)).Count);
    }

    [Fact]
    public async Task Replaced_outbox_of_PostgreSQL_is_read_once_its_gap_is_accepted()
    {
        await using var capture = await LiveCapture.CreateAsync(Engine.PostgreSql, Create);
        capture.Settings = capture.Settings.WithOutput("outbox.tables=public.outbox");
        await capture.StartAsync();
        await capture.StopAsync();
        capture.Query($"DROP TABLE outbox; {Create} INSERT INTO outbox VALUES (1, 'order', '1', 'x')");

        capture.Settings = capture.Settings.Accepting(await capture.FailAsync());
        Assert.Equal("id=1", (await RawRecord.UntilAsync(capture.Rig, capture.Launch(), Topic, 1))[0].Headers);
    }

    [Theory]
    [InlineData(null, "", false)]
    [InlineData(null, Event, true)]
    [InlineData(null, Event + "|VACUUM outbox", true)]
    [InlineData(null, Event + "|TRUNCATE outbox", true)]
    [InlineData("", Add + Event, false)]
    [InlineData("", Event + "|" + Add, true)]
    [InlineData("FOR ALL TABLES", Event, false)]
    public async Task New_outbox_stops_the_capture_only_if_events_may_be_lost(string? publication, string transactions, bool stops)
    {
        using var database = new PostgreSql.TestDatabase($"CREATE PUBLICATION theirs {publication}");
        database.Settings = database.Settings.WithOutput("outbox.tables=public.outbox");
        database.ChangeSource(source => source with { Publication = publication is null ? null : "theirs" });
        await using var stream = await database.StartAsync();
        Array.ForEach((Create + transactions).Split('|'), sql => database.Query(sql));
        if (stops)
        {
            Assert.Contains("has joined the publication", (await Assert.ThrowsAsync<ConnectException>(stream.ListAsync)).Message);
            return;
        }

        await stream.ListAsync();
        Assert.NotEmpty(stream.Run(Event));
        await stream.ListAsync();
        Assert.Empty(stream.Warnings);
    }

    [Fact]
    public async Task Outbox_with_events_under_an_unselected_name_stops_the_running_capture()
    {
        using var database = new PostgreSql.TestDatabase($"{Create} CREATE SCHEMA s");
        database.Settings = database.Settings.WithOutput("outbox.tables=public.outbox");
        await using var stream = await database.StartAsync();
        await stream.ListAsync();

        Assert.Empty(
            stream.Run($"ALTER TABLE outbox SET SCHEMA s; {Event.Replace("outbox", "s.outbox")} ALTER TABLE s.outbox SET SCHEMA public")
        );

        Assert.Contains("to accepted.risks", (await Assert.ThrowsAsync<ConnectException>(stream.ListAsync)).Message);
    }

    [Theory]
    [InlineData(Create, null)]
    [InlineData(Create + "CREATE PUBLICATION theirs FOR ALL TABLES", "theirs")]
    [InlineData("CREATE PUBLICATION theirs;" + Create + Add, "theirs")]
    public async Task Interrupted_outbox_stops_until_each_interruption_is_accepted(string setup, string? publication)
    {
        using var database = new PostgreSql.TestDatabase(setup);
        database.Settings = database.Settings.WithOutput("outbox.tables=public.outbox") with { Tables = new TableFilter("public.outbox") };
        database.ChangeSource(source => source with { Publication = publication });
        var checkpoint = await database.Source.InitializeAsync(default);
        for (var interruption = 0; interruption < 2; interruption++)
        {
            await using var first = await PostgreSql.TestStream.StartAsync(database, checkpoint);
            await first.ListAsync();
            Assert.Empty(
                first.Run($"ALTER TABLE outbox RENAME TO away; {Event.Replace("outbox", "away")} ALTER TABLE away RENAME TO outbox")
            );
            var error = (await Assert.ThrowsAsync<ConnectException>(first.ListAsync)).Message;
            Assert.Contains("a name that the capture does not select", error);
            await first.DisposeAsync();

            // The ID is the same whether or not the stop has followed a commit of the omission.
            foreach (var start in new[] { checkpoint, first.Checkpoint })
            {
                await using var repeated = await PostgreSql.TestStream.StartAsync(database, start);
                repeated.Run();
                Assert.Equal(error, (await Assert.ThrowsAsync<ConnectException>(repeated.ListAsync)).Message);
            }

            database.Settings = database.Settings.Accepting(error);
            await using var accepted = await PostgreSql.TestStream.StartAsync(database, first.Checkpoint);
            await accepted.ListAsync();
            Assert.Equal(["Snapshot outbox"], accepted.Run());
            checkpoint = accepted.Checkpoint;
        }
    }

    [Fact]
    public async Task One_acceptance_covers_the_pending_changes_of_an_interruption()
    {
        using var database = CreateWithAllTablesPublished("public.outbox");
        await using var first = await database.StartAsync();
        first.Run($"ALTER TABLE outbox RENAME TO away; {Event.Replace("outbox", "away")}");
        await first.DisposeAsync();
        database.Query($"{Event.Replace("outbox", "away")} ALTER TABLE away RENAME TO outbox");

        var error = await Assert.ThrowsAsync<ConnectException>(() => ResumeAsync(database, first.Checkpoint));
        database.Settings = database.Settings.Accepting(error.Message);

        Assert.Equal(["Snapshot outbox"], await ResumeAsync(database, first.Checkpoint));
    }

    [Fact]
    public async Task Table_that_is_filled_and_then_replaces_the_outbox_does_not_stop_a_lagging_capture()
    {
        using var database = CreateWithAllTablesPublished("public.outbox");
        var checkpoint = await database.Source.InitializeAsync(default);
        database.Query(
            $"{Create.Replace("outbox", "next")} INSERT INTO next VALUES (1); DROP TABLE outbox; ALTER TABLE next RENAME TO outbox"
        );

        Assert.Equal(["Snapshot outbox"], await ResumeAsync(database, checkpoint));
    }

    [Fact]
    public async Task Pending_events_under_a_name_that_left_the_settings_stop_the_capture()
    {
        using var database = CreateWithAllTablesPublished("public.outbox");
        var checkpoint = await database.Source.InitializeAsync(default);
        database.Query($"{Event} ALTER TABLE outbox RENAME TO events");
        database.Settings = database.Settings.WithOutput("outbox.tables=public.events") with { Tables = new TableFilter("public.events") };

        var error = await Assert.ThrowsAsync<ConnectException>(() => ResumeAsync(database, checkpoint));

        Assert.Contains("a name that the capture does not select", error.Message);
    }

    [Fact]
    public async Task Pending_events_under_a_name_that_is_no_longer_an_outbox_cause_a_warning()
    {
        using var database = CreateWithAllTablesPublished("public.*");
        var checkpoint = await database.Source.InitializeAsync(default);
        database.Query($"{Event} ALTER TABLE outbox RENAME TO events");
        database.Settings = database.Settings.WithOutput("outbox.tables=public.events");

        await using var stream = await PostgreSql.TestStream.StartAfterListingAsync(database, checkpoint);

        Assert.Equal(2, stream.Run().Length);
        Assert.Contains("The outbox public.events has changes under the name public.outbox", Assert.Single(stream.Warnings));
    }

    [Theory]
    [InlineData("INSERT INTO away VALUES (1)", true)]
    [InlineData(
        "CREATE TABLE outbox (LIKE away INCLUDING ALL) PARTITION BY LIST (id); ALTER TABLE outbox ATTACH PARTITION away DEFAULT; " + Event,
        false
    )]
    public async Task Renamed_outbox_causes_a_warning_only_if_its_changes_are_not_events(string sql, bool warns)
    {
        using var database = CreateWithAllTablesPublished("public.outbox");
        await using var stream = await database.StartAsync();

        var events = stream.Run($"ALTER TABLE outbox RENAME TO away; {sql}");

        Assert.Equal(warns, events.Length == 0);
        Assert.Equal(warns, stream.Warnings.Any(warning => warning.Contains("has changes under an unselected name")));
    }

    [Theory]
    [InlineData("outbox2", "outbox2", "")]
    [InlineData("outbox2", "outbox", "")]
    [InlineData("plain", "outbox", "Snapshot outbox")]
    public async Task Rename_of_an_outbox_to_a_selected_name_does_not_stop_the_capture(string name, string lastName, string expected)
    {
        using var database = new PostgreSql.TestDatabase(Create);
        database.Settings = database.Settings.WithOutput("outbox.tables=public.outbox.*");
        await using var stream = await database.StartAsync();
        await stream.ListAsync();
        var back = name == lastName ? "" : $"ALTER TABLE {name} RENAME TO {lastName}";

        Assert.Equal(2, stream.Run($"ALTER TABLE outbox RENAME TO {name}; {Event.Replace("outbox", name)} {back}").Length);

        Assert.Equal([lastName], await stream.ListAsync());
        Assert.Equal(expected, string.Join(';', stream.Run()));
    }

    [Fact]
    public async Task Timestamp_that_the_topic_would_reject_becomes_the_processing_time()
    {
        await using var capture = await CreateAsync();
        capture.Settings = capture.Settings.WithOutput($"outbox.tables={capture.Schema}.outbox outbox.table.field.event.timestamp=id");
        capture.Query("INSERT INTO outbox VALUES (99999999999999, 'order', '1', 'T', '{}')");

        Assert.Single(await RawRecord.UntilAsync(capture.Rig, capture.Launch(), Topic, 1));
        Assert.Contains("gets the processing time", capture.Warnings);
    }

    [Fact]
    public async Task Lost_events_stop_the_capture()
    {
        await using var capture = await CreateAsync();
        await capture.StartAsync();
        await capture.SyncAsync("INSERT INTO outbox VALUES (1, 'order', '1', 'T', '{}')");
        await capture.StopAsync();
        await capture.Rig.Admin.Topics.DeleteAsync(Topic);

        Assert.Contains("repeat the outbox's events", await capture.FailAsync());
    }

    [Theory]
    [InlineData("outbox.tables=@.outbx", "outbox.tables matches no captured table")]
    [InlineData("outbox.tables=@.outbox outbox.route.by.field=kind", "no captured column kind")]
    [InlineData("outbox.tables=@.outbox outbox.table.field.event.timestamp=type", "Choose a timestamp")]
    [InlineData("message.key.columns=@.outbx:id", "message.key.columns matches no captured table")]
    [InlineData("message.key.columns=@.outbox:di", "not a column")]
    public async Task Misspelled_name_fails_the_check_and_the_first_start(string lines, string problem)
    {
        await using var capture = await CreateAsync();
        capture.Settings = capture.Settings.WithOutput(lines.Replace("@", capture.Schema));

        Assert.Contains(problem, Assert.Single(await capture.CheckAsync(), finding => finding.IsError).Problem);
        Assert.Contains(problem, await capture.FailAsync());
    }

    private static PostgreSql.TestDatabase CreateWithAllTablesPublished(string tables)
    {
        var database = new PostgreSql.TestDatabase(
            $"{Create} CREATE PUBLICATION theirs FOR ALL TABLES WITH (publish_via_partition_root = true)"
        );
        database.Settings = database.Settings.WithOutput("outbox.tables=public.outbox") with { Tables = new TableFilter(tables) };
        database.ChangeSource(source => source with { Publication = "theirs" });
        return database;
    }

    /// <summary>Reads the pending changes between two listings, and returns the events.</summary>
    private static async Task<string[]> ResumeAsync(PostgreSql.TestDatabase database, SourceCheckpoint checkpoint)
    {
        await using var stream = await PostgreSql.TestStream.StartAfterListingAsync(database, checkpoint);
        var events = stream.Run();
        await stream.ListAsync();
        return [.. events, .. stream.Run()];
    }

    private static async Task<LiveCapture> CreateAsync()
    {
        var capture = await LiveCapture.CreateAsync(
            Engine.MariaDb,
            Snippets.With("docs/capture/outbox.md", "CREATE TABLE").Replace("shop.", "")
        );
        capture.Settings = capture.Settings.WithOutput(
            Snippets.With("docs/capture/outbox.md", "outbox.tables=").Replace("shop", capture.Schema)
        );
        return capture;
    }
}
