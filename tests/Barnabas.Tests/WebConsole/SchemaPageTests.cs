using System.Net;
using System.Net.Http.Headers;
using System.Text;
using Barnabas.App.Commands.Schemas;
using Barnabas.App.Web;
using Barnabas.Client;
using Barnabas.Client.Reading;
using Barnabas.Client.Schemas;
using Barnabas.Shared;
using Barnabas.Tests.App.Commands;
using Barnabas.Tests.Registry;
using Barnabas.WebConsole;
using Barnabas.WebConsole.Schemas;

namespace Barnabas.Tests.WebConsole;

/// <summary>Tests the console with the registry of its node.</summary>
public sealed class SchemaPageTests
{
    private const string Note = """{"type":"record","name":"Note","fields":[{"name":"text","type":"string"}]}""";

    [Fact]
    public async Task Search_tail_and_record_page_decode_but_export_and_resend_keep_the_bytes()
    {
        await using var console = await TestConsole.StartAsync([], hasRegistry: true);
        using var browser = console.CreateBrowser();
        var topic = await console.CreateTopicAsync();
        await console.Registry.RegisterAsync($"{topic}-value", TestRegistry.Avro("A"));
        await console.Registry.RegisterAsync("notes", Note);
        await ProduceAsync(console, topic, "000000000102", "0000000002063c623e", "6869", "000000000104");

        Assert.Equal(["""{"a":2}""", "hi", """{"text":"<b>"}""", """{"a":1}"""], (await browser.SearchAsync($"topic={topic}")).Values);
        Assert.Equal(["""{"a":2}"""], (await browser.SearchAsync($"topic={topic}&from=oldest&filter=value.a>1")).Values);
        Assert.Equal("0x000000000104", (await browser.SearchAsync($"topic={topic}&raw=on")).Values[0]);
        Assert.Contains("\\u0001\\u0004\"}", (await browser.GetAsync($"export?topic={topic}&decode=1&filter=value.a>1")).Html);
        var page = await browser.GetAsync($"record?topic={topic}&partition=0&offset=1");
        Assert.Contains("\"text\": \"<b>\"", page.Text);
        Assert.Contains("schema ID 2", page.Text);
        Assert.Equal("schema?subject=notes&version=1", page.FindLink("notes, version 1"));
        Assert.Contains("00 00 00 00 02 06 3c", (await browser.GetAsync(page.FindLink("Hex"))).Text);

        await browser.SubmitAsync(page.FindLink("Resend"), "Resend");

        Assert.Equal(
            "0000000002063C623E",
            Convert.ToHexString(await browser.Http.GetByteArrayAsync($"download?topic={topic}&partition=0&offset=4"))
        );
        var positions = OffsetRange.Format([new(0, 3, 3)]);
        var rows = await browser.FollowAsync($"tail?topic={topic}&filter=value.a==2&positions={positions}").FirstAsync();
        Assert.Contains("""{"a":2}""", rows.Fragment.Text);
    }

    [Fact]
    public async Task Search_decodes_Protobuf()
    {
        await using var console = await TestConsole.StartAsync([], hasRegistry: true);
        using var browser = console.CreateBrowser();
        var topic = await console.CreateTopicAsync();
        var schema = new { schemaType = "PROTOBUF", schema = "syntax = 'proto3'; message Note { string text = 1; }" };
        await console.Registry.SendAsync("POST /subjects/notes/versions", schema);
        await ProduceAsync(console, topic, "0000000001000a026869");

        Assert.Equal(["""{"text":"hi"}"""], (await browser.SearchAsync($"topic={topic}")).Values);
    }

    [Fact]
    public async Task Search_of_many_partitions_and_schemas_returns_each_record_once()
    {
        await using var console = await TestConsole.StartAsync([], hasRegistry: true);
        using var browser = console.CreateBrowser();
        await console.Registry.RegisterAsync("a", TestRegistry.Avro("A"));
        await console.Registry.RegisterAsync("b", TestRegistry.Avro("B"));

        // The IDs 3 and 4 are missing.
        var topic = await console.CreateTopicAsync(
            12,
            Enumerable.Range(0, 48).Select(i => $"\0\0\0\0{(char)(1 + (i / 12))}{(char)(2 * i)}")
        );

        var values = (await browser.SearchAsync($"topic={topic}")).Values;

        Assert.Equal((48, 48, 24), (values.Count, values.Distinct().Count(), values.Count(value => value.StartsWith('{'))));
    }

    [Fact]
    public async Task Undecodable_records_and_an_outage_are_shown()
    {
        await using var console = await TestConsole.StartAsync([], hasRegistry: true);
        using var browser = console.CreateBrowser();
        var topic = await console.CreateTopicAsync();
        await ProduceAsync(console, topic, "000000000702");

        Assert.Contains("offset 0: the value with schema ID 7", (await browser.SearchAsync($"topic={topic}&filter=x")).Status.Text);
        Assert.Contains("raw", (await browser.SearchAsync($"topic={topic}")).Table.Text);
        Assert.Contains("no such schema", (await browser.GetAsync($"record?topic={topic}&partition=0&offset=0")).Text);
        Assert.Equal(HttpStatusCode.BadGateway, (await browser.GetAsync($"export?topic={topic}&decode=1&filter=x")).Status);
        Assert.Equal(
            HttpStatusCode.BadGateway,
            (await browser.GetAsync($"export?topic={topic}&decode=1&filter=offset==1||has(value.a)")).Status
        );
        Assert.Contains("\"offset\":0", (await browser.GetAsync($"export?topic={topic}&decode=1&filter=key==null")).Html);
        Assert.Contains("\"offset\":0", (await browser.GetAsync($"export?topic={topic}&filter=value!=null")).Html);

        await console.StopRegistryAsync();
        await ProduceAsync(console, topic, "000000000802");

        Assert.Contains("The schema registry is unavailable", (await browser.GetAsync("schemas")).Text);
        Assert.Contains("registry is unavailable", (await browser.SearchAsync($"topic={topic}&from=offset&at=1")).Status.Text);
        await using var separate = new SeparateConsole(console.Brokers);
        Assert.Contains("No schema registry", (await separate.Browser.GetAsync("schemas")).Text);
    }

    [Fact]
    public async Task Subjects_versions_and_changes_are_shown_as_text()
    {
        await using var console = await TestConsole.StartAsync([], hasRegistry: true);
        using var browser = console.CreateBrowser();
        const string Subject = "a/<i>b";
        await console.Registry.RegisterAsync(Uri.EscapeDataString(Subject), Note);
        var changed = Note.Replace("\"string\"", "\"bytes\",\"doc\":\"<script>\u202e\"");
        await console.Registry.RegisterAsync(Uri.EscapeDataString(Subject), changed);

        var list = await browser.GetAsync("schemas");
        var version = await browser.GetAsync(list.FindLink(Subject));
        var changes = await browser.GetAsync(version.FindLink("Changes"));

        Assert.Equal([Subject, "AVRO", "2", "2"], Assert.Single(list.Rows));
        Assert.Contains("BACKWARD", version.Text);
        Assert.Equal(
            ["-\"type\":\"string\"", "+\"type\":\"bytes\",", "+\"doc\":\"<script>\\u202e\""],
            changes.Document.QuerySelectorAll(".line.good, .line.danger").Select(line => line.TextContent.Replace(" ", "").Trim())
        );
        Assert.All([list, version, changes], page => Assert.Empty(page.Document.QuerySelectorAll("main script, main i")));
        Assert.Equal(HttpStatusCode.NotFound, (await browser.GetAsync("schema?subject=missing")).Status);
        Assert.Equal(HttpStatusCode.BadRequest, (await browser.GetAsync("schema?subject=..")).Status);
    }

    [PeerFact(Need.Linux)]
    public async Task Visitor_has_only_its_own_permissions_even_for_a_cached_schema()
    {
        await using var console = await TestConsole.StartAsync(TestConsole.Secured, hasRegistry: true);
        using TestBrowser admin = console.CreateBrowser(),
            guest = console.CreateBrowser();
        var credentials = Convert.ToBase64String(Encoding.UTF8.GetBytes($"admin:{TestConsole.Password}"));
        console.Registry.Http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Basic", credentials);
        await console.Registry.RegisterAsync("secret", TestRegistry.Avro("A"));
        await console.Registry.RunAsync(
            """POST /subjects/outer/versions {"schema":"[\"R\"]","references":[{"name":"R","subject":"secret","version":1}]} -> ~"""
        );
        var topic = await console.CreateTopicAsync();
        await ProduceAsync(console, topic, "00000000020002");
        await InProcessCommands.RunAsync([.. $"acl add guest read topic:{topic} --brokers {console.Brokers}".Split(' ')]);
        await admin.SignInAsync("admin");
        await guest.SignInAsync("guest");
        var record = $"record?topic={topic}&partition=0&offset=0";

        Assert.Contains("\"a\": 1", (await admin.GetAsync(record)).Text);
        Assert.Equal(2, (await admin.GetAsync("schemas")).Rows.Count);

        Assert.Contains("40301", (await guest.GetUntilAsync(record, "schema ID 2")).Text);
        Assert.Contains("no subject that you may describe", (await guest.GetAsync("schemas")).Text);
        Assert.Equal(HttpStatusCode.Forbidden, (await guest.GetAsync("schema?subject=secret")).Status);

        // A separate console uses the credentials of its file only if visitors do not sign in.
        var file = Path.Join(console.DataFolder, "client.properties");
        File.WriteAllText(file, $"basic.auth.user.info=admin:{TestConsole.Password}");
        Assert.Equal((2, 0), (await CountSubjectsAsync(), await CountSubjectsAsync(SaslMechanism.Plain)));

        async Task<int> CountSubjectsAsync(params SaslMechanism[] mechanisms)
        {
            var options = new ConsoleOptions
            {
                ConfigureClient = _ => { },
                Commands = new ConsoleCommands(),
                OnError = (_, _) => { },
                Mechanisms = mechanisms,
            };
            var registry = options.WithExternalRegistry(console.Registry.Url, RegistryConnection.ReadSettings(file)).Registry!;
            var visitor = new ClientSecurity
            {
                Sasl = SaslMechanism.Plain,
                Username = "guest",
                Password = TestConsole.Password,
            };
            using var client = new RegistryClient(registry.Connect(visitor, Polling.Limit));
            return (await client.ListSubjectsAsync(includesDeleted: false, default)).Length;
        }
    }

    [Fact]
    public async Task Registry_of_another_cluster_causes_a_warning()
    {
        await using var other = await TestConsole.StartAsync([], hasRegistry: true);
        await using var console = await TestConsole.StartAsync([], options =>
            options.WithExternalRegistry(other.Registry.Url, RegistryConnection.ReadSettings(null))
        );
        using var browser = console.CreateBrowser();

        Assert.Contains("but the brokers belong to", (await browser.GetAsync("schemas")).Text);
    }

    [PeerFact(Need.Linux)]
    public async Task Registry_without_authentication_is_hidden_from_visitors_who_sign_in()
    {
        string[] settings =
        [
            .. TestConsole.Secured,
            "listeners=SASL_PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0,PLAINTEXT://127.0.0.1:0",
        ];
        await using var console = await TestConsole.StartAsync([.. settings, "inter.broker.listener.name=PLAINTEXT"], hasRegistry: true);
        using var guest = console.CreateBrowser();
        await guest.SignInAsync("guest");

        Assert.Contains("Set barnabas.registry.listener.name", (await guest.GetAsync("schemas")).Text);
    }

    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task Registry_is_read_over_HTTPS_with_the_certificate_of_its_listener()
    {
        using var folder = new TempFolder();
        var keystore = Path.Join(folder.Path, "node.pem");
        File.WriteAllText(keystore, new TestCertificateAuthority().IssueKeystore());
        string[] settings =
        [
            "listeners=PLAINTEXT://127.0.0.1:0,SSL://localhost:0,CONTROLLER://127.0.0.1:0",
            "barnabas.console.listener.name=SSL",
            "barnabas.console.tls=true",
            "ssl.keystore.type=PEM",
            $"ssl.keystore.location={keystore}",
        ];
        await using var console = await TestConsole.StartAsync(settings, hasRegistry: true);
        using var browser = console.CreateBrowser();

        Assert.StartsWith("https:", console.Registry.Url);
        Assert.Contains("no subject that you may describe", (await browser.GetAsync("schemas")).Text);
    }

    [Fact]
    public async Task Latest_version_with_the_ID_of_another_schema_is_shown_with_a_warning()
    {
        await using var console = await TestConsole.StartAsync([], hasRegistry: true);
        using var browser = console.CreateBrowser();
        await console.Registry.RegisterAsync("a", Note);
        await using var producer = console.CreateProducer();
        var key = """{"keytype":"SCHEMA","subject":"b","version":3,"magic":1}"""u8.ToArray();
        await producer.SendAsync(new ProduceRecord<byte[]?, byte[]?>("_schemas", key, [.. """{"id":1,"schema":"\"double\""}"""u8]));

        var page = await browser.GetAsync("schema?subject=b");

        Assert.Equal(HttpStatusCode.OK, page.Status);
        Assert.Contains("\"double\"", page.Text);
        Assert.Contains("belongs to another schema", page.Text);
    }

    [Fact]
    public void Differences_are_minimal_and_reproduce_both_texts()
    {
        var random = new Random(1);
        for (var round = 0; round < 2000; round++)
        {
            string[] before = random.GetItems(["a", "b", "c"], random.Next(12)),
                after = random.GetItems(["a", "b", "c"], random.Next(12));
            var common = new int[before.Length + 1, after.Length + 1];
            foreach (var (i, j) in before.Index().SelectMany(_ => after.Index(), (old, added) => (old.Index, added.Index)))
            {
                common[i + 1, j + 1] = before[i] == after[j] ? common[i, j] + 1 : Math.Max(common[i, j + 1], common[i + 1, j]);
            }

            Assert.Equal(common[before.Length, after.Length], Compare(before, after).Count(line => line.Sign == ' '));
        }

        Compare([.. Enumerable.Repeat("a", LineDiff.MaxEdits)], [.. Enumerable.Repeat("b", LineDiff.MaxEdits)]);

        static List<DiffLine> Compare(string[] before, string[] after)
        {
            var lines = LineDiff.Compare(before, after);
            Assert.Equal(before, lines.Where(line => line.Sign != '+').Select(line => line.Text));
            Assert.Equal(after, lines.Where(line => line.Sign != '-').Select(line => line.Text));
            return lines;
        }
    }

    private static async Task ProduceAsync(TestConsole console, string topic, params string[] values)
    {
        await using var producer = console.CreateProducer();
        foreach (var value in values)
        {
            await producer.SendAsync(new ProduceRecord<byte[]?, byte[]?>(topic, null, Convert.FromHexString(value)));
        }
    }
}
