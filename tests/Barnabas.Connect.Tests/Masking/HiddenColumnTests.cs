using System.Text;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Runtime;
using Barnabas.Connect.Tests.Databases;
using Barnabas.Shared;

namespace Barnabas.Connect.Tests.Masking;

/// <summary>Checks that masks and <c>columns.include</c> withstand schema changes, and that their mistakes are reported.</summary>
[Trait("Category", "Slow")]
[Collection(PostgreSql.TestDatabase.Collection)]
public sealed class HiddenColumnTests
{
    private const string Secret = "4111222233334444555";
    private const string Columns = "(id int PRIMARY KEY, name varchar(20), card varchar(20))";
    private const string Users = $"CREATE TABLE users {Columns}; INSERT INTO users VALUES (1, 'a', '{Secret}');";
    private const string Include = "columns.include=@.marker.id,";

    // The truncation matches every new name, and must not count as a substitute for the stronger mask.
    private const string Mask = "column.truncate.to.99.chars=.*[.](card|pan)\ncolumn.mask.with.2.chars=";

    public static TheoryData<Engine> Engines => [Engine.MariaDb, Engine.PostgreSql];

    [Fact]
    public async Task Example_of_the_manual_gives_its_row_and_stores_no_salt()
    {
        await using var capture = await LiveCapture.CreateAsync(
            Engine.MariaDb,
            $"""
            CREATE TABLE users (id int PRIMARY KEY, name text, email varchar(20), phone text); CREATE TABLE orders {Columns};
            INSERT INTO users VALUES (1, 'Ada', 'ada@example.com', '{Secret}'); INSERT INTO orders VALUES (1, 'a', '{Secret}')
            """
        );
        Configure(capture, Snippets.With("docs/capture/columns.md", "columns.include=").Replace("shop", "@"));
        Assert.Empty(await capture.CheckAsync());
        capture.Launch();
        await capture.UntilAsync(messages => messages.Count == 2);

        await AssertRowAsync(capture, "users", Snippets.With("docs/capture/columns.md", "\"email\"").Trim());
        await AssertRowAsync(capture, "orders", """{"id":1,"name":"a"}""");
        await using var reader = new StateReader(new KafkaClients(ConnectorKind.Capture, capture.Settings.Name, capture.Settings.Kafka));
        var state = string.Concat((await reader.ReadAllAsync(capture.Rig.Admin, default)).Values.Select(Encoding.UTF8.GetString));
        Assert.Contains("with.salt.*=", state);
        Assert.DoesNotContain(MaskRig.Salt, state);
    }

    [Theory]
    [MemberData(nameof(Engines))]
    public async Task Mask_follows_renames_and_omits_a_type_that_it_cannot_mask(Engine engine)
    {
        await using var capture = await StartAsync(engine, Mask + "@.users.card");
        await capture.SyncAsync(
            "ALTER TABLE users RENAME COLUMN card TO pan; ALTER TABLE users RENAME TO clients; "
                + $"INSERT INTO clients VALUES (2, 'b', '{Secret}')"
        );
        await AssertRowAsync(capture, "clients", """{"id":2,"name":"b","pan":"**"}""");
        Assert.Contains("clients.pan remains masked", capture.Warnings);

        var change = engine == Engine.PostgreSql ? "ALTER pan TYPE bigint USING pan::bigint" : "MODIFY pan bigint";
        await capture.SyncAsync($"ALTER TABLE clients {change}; INSERT INTO clients VALUES (3, 'c', {Secret})");
        await AssertRowAsync(capture, "clients", """{"id":3,"name":"c"}""");
        Assert.Contains("clients.pan is omitted, because its mask does not apply to the type bigint", capture.Warnings);
    }

    [Theory]
    [MemberData(nameof(Engines))]
    public async Task Mask_that_names_the_new_column_hides_the_unread_rows(Engine engine)
    {
        await using var capture = await StartAsync(engine, Mask + "@.users.card");
        await capture.StopAsync();
        capture.Query($"INSERT INTO users VALUES (2, 'b', '{Secret}'); ALTER TABLE users RENAME COLUMN card TO pan");
        Configure(capture, Mask + "@.users.pan");
        await capture.StartAsync();
        await AssertRowAsync(
            capture,
            "users",
            engine == Engine.MariaDb ? """{"id":2,"name":"b"}""" : """{"id":2,"name":"b","card":"**"}"""
        );
    }

    [Theory]
    [InlineData(Engine.MariaDb, Mask + "@.users.card")]
    [InlineData(Engine.PostgreSql, Mask + "@.users.card")]
    [InlineData(Engine.MariaDb, Include + "@.users.(id|name|pan)")]
    [InlineData(Engine.PostgreSql, Include + "@.users.(id|name|pan)")]
    public async Task Replacement_that_may_have_the_values_in_another_column_stops_the_capture(Engine engine, string lines)
    {
        await using var capture = await StartAsync(engine, lines);
        capture.Query($"DROP TABLE users; {Users.Replace("card", "pan")}");
        Assert.Contains($"values may now be in {capture.Schema}.users.pan", await capture.Instance.UntilFailed());
    }

    [Theory]
    [MemberData(nameof(Engines))]
    public async Task Omitted_column_stays_omitted_under_an_included_name(Engine engine)
    {
        await using var capture = await StartAsync(engine, Include + "@.users.name,@.open.*");
        await AssertRowAsync(capture, "users", """{"name":"a"}""");
        Assert.Equal("""{"id":1}""", (await capture.ReadAsync("users"))[0].Key);

        await capture.SyncAsync($"ALTER TABLE users RENAME TO open; INSERT INTO open VALUES (2, 'b', '{Secret}')");
        await AssertRowAsync(capture, "open", """{"name":"b"}""");

        await capture.SyncAsync(
            $"ALTER TABLE open DROP name; ALTER TABLE open RENAME COLUMN card TO name; INSERT INTO open VALUES (3, '{Secret}')"
        );
        await AssertRowAsync(capture, "open", "{}");
        Assert.Contains($"open.name remains excluded, because it derives from {capture.Schema}.users.card", capture.Warnings);
        Assert.Contains(await capture.CheckAsync(), finding => finding.Problem.Contains("open.name is omitted, because it derives"));
    }

    [Theory]
    [MemberData(nameof(Engines))]
    public async Task Included_columns_survive_the_replacement_of_their_table(Engine engine)
    {
        await using var capture = await StartAsync(engine, Include + "@.users.(id|name)");
        await capture.SyncAsync($"CREATE TABLE users_new {Columns}; INSERT INTO users_new SELECT * FROM users");
        await capture.UntilWarnedAsync($"leaves no column of {capture.Schema}.users_new");
        await capture.SyncAsync($"DROP TABLE users; ALTER TABLE users_new RENAME TO users; INSERT INTO users VALUES (2, 'b', '{Secret}')");
        await AssertRowAsync(capture, "users", """{"id":2,"name":"b"}""");
        Assert.Contains("users_new, which columns.include does not name", capture.Warnings);
    }

    [Fact]
    public async Task Partitions_need_no_entries()
    {
        await using var capture = await StartAsync(
            Engine.PostgreSql,
            Include + "@.u[a-z]*[.].*",
            "CREATE TABLE users (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE TABLE p1 PARTITION OF users FOR VALUES IN (1)"
        );
        await capture.SyncAsync("INSERT INTO users VALUES (1); CREATE TABLE p2 PARTITION OF users DEFAULT; INSERT INTO users VALUES (2)");
        await AssertRowAsync(capture, "users", """{"id":2}""");
    }

    [Theory]
    [MemberData(nameof(Engines))]
    public async Task Ineffective_entries_are_reported(Engine engine)
    {
        await using var capture = await StartAsync(engine, "", $"{Users} CREATE TABLE copy {Columns}");
        await capture.StopAsync();
        Configure(
            capture,
            $"columns.include=@.(users|copy).*,@.marker.ib\ncolumn.mask.hash.MD5.with.salt.{MaskRig.Salt}=@.users.crad,@.users.id"
        );
        var report = string.Join('\n', (await capture.CheckAsync()).Select(finding => $"{finding.IsError} {finding}"));
        string[] expected =
        [
            "True the entry '@.users.crad' of column.mask.hash.MD5.with.salt.* matches no column of a captured table; "
                + "did you mean @.users.card?",
            "True the entry '@.marker.ib' of columns.include matches no column of a captured table; did you mean @.marker.id?",
            "True columns.include applies to every table, and leaves no column of @.marker;",
            "False column @.users.id is masked, but it is part of the primary key",
            "False column @.users.id is omitted",
            "with.salt.* does not match @.copy.id",
        ];
        Assert.All(expected, text => Assert.Contains(text.Replace("@", capture.Schema), report));
        Assert.DoesNotContain(MaskRig.Salt, report);

        await capture.DowngradeStateAsync();
        Assert.Contains("users.crad", await capture.FailAsync());
    }

    [Theory]
    [InlineData(2)]
    [InlineData(10)]
    public async Task Rule_for_the_last_name_hides_the_first(int renames)
    {
        using var database = new PostgreSql.TestDatabase("CREATE TABLE t (id int PRIMARY KEY, c0 text)");
        database.Settings = database.Settings with { Tables = new TableFilter("public.t", null, "public.t.c0") };
        await using var first = await database.StartAsync();
        await first.ListAsync();
        var early = first.Checkpoint;
        first.Run($"INSERT INTO t VALUES (1, '{Secret}')");
        for (var i = 0; i < renames; i++)
        {
            first.Run($"ALTER TABLE t RENAME c{i} TO c{i + 1}");
            await first.ListAsync();
        }

        await first.DisposeAsync();

        // The listings are ahead of the stream.
        database.Settings = database.Settings with { Tables = new TableFilter("public.t", null, $"public.t.c{renames}") };
        await using var second = await PostgreSql.TestStream.StartAsync(database, early with { State = first.Checkpoint.State });
        await second.ListAsync();
        Assert.DoesNotContain(Secret, Assert.Single(second.Run()));
    }

    private static void Configure(LiveCapture capture, string lines) =>
        capture.Settings = capture.Settings with { Tables = MaskRig.Load(lines, capture.Schema).Tables };

    private static async Task<LiveCapture> StartAsync(Engine engine, string lines, string setup = Users)
    {
        var capture = await LiveCapture.CreateAsync(engine, setup);
        Configure(capture, lines);
        await capture.StartAsync();
        return capture;
    }

    private static async Task AssertRowAsync(LiveCapture capture, string table, string expected)
    {
        Assert.DoesNotContain(await capture.ReadAsync(), message => $"{message}".Contains(Secret));
        Assert.Contains(expected, (await capture.ReadAsync(table)).Select(message => message.Value?["after"]?.ToJsonString()));
    }
}
