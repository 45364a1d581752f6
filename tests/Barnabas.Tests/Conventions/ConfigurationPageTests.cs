using System.Text;
using System.Text.RegularExpressions;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Config.Security;
using Barnabas.Shared;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Barnabas.Tests.Conventions;

/// <summary>docs/configuration.md is made from the tables of keys and from what tests say they prove.</summary>
public sealed class ConfigurationPageTests
{
    private const string Page = "docs/configuration.md";

    /// <summary>The keys that matter, in the order of a first hour.</summary>
    private static readonly string[] First =
    [
        "listeners", "advertised.listeners", "barnabas.insecure.allow.public", "log.dirs", "num.partitions", "auto.create.topics.enable",
        "log.retention.hours", "log.retention.bytes", "message.max.bytes", "barnabas.flush.on.ack",
    ];

    /// <summary>Waits and sizes that the broker goes by, and that no test proves: the page has them among those that work, and says so.</summary>
    private static readonly string[] Unproven =
    [
        "add.partitions.to.txn.retry.backoff.max.ms", "controller.quorum.election.backoff.max.ms", "controller.quorum.election.timeout.ms",
        "controller.quorum.fetch.timeout.ms", "controller.quorum.request.timeout.ms", "controller.quorum.retry.backoff.ms",
        "delegation.token.expiry.check.interval.ms", "metadata.log.segment.bytes", "replica.fetch.backoff.ms", "replica.fetch.max.bytes",
        "replica.fetch.min.bytes", "replica.fetch.response.max.bytes", "replica.fetch.wait.max.ms", "replica.socket.timeout.ms",
    ];

    /// <summary>Read, and without an effect all the same: no scope is asked of a signed token.</summary>
    private static readonly string[] ReadInVain = ["sasl.oauthbearer.scope.claim.name"];

    /// <summary>Refused, as StoredConfigTests and ConfigEditsTests show.</summary>
    private static readonly string[] TieredStorageSwitches = ["remote.log.storage.system.enable", "remote.storage.enable"];

    private const string Example = """
        # The clients of this machine, and the controller beside them
        listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093
        log.dirs=/var/lib/barnabas
        num.partitions=3
        # Three days, or 10 GiB a partition
        log.retention.hours=72
        log.retention.bytes=10737418240

        """;

    private const string Rules = """
        ## Where values come from
        Without a file the broker is a single node on `127.0.0.1:9092`, with its data in `./data`. What is said later in this list
        goes first:

        1. the defaults
        2. a file: `./barnabas start server.properties`. Kafka's own files work unchanged.
        3. the environment, as in Kafka's container images: `KAFKA_LOG_DIRS` is `log.dirs`; two underscores stand for one, three for a
           hyphen. `CLUSTER_ID` is the id of a new cluster.
        4. flags: `--config log.dirs=/data`, and for short `--data /data` and `--listen 9092`

        Blanks around a value do not matter. A value may be taken from elsewhere, as in Kafka:

        ```
        config.providers=env,file
        config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
        config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider
        log.dirs=${env:DATA_DIR}
        broker.rack=${file:/etc/barnabas/place.properties:rack}
        ```

        `DirectoryConfigProvider` reads a file for each key: `${directory:/run/secrets:rack}`. The parameters `allowlist.pattern` and
        `allowed.paths` work. A placeholder that cannot be resolved ends the start.

        An invalid value ends the start with one line that names the place. An unknown key is a warning and has no effect; with `--strict` it
        ends the start too. Variables of other programs that begin with `KAFKA_` are named in a warning and do no harm.

        Listeners without authentication are open to this machine only: an empty host means loopback, and another address is refused,
        unless `--insecure-allow-public` or `barnabas.insecure.allow.public=true` allows it.

        ## Keys that protect
        Barnabas does not implement the following keys, and ignoring them could weaken security or lose data. A node refuses to start with
        any other than the accepted values, before it changes a file. The same applies to a key with a listener prefix, to a misspelling, and
        to a dynamic setting that Kafka stored in the metadata. AlterConfigs rejects these settings. An empty value is always accepted.

        Tiered storage is refused too: `remote.log.storage.system.enable=true` on a node, and `remote.storage.enable=true` on a topic. See
        [moving from Kafka](backup.md#what-barnabas-refuses).


        """;

    private const string Tables = """

        ## All keys
        Keys have the names, types, defaults and checks of Apache Kafka. "Dynamic" keys can be changed while the broker runs, for one
        broker or for all; "per broker" for one only.

        This page is written by `BARNABAS_UPDATE=1 ./test --only tests --filter ConfigurationPage`, and a test compares it.

        """;

    [Fact]
    public void The_page_is_what_the_tables_and_the_tests_say()
    {
        var page = Markdown([.. ProvenKeys(), .. Unproven]);
        if (Environment.GetEnvironmentVariable("BARNABAS_UPDATE") == "1")
        {
            File.WriteAllText(Checkout.At(Page), page);
        }

        Assert.True(File.Exists(Checkout.At(Page)) && page == File.ReadAllText(Checkout.At(Page)),
            $"{Page} is out of date: BARNABAS_UPDATE=1 ./test --only tests --filter ConfigurationPage writes it");
    }

    [Fact]
    public void Tests_name_keys_that_exist()
    {
        var unknown = ProvenKeys().Where(name => AllTables().All(table => table.Table.Find(name) is null));
        Sources.AssertNone("[ConfigKey] names a key of a table:", unknown);
    }

    [Fact]
    public void No_key_that_the_broker_reads_is_said_to_have_no_effect()
    {
        var read =
            from file in Sources.CSharp("src/Barnabas.Broker")
            from call in Regex.Matches(file.Text, """\b(?:Int|Long|LongOrNull|Double|Boolean|Text|Items)\("([a-z0-9.]+)"[,)]""")
            let name = call.Groups[1].Value
            where AllTables().Any(table => table.Table.Find(name) is { IsInternal: false })
            select name;
        var (unproven, listed) = (read.Except(ProvenKeys()).ToList(), Unproven.Concat(ReadInVain).ToList());
        Sources.AssertNone("A key that is read needs a test with [ConfigKey]:", unproven.Except(listed));
        Sources.AssertNone("A key that is proven, or not read, leaves the lists of this test:", listed.Except(unproven));
    }

    [Fact]
    public void The_example_on_the_page_is_a_configuration_without_a_warning()
    {
        var file = Path.GetTempFileName();
        try
        {
            File.WriteAllText(file, Example);
            var config = ConfigLoader.Load(new ConfigInputs { File = file }, warning => Assert.Fail(warning));
            Assert.Equal(72 * 3_600_000L, config.TopicDefaults.Log.RetentionMs);
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Fact]
    public void A_key_that_has_its_effect_is_no_longer_refused_for_having_none()
    {
        var proven = ProvenKeys();
        Sources.AssertNone("A key with an effect leaves ProtectingKeys:", ProtectingKeys.All.Select(key => key.Name).Where(proven.Contains));
    }

    [Fact]
    public void Every_key_without_effect_is_either_refused_or_classified_as_harmless()
    {
        var code = string.Concat(Sources.CSharp("src/Barnabas.Broker").Select(file => file.Text)
            .Where(text => !text.Contains("class ConfigRelations", StringComparison.Ordinal)));
        HashSet<string> working = [.. ProvenKeys(), .. Unproven];
        var ignored = AllTables().SelectMany(table => table.Table.Keys)
            .Where(key => !working.Contains(key.Name) && !(key.IsInternal && code.Contains($"\"{key.Name}\"", StringComparison.Ordinal)))
            .Select(key => key.Name).Except(ProtectingKeys.All.Select(key => key.Name)).Except(TieredStorageSwitches).ToList();
        Sources.AssertNone("A key without effect belongs in ProtectingKeys, or with its reason in HarmlessKeys:",
            ignored.Except(HarmlessKeys.All));
        Sources.AssertNone("A key that has an effect or is refused leaves HarmlessKeys:", HarmlessKeys.All.Except(ignored));
    }

    private static IEnumerable<(string Title, ConfigTable Table)> AllTables() =>
    [
        ("Brokers", ConfigTable.Broker), ("Topics", ConfigTable.Topic), ("Groups", ConfigTable.Group),
        ("Client-metrics subscriptions", ConfigTable.ClientMetrics),
    ];

    private static HashSet<string> ProvenKeys() =>
    [
        .. from file in Sources.CSharp("tests")
           where file.Text.Contains("ConfigKey(", StringComparison.Ordinal)
           from attribute in file.Tree.DescendantNodes().OfType<AttributeSyntax>()
           where attribute.Name.ToString() == "ConfigKey"
           select ((LiteralExpressionSyntax)attribute.ArgumentList!.Arguments[0].Expression).Token.ValueText,
    ];

    private static string Markdown(HashSet<string> working)
    {
        var page = new StringBuilder("# Configuration\n\nThe ten keys that matter, and a file that starts a broker:\n\n");
        page.Append("| key | default | what it does |\n|---|---|---|\n");
        foreach (var key in First.Select(name => ConfigTable.Broker.Find(name)!))
        {
            page.Append($"| {key.Name} | {DefaultOf(key)} | {key.Doc} |\n");
        }

        page.Append($"\n```\n{Example}```\n\n{Rules}");
        page.Append("| key | accepted values | if it were ignored |\n|---|---|---|\n");
        foreach (var key in ProtectingKeys.All)
        {
            var accepted = key.Equivalents.Prepend(key.Harmless).Where(value => value.Length > 0).Select(value => $"`{value}`");
            page.Append($"| {key.Name} | {string.Join(", ", accepted)} | {key.Consequence} |\n");
        }

        page.Append(Tables);
        foreach (var (title, table) in AllTables())
        {
            var keys = table.Keys.Where(key => !key.IsInternal).OrderBy(key => key.Name, StringComparer.Ordinal).ToList();
            AppendTable(page, title, keys.FindAll(key => working.Contains(key.Name)), table);
        }

        AppendNames(page, "A test changes each key of these tables and sees the effect, except for", Unproven);
        page.Append("\n### Keys without an effect\nThey are validated and described, so that a file for Kafka loads.\n");
        foreach (var (title, reason, names) in HarmlessKeys.Groups)
        {
            page.Append($"\n**{title}.** {reason}\n");
            AppendNames(page, "Keys",
                HarmlessKeys.Split(names).Where(name => AllTables().Any(table => table.Table.Find(name) is { IsInternal: false })));
        }

        return page.ToString();
    }

    private static void AppendNames(StringBuilder page, string title, IEnumerable<string> names)
    {
        const int Width = 130;
        var line = $"{title}:";
        page.Append('\n');
        foreach (var name in names.Select((name, i) => i == 0 ? name : ", " + name))
        {
            if (line.Length + name.Length > Width)
            {
                page.Append(line).Append(",\n");
                line = name[2..];
            }
            else
            {
                line += line[^1] == ':' ? $" {name}" : name;
            }
        }

        page.Append(line).Append(".\n");
    }

    private static string DefaultOf(ConfigKey key) => key.Default switch { null => "", "" => "empty", var text => $"`{text}`" };

    private static void AppendTable(StringBuilder page, string title, List<ConfigKey> rows, ConfigTable table)
    {
        if (rows.Count == 0)
        {
            return;
        }

        var isBroker = table == ConfigTable.Broker;
        var fifth = isBroker ? "change" : "broker key";
        page.Append($"\n### {title}\n\n| key | type | default | valid | {fifth} | what it does |\n");
        page.Append("|---|---|---|---|---|---|\n");
        foreach (var key in rows)
        {
            var change = key.Update switch
            {
                ConfigUpdate.ReadOnly => "at start",
                ConfigUpdate.PerBroker => "dynamic, per broker",
                _ => "dynamic",
            };
            page.Append($"| {key.Name} | {key.Type.ToString().ToLowerInvariant()} | {DefaultOf(key)} | {key.Valid} | ");
            page.Append($"{(isBroker ? change : key.Synonym ?? "")} | {key.Doc} |\n");
        }
    }
}
