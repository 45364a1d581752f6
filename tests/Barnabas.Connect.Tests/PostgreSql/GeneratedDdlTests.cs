using System.Text.RegularExpressions;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Shared;

namespace Barnabas.Connect.Tests.PostgreSql;

/// <summary>
/// Runs generated DDL while the capture runs or is stopped. After each round, a consumer must have exactly the rows of the database, and
/// no excluded value.
/// </summary>
[Trait("Category", "Slow")]
[Collection(TestDatabase.Collection)]
public sealed class GeneratedDdlTests(ITestOutputHelper output)
{
    private const int Rounds = 6;

    private static readonly Regex Event = new(@"^(?<kind>\w+) (?<table>\w+)( \((?<id>\d+), '?(?<mood>\w+))?");

    // The rows of each topic, and the tables of the last listing.
    private readonly Dictionary<string, Dictionary<string, string>> _topics = [];
    private readonly HashSet<string> _everListed = [];
    private string[] _listed = [];

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, Needs.GetSkipReason([Need.LongRun]) is null ? 30 : 3)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task Consumer_has_the_rows_of_the_database_and_no_excluded_value(int seed)
    {
        using var database = new TestDatabase("");
        database.Settings = database.Settings with { Tables = new TableFilter(@"public\..*", null, DdlGenerator.Exclusion) };
        var isManaged = seed % 2 == 1;
        if (!isManaged)
        {
            database.Query("CREATE PUBLICATION theirs FOR ALL TABLES WITH (publish_via_partition_root = true)");
            database.ChangeSource(source => source with { Publication = "theirs" });
        }

        var generator = new DdlGenerator(seed, isManaged ? database.Slot : null);
        database.Query(Log(generator.CreateSetup()));
        var stream = await database.StartAsync();
        try
        {
            await SettleAsync(database, stream, generator, "");
            for (var round = 0; round < Rounds; round++)
            {
                var sql = Log(generator.CreateChanges());
                if (round % 3 == 1)
                {
                    // The first listing of a session is ahead of the stream.
                    await stream.DisposeAsync();
                    database.Query(sql);
                    stream = await TestStream.StartAsync(database, stream.Checkpoint);
                    await stream.Session.ListTablesAsync(default);
                    sql = "";
                }

                await SettleAsync(database, stream, generator, sql);
            }

            // The stored state alone must show that nothing has changed.
            await stream.DisposeAsync();
            stream = await TestStream.StartAsync(database, stream.Checkpoint);
            Assert.Empty(await SettleAsync(database, stream, generator, Log(generator.CreateWrites())));
        }
        finally
        {
            await stream.DisposeAsync();
        }
    }

    /// <summary>Runs SQL, lists the tables, reads those that the pipeline would read, and returns the requested snapshots.</summary>
    private async Task<HashSet<string>> SettleAsync(TestDatabase database, TestStream stream, DdlGenerator generator, string sql)
    {
        var events = stream.Run(sql);
        var listed = await stream.ListAsync();
        var requested = Consume([.. events, .. stream.Run()]);
        Assert.Equal(generator.Names.Order(), listed.Order());

        var rows = database
            .Query(string.Join(" UNION ALL ", listed.Select(name => $"SELECT '{name}', id, mood FROM {name}")))
            .Select(row => row.Split('|'))
            .ToLookup(row => row[0], row => KeyValuePair.Create(row[1], row[2]));
        foreach (var name in listed)
        {
            // A truncation precedes a repeated snapshot, but not the first one.
            var isFirst = _everListed.Add(name);
            if (requested.Contains(name) || (!isFirst && !_listed.Contains(name)))
            {
                _topics[name] = new(rows[name]);
            }
            else if (isFirst)
            {
                rows[name].ToList().ForEach(row => GetTopic(name)[row.Key] = row.Value);
            }

            Assert.Equal(rows[name].Select(row => $"{name} {row}").Order(), GetTopic(name).Select(row => $"{name} {row}").Order());
        }

        // A snapshot publishes the columns of these definitions.
        foreach (var table in await stream.Session.DescribeAsync([.. listed.Select(name => new TableName("public", name))], default))
        {
            Assert.Equal(["id", "mood"], table.Columns.Where(column => !column.IsExcluded).Select(column => column.Name));
        }

        _listed = listed;
        return requested;
    }

    private HashSet<string> Consume(string[] events)
    {
        HashSet<string> requested = [];
        foreach (var text in events)
        {
            Assert.DoesNotContain(DdlGenerator.Secret, Log(text));
            var fields = Event.Match(text).Groups;
            var topic = GetTopic(fields["table"].Value);
            switch (fields["kind"].Value)
            {
                case "Snapshot":
                    requested.Add(fields["table"].Value);
                    break;
                case "Truncate":
                    topic.Clear();
                    break;
                case "Delete":
                    topic.Remove(fields["id"].Value);
                    break;
                default:
                    Assert.True(topic.TryAdd(fields["id"].Value, fields["mood"].Value), $"repeated: {text}");
                    break;
            }
        }

        return requested;
    }

    private Dictionary<string, string> GetTopic(string name) => _topics[name] = _topics.GetValueOrDefault(name) ?? [];

    private string Log(string text)
    {
        output.WriteLine(text);
        return text;
    }
}
