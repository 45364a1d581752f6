using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Tests.Databases;

/// <summary>Checks that an excluded column is never published, and that an entry without an effect is reported.</summary>
[Trait("Category", "Slow")]
[Collection(PostgreSql.TestDatabase.Collection)]
public sealed class ExclusionTests
{
    private const string Secret = "4111";
    private const string Users =
        $"CREATE TABLE users (id int PRIMARY KEY, name varchar(9), card varchar(9)); INSERT INTO users VALUES (1, 'a', '{Secret}');";

    [Theory]
    [MemberData(nameof(LiveCapture.BinlogEngines), MemberType = typeof(LiveCapture))]
    public async Task Online_schema_change_publishes_neither_its_working_tables_nor_a_column_that_it_renames(Engine engine)
    {
        await using var capture = await CreateAsync(engine);
        await capture.StartAsync();
        await capture.SyncAsync(
            $"""
            CREATE TABLE _users_gho LIKE users; ALTER TABLE _users_gho CHANGE card pan varchar(9); INSERT INTO _users_gho SELECT * FROM users;
            RENAME TABLE users TO _users_del, _users_gho TO users; INSERT INTO users VALUES (2, 'b', '{Secret}');
            CREATE TABLE __users_new (id int PRIMARY KEY, name varchar(9), pan varchar(9)); INSERT INTO __users_new SELECT * FROM users;
            RENAME TABLE users TO _users_old, __users_new TO users; INSERT INTO users VALUES (3, 'c', '{Secret}')
            """
        );

        await AssertHiddenAsync(capture, "users");
        Assert.DoesNotContain(await capture.ReadAsync(), message => message.Topic.Contains("_users"));
        Assert.Contains(await capture.CheckAsync(), finding => finding.Problem.Contains($"{capture.Schema}._users_del"));
    }

    [Theory]
    [MemberData(nameof(LiveCapture.Engines), MemberType = typeof(LiveCapture))]
    public async Task Exclusion_follows_renames_across_a_stop_and_a_reset(Engine engine)
    {
        await using var capture = await CreateAsync(engine);
        await capture.StartAsync();
        await capture.SyncAsync($"ALTER TABLE users RENAME COLUMN card TO pan; INSERT INTO users VALUES (2, 'b', '{Secret}')");
        Assert.Contains($"users.pan remains excluded, because it derives from {capture.Schema}.users.card", capture.Warnings);
        await capture.StopAsync();

        // The catalog never shows the column's second name.
        capture.Query(
            $"""
            ALTER TABLE users RENAME TO clients; ALTER TABLE clients RENAME COLUMN pan TO brief;
            INSERT INTO clients VALUES (3, 'c', '{Secret}'); ALTER TABLE clients RENAME COLUMN brief TO number;
            """
        );
        await capture.StartAsync();
        await AssertHiddenAsync(capture, "clients");
        await capture.StopAsync();

        await capture.ResetAsync("snapshot");
        Assert.Empty(await FindEntriesAsync(capture));
        await capture.StartAsync();
        await AssertHiddenAsync(capture, "clients");
        await capture.StopAsync();

        capture.Query("ALTER TABLE clients DROP COLUMN number");
        await capture.ResetAsync("snapshot");
        Assert.Contains("columns.exclude matches no column", await capture.FailAsync());
    }

    [Theory]
    [InlineData(Engine.MariaDb)]
    [InlineData(Engine.PostgreSql)]
    public async Task Copy_of_a_table_with_an_excluded_column_causes_a_warning(Engine engine)
    {
        await using var capture = await CreateAsync(engine);
        await capture.StartAsync();
        capture.Query("CREATE TABLE copy (id int PRIMARY KEY, name varchar(9), card varchar(9), added int)");

        await capture.UntilWarnedAsync($"columns.exclude does not match {capture.Schema}.copy.card");
    }

    [Fact]
    public async Task Exclusion_covers_an_inheriting_table_and_a_detached_partition()
    {
        await using var capture = await LiveCapture.CreateAsync(
            Engine.PostgreSql,
            Users
                + $"""
                CREATE TABLE paid (id int PRIMARY KEY, name text, card text) PARTITION BY LIST (id); CREATE TABLE part PARTITION OF paid DEFAULT;
                INSERT INTO paid VALUES (1, 'a', '{Secret}')
                """
        );
        capture.Select(excludedColumns: "@.users.card,@.paid.card");
        await capture.StartAsync();
        capture.Query(
            $"""
            ALTER TABLE paid DETACH PARTITION part; CREATE TABLE child (PRIMARY KEY (id)) INHERITS (users);
            INSERT INTO child VALUES (5, 'e', '{Secret}')
            """
        );
        await capture.Instance.Until(status => status.Snapshot is { TablesDone: 5, TablesPending: 0 });

        await AssertHiddenAsync(capture, "part");
        await AssertHiddenAsync(capture, "child");
    }

    [Theory]
    [MemberData(nameof(LiveCapture.Engines), MemberType = typeof(LiveCapture))]
    public async Task Entry_without_an_effect_is_reported_by_check_and_run(Engine engine)
    {
        await using var capture = await CreateAsync(engine, "CREATE VIEW report AS SELECT 1 AS one");
        string[] mistakes = ["shop.users.card", "\"@.users.card\"", "@.users.card # comment", "@.users.crad", @"shop\..*\.card"];
        foreach (var entry in mistakes)
        {
            capture.Select(excludedColumns: entry);
            Assert.True(Assert.Single(await FindEntriesAsync(capture)).IsError, entry);
        }

        Assert.Contains(@"'shop\..*\.card' of columns.exclude matches no column", await capture.FailAsync());
        capture.Select("@.marker,@.usres", "@.makrer");
        Assert.Equal(
            [$"{capture.Schema}.users?", $"{capture.Schema}.marker?"],
            (await FindEntriesAsync(capture)).Where(finding => finding.IsError).Select(finding => finding.Problem.Split(' ')[^1])
        );

        // These entries may be meant for later objects.
        capture.Select(@"@.marker,@.users,@.report,@\.future_.*", @"@\.tmp_.*", @".*\.password");
        Assert.Equal([false, false, false, false], (await FindEntriesAsync(capture)).Select(finding => finding.IsError));
        await capture.StartAsync();
        Assert.Equal(4, capture.Instance.Warnings.Count(warning => warning.StartsWith("the entry")));
        await capture.StopAsync();

        capture.Select(excludedColumns: "@.users.crad");
        Assert.Contains($"did you mean {capture.Schema}.users.card?", await capture.FailAsync());
        await capture.DowngradeStateAsync();
        await capture.StartAsync();
        Assert.Contains("users.crad", capture.Warnings);
    }

    [Fact]
    public async Task Entry_for_a_partition_or_an_inheritance_parent_is_reported()
    {
        await using var capture = await CreateAsync(
            Engine.PostgreSql,
            """
            CREATE TABLE paid (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE TABLE part PARTITION OF paid DEFAULT;
            CREATE TABLE child (PRIMARY KEY (id)) INHERITS (users)
            """
        );
        capture.Select("@.part,@.users");
        var findings = await capture.CheckAsync();
        Assert.Contains(findings, finding => finding.IsError && finding.Problem.EndsWith("write public.paid"));
        Assert.Contains(findings, finding => finding.Problem.EndsWith("to tables.exclude: public.child"));

        capture.Select(excludedTables: "@.part");
        Assert.Contains("published as those of public.paid", await capture.FailAsync());
    }

    [Theory]
    [InlineData("users (id, name)", null)]
    [InlineData("users", "@.users.card")]
    public async Task Snapshot_needs_the_privilege_only_for_the_published_columns(string published, string? excluded)
    {
        await using var capture = await CreateAsync(Engine.PostgreSql, $"CREATE PUBLICATION theirs FOR TABLE marker, {published}");
        var user = capture.Settings.Name;
        capture.Query(
            $"CREATE ROLE {user} LOGIN REPLICATION PASSWORD '{capture.Settings.Source.Password}'; "
                + $"GRANT SELECT ON marker TO {user}; GRANT SELECT (id) ON users TO {user}"
        );
        capture.Settings = capture.Settings with { Source = capture.Settings.Source with { User = user, Publication = "theirs" } };
        capture.Select(excludedColumns: excluded);

        var grant = Assert.Single(await capture.CheckAsync(), finding => finding.IsError).Sql!;
        Assert.StartsWith("GRANT SELECT (\"name\") ON", grant);
        capture.Query(grant);
        await capture.StartAsync();
        await AssertHiddenAsync(capture, "users");
    }

    private static async Task<LiveCapture> CreateAsync(Engine engine, string setup = "")
    {
        var capture = await LiveCapture.CreateAsync(engine, Users + setup);
        capture.Select(excludedColumns: "@.users.card");
        return capture;
    }

    private static async Task<List<Finding>> FindEntriesAsync(LiveCapture capture) =>
        (await capture.CheckAsync()).FindAll(finding => finding.Problem.StartsWith("the entry"));

    private static async Task AssertHiddenAsync(LiveCapture capture, string table)
    {
        Assert.DoesNotContain(await capture.ReadAsync(), message => $"{message.Value}".Contains($"\"{Secret}\""));
        await capture.AssertReplayAsync(table, "id", "name");
    }
}
