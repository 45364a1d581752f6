using System.Text;
using Barnabas.Broker;
using Barnabas.Client;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Pipeline.State;
using Barnabas.Connect.Capture.PostgreSql.Catalog;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;
using Barnabas.Connect.Runtime;
using Barnabas.Shared;

namespace Barnabas.Connect.Tests.PostgreSql;

/// <summary>Checks the comparison and the stored form of catalog images without a database. In the texts, a tilde stands for NUL.</summary>
public sealed class CatalogTests
{
    private static readonly CatalogTable Plain = CreateTable(1, "a");
    private static readonly CatalogTable Parted = CreateTable(2, "b") with { IsPartitioned = true, Partitions = [CreatePartition(20)] };
    private static readonly CatalogImage Start = CatalogImage.Empty.WithListing([Plain, Parted], [new(30, "'x'", [1])], []);

    public static TheoryData<string> Archives => [.. Corpus.FeatureNames.Where(name => name.EndsWith("-clean", StringComparison.Ordinal))];

    [Fact]
    public void Comparison_finds_the_changes_of_tables()
    {
        Assert.Equal("", Compare(Start, Plain, Parted));
        Assert.Equal("", Compare(Start, Parted));
        Assert.Equal("", Compare(Start, WithKey(Plain, "other"), Parted));
        Assert.Equal("Added 3, Joined 3", Compare(Start, Plain, Parted, CreateTable(3, "c")));
        Assert.Equal("Added 1", Compare(Start, CreateTable(1, "c"), Parted));
        Assert.Equal("Replaced 3, Joined 3", Compare(Start, CreateTable(3, "a"), Parted));
        Assert.Equal("Replaced 1, Replaced 2", Compare(Start, Plain with { Name = Parted.Name }, Parted with { Name = Plain.Name }));
        Assert.Equal("Interrupted 1, Joined 1", Compare(Start, Plain with { Membership = 7 }, Parted));
        Assert.Equal("Interrupted 1, Omitted 1", Compare(Start.WithOmittedChanges(1, 800), Plain, Parted));
        Assert.Equal("Added 1, Omitted 1", Compare(Start.WithOmittedChanges(1, 800), CreateTable(1, "c"), Parted));
        Assert.Equal("", Compare(Start.WithOmittedChanges(1, 800), Parted));
    }

    [Fact]
    public void Comparison_finds_the_changes_of_partitions()
    {
        var partition = Parted.Partitions[0];
        string CompareWith(params Partition[] partitions) => Compare(Start, Parted with { Partitions = partitions });

        Assert.Equal("Attached 2/21", CompareWith(partition, CreatePartition(21)));
        Assert.Equal("Detached 2/20", CompareWith());
        Assert.Equal("Rewritten 2/20", CompareWith(partition with { FileNode = 9 }));
        Assert.Equal("Reattached 2/20, Rewritten 2/20", CompareWith(partition with { FileNode = 9, Attachment = "9" }));
        Assert.Equal("Detached 2/20", Compare(Start, Plain));
    }

    [Fact]
    public void Streamed_partition_is_detached_only_if_a_listing_that_sees_its_transaction_lacks_it()
    {
        var streamed = new StreamedPartition(500, new PartitionId(2, 21));
        var before = Start with { Streamed = [streamed] };
        var grown = Parted with { Partitions = [.. Parted.Partitions, CreatePartition(21)] };

        Assert.Equal("", Compare(before, Parted));
        Assert.Equal("Detached 2/21", Describe(before, before.WithListing([Parted], [], [streamed])));
        Assert.Equal("Attached 2/21", Describe(before, before.WithListing([grown], [], [streamed])));
    }

    [Fact]
    public void Only_a_label_with_another_text_is_renamed() =>
        Assert.Equal("LabelRenamed 30", Describe(Start, Start.WithListing([Parted], [new(30, "'y'", [1]), new(31, "'x'", [1])], [])));

    [Fact]
    public void Equal_listing_keeps_every_part_of_the_image() =>
        Assert.True(Start == Start.WithListing([Plain, Parted], [new(30, "'x'", [1])], []));

    [Fact]
    public void Name_keeps_its_latest_keys_across_a_replacement()
    {
        var image = Enumerable
            .Range(1, 12)
            .Aggregate(Start, (old, i) => old.WithListing([WithKey(CreateTable((uint)i, "a"), $"k{i}")], [], []));

        Assert.Equal("k12 k11 k10 k9 k8 k7 k6 k5 k4", string.Join(' ', image.Tables[Plain.Name].Keys.Select(key => key.Single())));
    }

    [Fact]
    public void Listing_is_rejected_if_the_stream_has_omitted_changes_since_its_comparison()
    {
        var tracker = new CatalogTracker(Write(Start), new WarningLog());
        var before = tracker.Image;
        tracker.Update(image => image.WithOmittedChanges(1, 800));
        Assert.False(tracker.TryAdvance(before, before.WithListing([Plain], [], []), [], [], []));

        // The other changes of the stream neither reject a listing nor get lost.
        before = tracker.Image;
        tracker.Update(image => image.WithOmittedChanges(1, 800).WithOmittedChanges(9, 800).WithNames(1, Plain.Name, []));
        tracker.ObservePartition(new StreamedPartition(500, new PartitionId(2, 21)), 0);
        Assert.True(tracker.TryAdvance(before, before.WithListing([Plain], [], []), [], [], []));
        Assert.Equal((1, 1, 0), (tracker.Image.Names.Count, tracker.Image.Streamed.Count, tracker.Image.Partitions.Count));
    }

    [Fact]
    public void Listing_keeps_an_omission_that_follows_its_comparison()
    {
        var tracker = new CatalogTracker(Write(Start.WithOmittedChanges(1, 800)), new WarningLog());
        var before = tracker.Image;
        tracker.Update(image => image.WithOmittedChanges(1, 900));

        Assert.True(tracker.TryAdvance(before, before.WithListing([Plain], [], []), [], [], []));
        Assert.Equal("Omitted 1", Compare(tracker.Image, Plain));
    }

    [Fact]
    public void Table_without_a_stored_membership_has_omitted_changes()
    {
        var before = CatalogCodec.Read(Parse("table/\"public\".\"a\"=1~~id"));

        Assert.Equal("Interrupted 1, Omitted 1", Compare(before, Plain));
        Assert.Equal(["table/\"public\".\"a\"=1~~id"], Describe(Write(before)));
    }

    [Fact]
    public void Partition_has_no_history_until_its_columns_are_read()
    {
        var tracker = new CatalogTracker(Write(Start), new WarningLog());
        var exclusions = new Exclusions(new TableFilter("public.*", null, "public.b.card"), tracker, isResumed: true);
        var table = Parted with { Columns = [new CatalogColumn(2, "card", true, true, false)] };

        exclusions.Observe(table);
        Assert.Equal([2u], tracker.Image.Names.Keys);
        Assert.Equal([20u], exclusions.FindUnnumbered(table));

        exclusions.AddNames(20, table.Name, [new CatalogColumn(3, "card", true, true, false)]);
        exclusions.Observe(table with { Name = new TableName("public", "c") });
        Assert.Empty(exclusions.FindUnnumbered(table));
        Assert.Contains("names/20=2~public~b~public~c~3~card", Describe(Write(tracker.Image)));
    }

    [Fact]
    public void Change_under_a_former_name_needs_no_snapshot_if_the_snapshot_of_the_new_name_covers_it()
    {
        var renamed = CreateTable(1, "c");
        var tracker = new CatalogTracker(Write(Start), new WarningLog());
        Assert.True(
            tracker.TryAdvance(tracker.Image, tracker.Image.WithListing([renamed], [], []), [], [], new() { [renamed.Name] = 800 })
        );

        tracker.ObserveName(1, Plain.Name, 799, _ => false);
        Assert.Equal("", Compare(tracker.Image, renamed));
        tracker.ObserveName(1, Plain.Name, 800, _ => false);
        Assert.Equal("Interrupted 1", Compare(tracker.Image, renamed));
    }

    [Theory]
    [InlineData(false, "Interrupted 1")]
    [InlineData(true, "")]
    public void Change_of_another_table_under_a_name_interrupts_it_unless_it_is_an_outbox(bool isOutbox, string expected)
    {
        var tracker = new CatalogTracker(Write(Start), new WarningLog());

        tracker.ObserveName(9, Plain.Name, 800, _ => isOutbox);

        Assert.Equal(expected, Compare(tracker.Image, Plain, Parted));
    }

    [Fact]
    public void Listing_keeps_a_diversion_that_follows_its_comparison()
    {
        var tracker = new CatalogTracker(Write(Start), new WarningLog());
        var before = tracker.Image;
        tracker.ObserveName(1, new TableName("public", "c"), 800, _ => false);

        Assert.True(tracker.TryAdvance(before, before.WithListing([Plain], [], []), [], [], []));
        Assert.Equal("Interrupted 1", Compare(tracker.Image, Plain));
    }

    [Fact]
    public void Every_part_has_its_stored_form()
    {
        string[] stored =
        [
            "attached-partition/2/20=700 701",
            "diverted/\"public\".\"a\"=1",
            "enum-label/30='x'",
            "former-keys/\"public\".\"a\"=x~y~~id~",
            "names/1=2~public~old~public~a~2~card~2~pan",
            "omitted/2=800",
            "partition/2/20=20",
            "partition/2/=0",
            "streamed/500/partition/2/21=partition/2/21",
            "table/\"public\".\"a\"=1~101",
            "table/\"public\".\"b\"=2~~id",
            "validated/theirs=23456",
        ];
        var image = Start
            .WithListing([WithKey(Plain, "x", "y")], [], [])
            .WithListing([WithKey(Plain), Parted], [new(30, "'x'", [1])], [])
            .WithOmittedChanges(2, 800)
            .WithNames(1, new TableName("public", "old"), [new CatalogColumn(2, "card", true, true, false)])
            .WithNames(1, Plain.Name, [new CatalogColumn(2, "pan", true, true, false)]);
        image = image with
        {
            Diverted = [Plain.Name],
            Streamed = [new(500, new PartitionId(2, 21))],
            ValidatedLsns = image.ValidatedLsns.Add("theirs", 23456),
        };

        Assert.Equal(stored, Describe(Write(image)));
        Assert.Equal(stored, Describe(Write(CatalogCodec.Read(Parse([.. stored, "slot=-", "former-names/public/a=0"])))));
    }

    [Fact]
    public void Partition_without_a_stored_attachment_gets_one_without_a_change()
    {
        var before = CatalogCodec.Read(Parse("table/\"public\".\"b\"=2~102~id", "partition/2/=0", "partition/2/20=20"));

        Assert.Equal("", Compare(before, Parted));
        Assert.Equal(["attached-partition/2/20=700 701"], Describe(Write(before.WithListing([Parted], [], []), before)));
    }

    [Fact]
    public void Written_differences_lead_to_the_state_of_each_generated_image()
    {
        string[] names = ["a", "a.b", "\"", "\".\"", ".", "a/b", "ü\"\""];
        var random = new Random(1);
        var (image, state) = (CatalogImage.Empty, new Dictionary<string, byte[]>());
        string Pick() => names[random.Next(names.Length)];
        for (var step = 0; step < 300; step++)
        {
            var oid = (uint)random.Next(1, 5);
            var table = WithKey(Parted, [.. names.Where(_ => random.Next(4) == 0)]) with
            {
                Oid = oid,
                Name = new TableName(Pick(), Pick()),
                Partitions = [CreatePartition((uint)random.Next(20, 23)) with { Attachment = $"{random.Next(2)}" }],
            };
            var next = random.Next(5) switch
            {
                0 => image.WithOmittedChanges(oid, (ulong)step + 1),
                1 => image.WithNames(oid, table.Name, [new CatalogColumn(random.Next(1, 4), Pick(), true, true, false)]),
                2 => image with { Streamed = image.Streamed.Add(new(step, new PartitionId(oid, 20))) },
                _ => image.WithListing([table], [new(oid, $"'{Pick()}'", [])], image.Streamed),
            };
            CatalogCodec.Write(image, next, (key, value) =>
            {
                Assert.NotEqual(state.GetValueOrDefault(key), value);
                Assert.True(state.Remove(key) | (value is not null && state.TryAdd(key, value)));
            });
            image = next;

            Assert.Equal(Describe(Write(image)), Describe(state));
            Assert.Equal("", Describe(image, CatalogCodec.Read(state)));
            Assert.Empty(Write(CatalogCodec.Read(state), image));
        }
    }

    [Theory]
    [MemberData(nameof(Archives))]
    [Trait("Category", "Slow")]
    public async Task State_of_a_release_is_written_as_it_was_read(string archive)
    {
        using var folder = new TempFolder();
        var data = Path.Combine(Corpus.Unpack(archive, folder.Path).DataDirectory, "target");
        await using var broker = await EmbeddedBroker.StartAsync(new EmbeddedBrokerOptions { DataDirectory = data });
        await using var admin = new Admin(new AdminOptions { BootstrapServers = broker.BootstrapServers });
        var kafka = new Dictionary<string, string> { ["bootstrap.servers"] = broker.BootstrapServers };
        var entries = await StateTopic.ReadStableAsync(admin, new KafkaClients(ConnectorKind.Capture, "shop", kafka), default);
        var state = new StoredState(entries!).ReadSourceState();

        var written = Describe(Write(CatalogCodec.Read(state)));

        Assert.NotEmpty(written);
        Assert.Equal(Describe(state.Where(entry => entry.Key.Contains('/'))), written);
    }

    private static CatalogTable CreateTable(uint oid, string name) =>
        WithKey(new CatalogTable(oid, new TableName("public", name), ReplicaIdentity.Default) { Membership = oid + 100 }, "id");

    private static CatalogTable WithKey(CatalogTable table, params string[] key) =>
        table with
        {
            Key = [.. key.Select(name => new KeyColumn(name, "int", "pg_catalog", false))],
        };

    private static Partition CreatePartition(uint oid) =>
        new(new TableName("public", $"p{oid}"), ReplicaIdentity.Default, true)
        {
            Oid = oid,
            FileNode = oid,
            Attachment = "700 701",
        };

    private static string Compare(CatalogImage before, params CatalogTable[] listing) =>
        Describe(before, before.WithListing(listing, [], []));

    private static string Describe(CatalogImage before, CatalogImage after) =>
        string.Join(
            ", ",
            CatalogDelta
                .Compare(before, after)
                .OrderBy(change => (change.Oid, change.Partition, change.Kind))
                .Select(change => $"{change.Kind} {change.Oid}{(change.Partition == 0 ? "" : $"/{change.Partition}")}")
        );

    private static string[] Describe(IEnumerable<KeyValuePair<string, byte[]>> state) =>
        [.. state.Select(entry => $"{entry.Key}={Encoding.UTF8.GetString(entry.Value).Replace('\0', '~')}").Order(StringComparer.Ordinal)];

    private static Dictionary<string, byte[]> Parse(params string[] entries) =>
        entries.Select(entry => entry.Split('=')).ToDictionary(pair => pair[0], pair => Encoding.UTF8.GetBytes(pair[1].Replace('~', '\0')));

    private static Dictionary<string, byte[]> Write(CatalogImage image, CatalogImage? before = null)
    {
        Dictionary<string, byte[]> entries = [];
        CatalogCodec.Write(before ?? CatalogImage.Empty, image, (key, value) => entries.Add(key, value!));
        return entries;
    }
}
