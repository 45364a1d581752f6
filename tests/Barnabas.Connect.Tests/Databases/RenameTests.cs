namespace Barnabas.Connect.Tests.Databases;

/// <summary>Checks that a change of names which the capture does not see either keeps an exclusion or stops the capture.</summary>
[Trait("Category", "Slow")]
[Collection(PostgreSql.TestDatabase.Collection)]
public sealed class RenameTests
{
    private const string Secret = "'4111'";
    private const string Columns = "(id int PRIMARY KEY, name varchar(9), card varchar(9))";
    private const string Users = $"CREATE TABLE users {Columns}; INSERT INTO users VALUES (1, 'a', {Secret});";

    [Theory]
    [InlineData(Engine.MySql, "ALTER TABLE users RENAME COLUMN card TO pan", "users.pan")]
    [InlineData(Engine.MySql, "ALTER TABLE users RENAME COLUMN card TO pan, ADD card int", "users.pan")]
    [InlineData(Engine.MariaDb, "ALTER TABLE users RENAME COLUMN card TO pan, ADD card int", "users.pan")]
    [InlineData(Engine.MariaDb, $"RENAME TABLE users TO clients; CREATE TABLE users {Columns}", "clients.card")]
    public async Task Reset_that_would_skip_a_rename_fails_until_the_new_name_is_excluded(Engine engine, string sql, string column)
    {
        await using var capture = await StartAsync(engine);
        await capture.StopAsync();
        capture.Query(sql);

        var failure = await Assert.ThrowsAsync<ConnectException>(() => capture.ResetAsync("snapshot"));
        Assert.Matches($"'{capture.Schema}.users.card' of columns.exclude.*{column}", failure.Message);
        capture.Select(excludedColumns: $@".*\.card,@.{column}");
        await capture.ResetAsync("snapshot");
        await capture.StartAsync();
        await AssertHiddenAsync(capture, column.Split('.')[0]);
    }

    [Theory]
    [MemberData(nameof(LiveCapture.Engines), MemberType = typeof(LiveCapture))]
    public async Task Table_that_is_replaced_by_a_copy_with_another_column_name_stops_the_capture(Engine engine)
    {
        await using var capture = await StartAsync(engine);
        await capture.StopAsync();
        capture.Query(
            $"""
            CREATE TABLE _users_new {Columns.Replace("card", "pan")}; INSERT INTO _users_new SELECT * FROM users; DROP TABLE users;
            ALTER TABLE _users_new RENAME TO users; INSERT INTO users VALUES (2, 'b', {Secret})
            """
        );
        Assert.Matches($"'{capture.Schema}.users.card' of columns.exclude.*users.pan", await capture.FailAsync());
        Assert.Contains("users.pan", await capture.FailAsync());

        capture.Select(excludedColumns: "@.users.card,@.users.pan");
        await capture.StartAsync();
        await AssertHiddenAsync(capture, "users");
    }

    [Theory]
    [InlineData(Engine.MariaDb)]
    [InlineData(Engine.PostgreSql)]
    public async Task Further_excluded_column_does_not_hide_a_rename(Engine engine)
    {
        static string Replace(string added) =>
            $"""
                CREATE TABLE _users_new (id int PRIMARY KEY, name text, pan text, {added});
                INSERT INTO _users_new (id, name, pan) VALUES (1, 'a', {Secret}); DROP TABLE users; ALTER TABLE _users_new RENAME TO users
                """;
        await using var capture = await StartAsync(engine);
        await capture.StopAsync();
        capture.Select(excludedColumns: @".*\.(card|cvv)");
        capture.Query(Replace("cvv text"));
        Assert.Contains("users.pan", (await Assert.ThrowsAsync<ConnectException>(() => capture.ResetAsync("snapshot"))).Message);
        Assert.Contains("users.pan", await capture.FailAsync());

        capture.Select(excludedColumns: @".*\.(card|cvv|pan)");
        await capture.StartAsync();
        await capture.StopAsync();

        // The settled rename does not put the columns of the next replacement in doubt.
        capture.Query(Replace("cvv text, city int DEFAULT 7"));
        await capture.StartAsync();
        await AssertHiddenAsync(capture, "users");
        await capture.AssertReplayAsync("users", "id", "city");
    }

    [Fact]
    public async Task Rename_in_the_transaction_that_creates_a_table_stops_the_capture_if_an_entry_names_the_table()
    {
        await using var capture = await LiveCapture.CreateAsync(Engine.PostgreSql, "");
        capture.Select(excludedColumns: @"@\.unseen\.card,.*\.cvv");
        await capture.StartAsync();
        await capture.StopAsync();
        capture.Query(
            $"""
            BEGIN; CREATE TABLE unseen (id serial PRIMARY KEY, name text NOT NULL DEFAULT '', card text DEFAULT '');
            INSERT INTO unseen VALUES (2, 'b', {Secret}); ALTER TABLE unseen RENAME card TO pan; ALTER TABLE unseen ADD cvv text; COMMIT
            """
        );
        Assert.Contains(await capture.CheckAsync(), finding => finding.IsError && finding.Problem.Contains("be in public.unseen.pan."));
        Assert.Contains("be in public.unseen.pan.", await capture.FailAsync());

        capture.Select(excludedColumns: @"@\.unseen\.card,.*\.cvv,@.unseen.pan");
        await capture.StartAsync();
        await AssertHiddenAsync(capture, "unseen");
    }

    [Fact]
    public async Task Similar_table_that_no_entry_could_have_matched_does_not_stop_the_capture()
    {
        await using var capture = await StartAsync(Engine.PostgreSql);
        await capture.StopAsync();
        capture.Query("CREATE TABLE roles (id int PRIMARY KEY, name varchar(9))");
        capture.Query("ALTER TABLE roles ADD label varchar(9); INSERT INTO roles VALUES (1, 'a', 'b')");
        await capture.StartAsync();

        await capture.AssertReplayAsync("roles", "id", "label");
    }

    [Fact]
    public async Task Migration_that_drops_an_excluded_column_and_adds_another_does_not_stop_the_capture()
    {
        await using var capture = await StartAsync(Engine.MariaDb);
        await capture.SyncAsync(
            """
            CREATE TABLE _users_gho LIKE users; ALTER TABLE _users_gho DROP card, ADD city int;
            INSERT INTO _users_gho SELECT id, name, 7 FROM users; RENAME TABLE users TO _users_del, _users_gho TO users
            """
        );

        await capture.AssertReplayAsync("users", "id", "city");
    }

    [Theory]
    [InlineData(Engine.MariaDb)]
    [InlineData(Engine.PostgreSql)]
    public async Task Unread_rows_stay_hidden_if_the_entry_gets_the_new_name_of_a_column(Engine engine)
    {
        await using var capture = await StartAsync(engine);
        await capture.StopAsync();
        capture.Query($"INSERT INTO users VALUES (2, 'b', {Secret}); ALTER TABLE users RENAME COLUMN card TO pan");
        capture.Select(excludedColumns: "@.users.pan");
        await capture.StartAsync();

        await AssertHiddenAsync(capture, "users");
    }

    [Theory]
    [InlineData(
        $"ALTER TABLE users RENAME TO first; CREATE TABLE users {Columns}; INSERT INTO users VALUES (2, 'b', {Secret}); "
            + $"ALTER TABLE users RENAME TO unseen; CREATE TABLE users {Columns}"
    )]
    [InlineData(
        $"CREATE TABLE unseen (PRIMARY KEY (id)) INHERITS (users); INSERT INTO unseen VALUES (2, 'b', {Secret}); "
            + "ALTER TABLE unseen NO INHERIT users"
    )]
    public async Task Table_that_loses_its_excluded_name_between_two_listings_stops_the_capture(string sql)
    {
        await using var capture = await StartAsync(Engine.PostgreSql);
        await capture.StopAsync();
        capture.Query(sql);
        Assert.Contains(await capture.CheckAsync(), finding => finding.IsError && finding.Problem.Contains("public.unseen.card"));
        Assert.Matches("'public.users.card' of columns.exclude.*public.unseen.card", await capture.FailAsync());

        capture.Select(excludedColumns: "@.users.card,@.unseen.card");
        await capture.StartAsync();
        await AssertHiddenAsync(capture, "unseen");
    }

    [Theory]
    [InlineData(@".*\.card", Columns)]
    [InlineData(@"@.users.card,@\.unseen\.card", "(id int PRIMARY KEY, name text, card text, city text)")]
    public async Task Column_that_is_renamed_before_the_first_listing_of_its_table_stops_the_capture(string entries, string columns)
    {
        await using var capture = await LiveCapture.CreateAsync(Engine.PostgreSql, Users);
        capture.Select(excludedColumns: entries);
        await capture.StartAsync();
        await capture.StopAsync();
        capture.Query(
            $"""
            CREATE TABLE unseen {columns}; INSERT INTO unseen VALUES (2, 'b', {Secret});
            CREATE TABLE alike (id int PRIMARY KEY, name varchar(9), role varchar(9) DEFAULT ''); CREATE TABLE grown (id int PRIMARY KEY)
            """
        );
        capture.Query("ALTER TABLE unseen RENAME card TO pan; ALTER TABLE grown ADD name varchar(9), ADD age int");
        Assert.Contains(await capture.CheckAsync(), finding => finding.IsError && finding.Problem.Contains("now be in public.unseen.pan"));
        Assert.Contains("now be in public.unseen.pan", await capture.FailAsync());

        capture.Select(excludedColumns: $"{entries},@.unseen.pan");
        await capture.StartAsync();
        await AssertHiddenAsync(capture, "unseen");
    }

    [Fact]
    public async Task Exclusion_follows_the_renamed_columns_of_partitions_and_of_tables_that_are_not_captured()
    {
        await using var capture = await LiveCapture.CreateAsync(
            Engine.PostgreSql,
            Users
                + $"""
                CREATE TABLE paid {Columns} PARTITION BY LIST (id); CREATE TABLE part PARTITION OF paid DEFAULT;
                INSERT INTO paid VALUES (1, 'a', {Secret}); CREATE SCHEMA staging;
                CREATE TABLE staging.loaded {Columns}; INSERT INTO staging.loaded VALUES (1, 'a', {Secret})
                """
        );
        capture.Select(excludedColumns: "@.users.card,@.paid.card,staging.loaded.card");
        await capture.StartAsync();
        await capture.StopAsync();
        capture.Query(
            $"""
            ALTER TABLE paid DETACH PARTITION part; ALTER TABLE part RENAME card TO pan; ALTER TABLE staging.loaded SET SCHEMA public;
            ALTER TABLE users RENAME card TO brief; ALTER TABLE users ADD card text; INSERT INTO users VALUES (2, 'b', {Secret});
            ALTER TABLE users RENAME brief TO pan; CREATE TABLE child (PRIMARY KEY (id)) INHERITS (users);
            INSERT INTO child VALUES (5, 'e', {Secret})
            """
        );
        await capture.StartAsync();

        await AssertHiddenAsync(capture, "part");
        await capture.AssertReplayAsync("loaded", "id", "name");
        await capture.AssertReplayAsync("child", "id", "name");
    }

    private static async Task<LiveCapture> StartAsync(Engine engine)
    {
        var capture = await LiveCapture.CreateAsync(engine, Users);
        capture.Select(excludedColumns: "@.users.card");
        await capture.StartAsync();
        return capture;
    }

    private static async Task AssertHiddenAsync(LiveCapture capture, string table)
    {
        Assert.DoesNotContain(await capture.ReadAsync(), message => $"{message.Value}".Contains(Secret.Replace('\'', '"')));
        await capture.AssertReplayAsync(table, "id", "name");
    }
}
