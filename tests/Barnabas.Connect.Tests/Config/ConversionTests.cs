using System.Text;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Config.Output;
using Barnabas.Connect.Capture.Conversion;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Shared;

namespace Barnabas.Connect.Tests.Config;

/// <summary>Converts files, and loads the results. In the lines of a test, a space starts a new line.</summary>
public sealed class ConversionTests : IDisposable
{
    private const string Common = " topic.prefix=p database.hostname=localhost database.user=u ",
        MySql = "connector.class=io.debezium.connector.mysql.MySqlConnector" + Common,
        PostgreSql = "connector.class=io.debezium.connector.postgresql.PostgresConnector database.dbname=d" + Common,
        Flat = "transforms=f transforms.f.type=io.debezium.transforms.ExtractNewRecordState ",
        Outbox = "transforms=o transforms.o.type=io.debezium.transforms.outbox.EventRouter ",
        Router = "transforms=r transforms.r.type=org.apache.kafka.connect.transforms.RegexRouter transforms.r.regex=p.(.*) ",
        Predicate = "transforms.o.predicate=t predicates.t.type=org.apache.kafka.connect.transforms.predicates.TopicNameMatches ",
        Avro = "value.converter=io.confluent.connect.avro.AvroConverter value.converter.schema.registry.url=http://localhost:1 ",
        Insert =
            "transforms.i.type=org.apache.kafka.connect.transforms.InsertField$Value "
            + "transforms.i.static.field=a transforms.i.static.value=b ",
        Binary = "value.converter=io.debezium.converters.BinaryDataConverter value.converter.delegate.converter.type=JsonConverter ",
        Instance = "canal.instance.master.address=localhost:3306 canal.instance.dbUsername=u canal.mq.topic=t ",
        Canal = Instance + "canal.serverMode=kafka ",
        Server =
            "debezium.source.connector.class=MySqlConnector debezium.source.topic.prefix=p debezium.source.database.user=${USER} "
            + "debezium.source.database.hostname=localhost ";

    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData(MySql, "snapshot=once skipped.operations=t decimal.handling.mode=precise key.encoding=json-with-schema source.tls=off")]
    [InlineData(PostgreSql + "plugin.name=pgoutput", "source.slot=debezium source.publication=dbz_publication")]
    [InlineData(PostgreSql, "include.unknown.datatypes=false")]
    [InlineData(MySql + "database.hostname=db database.user=a@b database.port=7", "source=mysql://a%40b@db:7 source.tls=require")]
    [InlineData(MySql + "database.hostname=::1 database.ssl.mode=VERIFY_IDENTITY", "source=mysql://u@[::1] source.tls=verify-full")]
    [InlineData(MySql + "snapshot.mode=no_data snapshot.include.collection.list=a.b", "snapshot=never")]
    [InlineData(
        MySql + "column.include.list=a.b.c column.mask.hash.SHA-256.with.salt.s=a.b.c",
        "columns.include=a.b.c column.mask.hash.SHA-256.with.salt.s=a.b.c"
    )]
    [InlineData(
        MySql + Flat + "transforms.f.add.fields=op transforms.f.add.fields.prefix=",
        "format=flat flat.add.fields=op flat.add.fields.prefix="
    )]
    [InlineData(MySql + Flat + "transforms.f.drop.tombstones=true", "flat.delete.tombstone.handling.mode=drop")]
    [InlineData(MySql + Flat + "transforms.f.delete.handling.mode=none", "flat.delete.tombstone.handling.mode=delete-to-tombstone")]
    [InlineData(
        MySql + Flat + "transforms.f.delete.handling.mode=rewrite transforms.f.drop.tombstones=false",
        "flat.delete.tombstone.handling.mode=rewrite-with-tombstone"
    )]
    [InlineData(MySql + Flat + Router + "transforms=f,r transforms.r.replacement=$1", "format=flat topics.replacement=$1")]
    [InlineData(
        MySql + Outbox + "transforms.o.route.topic.replacement=${routedByValue}",
        "outbox.route.topic.replacement=${routedByValue}"
    )]
    [InlineData(MySql + Outbox + Predicate + "table.include.list=a.box,a.b predicates.t.pattern=.*.a.box", "outbox.tables=a.box")]
    [InlineData(MySql + Outbox + Predicate + @"predicates.t.pattern=^p\\.a.box.*", "outbox.tables=a.box.*")]
    [InlineData(MySql + Avro + "value.converter.basic.auth.user.info=${env:U}:a:b", "registry.username=${env:U} registry.password=a:b")]
    [InlineData(
        Server + "debezium.format.schemas.enable=false debezium.format.key.schemas.enable=true",
        "source=mysql://${env:USER}@localhost key.encoding=json-with-schema value.encoding=json"
    )]
    [InlineData(
        Server
            + "debezium.transforms=o debezium.transforms.o.type=io.debezium.transforms.outbox.EventRouter "
            + "debezium.transforms.o.route.topic.replacement=$${routedByValue} debezium.sink.kafka.producer.bootstrap.servers=localhost:1",
        "outbox.route.topic.replacement=${routedByValue} kafka.bootstrap.servers=localhost:1"
    )]
    [InlineData(
        Canal + "canal.instance.filter.dml.delete=true kafka.acks=1 kafka.retries=0",
        "format=canal snapshot=never skipped.operations=d"
    )]
    [InlineData(Canal + "canal.instance.filter.query.ddl=true", "include.schema.changes=false skipped.operations=t")]
    [InlineData(MySql + "include.schema.changes=false", "include.schema.changes=false bigint.unsigned.handling.mode=long")]
    [InlineData(MySql + Avro, "schema.name.adjustment.mode=none field.name.adjustment.mode=none")]
    [InlineData(MySql + Avro + "schema.name.adjustment.mode=avro", "schema.name.adjustment.mode=avro")]
    [InlineData(
        MySql + Flat + "transforms.f.type=io.debezium.transforms.UnwrapFromEnvelope",
        "format=flat flat.delete.tombstone.handling.mode=drop"
    )]
    [InlineData(MySql + "database.names=other table.include.list=a.b", "tables=a.b")]
    [InlineData(MySql + Flat + Insert + "transforms=f,i", "format=flat static.fields=a:b")]
    [InlineData(MySql + Outbox + Binary, "value.encoding=string include.schema.changes=false")]
    public void Setting_becomes_its_equivalent(string input, string expected)
    {
        var file = Convert(input);
        Assert.Empty(Load(file).Warnings);
        Assert.All(expected.Split(' '), line => Assert.Contains(line, file.Format().Split('\n')));
    }

    [Theory]
    [InlineData("database.include.list=a table.include.list=a.t,b.t", "a.t", "b.t a.u")]
    [InlineData("database.include.list=^a$,c.+ table.include.list=.*.t|b.u", "a.t cd.t", "b.t b.u a.u ab.t")]
    [InlineData("database.include.list=a.*b", "a_b.t ab.t.u", "a.b.t a.b")]
    [InlineData("database.exclude.list=^a$|^b$ table.exclude.list=c.user.keys", "ab.t c.user", "a.t B.t c.user_keys")]
    [InlineData(@"table.exclude.list=a.t\\d{1\\,2},a.x;y,a.x\\,y,a.订单", "a.t123 a.x", "a.t12 a.x;y a.x,y a.订单")]
    public void Lists_select_the_same_tables(string input, string included, string excluded)
    {
        var filter = Load(Convert(MySql + input)).Tables;
        Assert.Equal(
            included.Split(' '),
            $"{included} {excluded}".Split(' ').Where(name => filter.Includes(new TableName(name.Split('.')[0], name.Split('.', 2)[1])))
        );
    }

    [Theory]
    [InlineData(MySql + "transforms=m transforms.m.type=com.example.Mask transforms.m.key=hunter2", "transforms.m.key")]
    [InlineData(MySql + "transforms=missing", "transforms")]
    [InlineData(MySql + "row.filter=hunter2", "row.filter")]
    [InlineData(MySql + "database.password=a hunter2==", "line 6")]
    [InlineData(MySql + "snapshot.select.statement.overrides=a.b", "snapshot.select")]
    [InlineData(MySql + "snapshot.mode=initial_only", "snapshot.mode")]
    [InlineData(MySql + "table.exclude.list=${env:HIDDEN}", "table.exclude.list")]
    [InlineData(MySql + "table.exclude.list=a.b table.blacklist=a.c", "table.blacklist")]
    [InlineData(MySql + "column.mask.hash.SHA-256.with.salt.hunter2=a.b.[a-c[x]]", "salt.SALT")]
    [InlineData(MySql + "database.exclude.list=(?!.*open).*", "database.exclude.list")]
    [InlineData(MySql + "database.include.list=a table.include.list=b.t", "table.include.list")]
    [InlineData(MySql + "database.password=${vault:hunter2:key}", "database.password")]
    [InlineData(MySql + "column.mask.hash.MD2.with.salt.hunter2=a.b.c", "column.mask")]
    [InlineData(MySql + "database.port=hunter2", "source")]
    [InlineData(MySql + "tombstones.on.delete=no", "tombstones.on.delete")]
    [InlineData(MySql + "producer.override.sasl.mechanism=hunter2", "sasl.mechanism")]
    [InlineData(MySql + "producer.override.partitioner.class=com.example.Own", "partitioner.class")]
    [InlineData(MySql + "value.converter=com.example.Encrypting", "value.converter")]
    [InlineData(MySql + Avro + "value.converter.schema.registry.url=http://u:hunter2@localhost", "value.converter")]
    [InlineData(MySql + Flat + Outbox + "transforms=f,o", "transforms.o.type")]
    [InlineData(MySql + Outbox + Predicate + "predicates.t.pattern=p.a.b transforms.o.negate=true", "transforms.o.predicate")]
    [InlineData(MySql + Outbox + Predicate + "predicates.t.pattern=.*.a.b", "transforms.o.predicate")]
    [InlineData(Server + "%prod.debezium.source.column.exclude.list=a.b.c", "%prod")]
    [InlineData(Server + "debezium.sink.type=redis", "debezium.sink.type")]
    [InlineData(Server + "%dev.debezium.source.column.exclude.list=a.b.c", "%dev")]
    [InlineData(MySql + "snapshot.mode=no_data snapshot.select.statement.overrides=a.b", "snapshot.select")]
    [InlineData(Canal + "canal.instance.master.tlsVersions=TLSv1.3", "tlsVersions")]
    [InlineData(Canal + "canal.mq.partitionhash=x", "partitionhash")]
    [InlineData(Canal + "canal.mq.dynamicTopic=a:(", "dynamicTopic")]
    [InlineData(Canal + "canal.instance.filter.black.regex=s.[[:alpha:]]", "black.regex")]
    [InlineData(Instance, "canal.serverMode")]
    [InlineData(Canal + "canal.instance.filter.rows=true", "filter.rows")]
    [InlineData(Canal + "canal.instance.filter.black.field=a.b.card", "black.field")]
    [InlineData(Canal + "canal.mq.flatMessage=false", "flatMessage")]
    [InlineData(MySql + Flat + Insert + "transforms=i,f", "transforms.f.type")]
    [InlineData(MySql + Insert + "transforms=i transforms.i.topic.field=t", "topic.field")]
    [InlineData(MySql + Insert + "transforms=i transforms.i.static.value=hunter2,x", "transforms.i.type")]
    [InlineData(MySql + Binary, "value.converter")]
    [InlineData(MySql + Outbox + Binary + Predicate + "table.include.list=a.box,a.b predicates.t.pattern=.*.a.box", "value.converter")]
    public void Setting_that_cannot_be_honored_is_named_and_prevents_a_start(string input, string label)
    {
        var file = Convert(input);
        Assert.Contains(label, Assert.Single(file.Notes, note => note.IsError).Label);
        Assert.DoesNotContain("hunter2", string.Concat(file.Notes));
        Assert.Contains("could not honor", Assert.Throws<ConnectException>(() => Load(file)).Message);
    }

    [Theory]
    [InlineData("", true), InlineData("false", true), InlineData("true", false)]
    public void Null_defaults_of_Avro_are_reported_unless_the_converter_ignores_them(string value, bool isReported)
    {
        var file = Convert($"{PostgreSql}{Avro}value.converter.ignore.default.for.nullables={value}");
        Assert.Equal((false, isReported), (file.HasErrors, file.Format().Contains("a NULL as null")));
        Assert.DoesNotContain("hstore", file.Format());
    }

    [Fact]
    public void Other_settings_are_named_in_comments()
    {
        var file = Convert(PostgreSql + "heartbeat.interval.ms=5 max.batch.size=9 slot.name=r slot.name=s");
        Assert.Null(Load(file).Source.Slot);
        Assert.All(
            ["# warning: heartbeat.interval.ms: ", "# warning: plugin.name: ", "# warning: slot.name: ", "#   max.batch.size"],
            text => Assert.Contains(text, file.Format())
        );
    }

    [Fact]
    public void Worker_supplies_converters_providers_and_the_credentials_of_its_producers()
    {
        var file = Convert(
            "bootstrap.servers=localhost:1 ssl.keystore.location=worker.jks producer.security.protocol=SSL "
                + "config.providers.e.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider key.converter=JsonConverter "
                + "key.converter.schemas.enable=false value.converter=JsonConverter value.converter.schemas.enable=false",
            MySql + "database.password=${e:SECRET} key.converter=JsonConverter value.converter.schemas.enable=true"
        );
        var settings = Load(file);
        Assert.Equal((RecordEncoding.JsonWithSchema, RecordEncoding.Json), (settings.Output.KeyEncoding, settings.Output.ValueEncoding));
        Assert.Equal(["localhost:1", "SSL"], settings.Kafka.Values);
        Assert.Equal("${env:SECRET}", file.Values["source.password"]);
    }

    [Theory]
    [InlineData("secret", false), InlineData(@"secret\u0020", true)]
    public void Space_around_a_password_is_reported(string password, bool isReported) =>
        Assert.Equal(isReported, Convert($"{MySql}database.password={password}").Notes.Any(note => note.Label == "database.password"));

    [Fact]
    public void Field_list_of_Canal_limits_only_its_tables_and_the_instance_overrides_the_server()
    {
        var settings = Load(
            Convert(
                Instance + "canal.instance.filter.field=a.t:id/name",
                "canal.serverMode=kafka canal.destinations=shop canal.mq.topic=other canal.instance.filter.black.field=a.u:card"
            )
        );
        Assert.Equal(("shop", "t"), (settings.Name, settings.Canal!.Topic));
        Assert.Equal(
            ["t.ID", "t.name", "u.id", "tt.card"],
            "t.ID t.name t.id2 t.card u.id u.card tt.card"
                .Split(' ')
                .Where(name => !settings.Tables.ExcludesColumn(new("a", name.Split('.')[0]), name.Split('.')[1]))
        );
    }

    [Theory]
    [InlineData("utf-8", "{@}")]
    [InlineData("utf-16", "// saved\r\n{\"name\": \"n\", \"config\": {@,}, \"tasks\": []}")]
    public void Json_keeps_every_character_of_a_value(string encoding, string frame)
    {
        const string Body = """
            "connector.class": "MySqlConnector", "topic.prefix": "p", "database.hostname": "localhost", "database.port": 7,
            "database.user": "u", "database.password": "é\\\ntables=x", "tombstones.on.delete": false, "converters": null
            """;
        File.WriteAllText(_folder.At("in"), frame.Replace("@", Body), Encoding.GetEncoding(encoding));
        var settings = Load(ConfigConverter.Convert(_folder.At("in")));
        Assert.Equal(
            ("é\\\ntables=x", 7, false),
            (settings.Source.Password, settings.Source.Hosts[0].Port, settings.Output.WritesTombstones)
        );
    }

    [Theory]
    [InlineData("{ \"a\":hunter2}", "line 2: the JSON is invalid")]
    [InlineData("{\"column.exclude.list\":[\"a.b.c\"]}", "nested objects or arrays")]
    [InlineData("{\"column.exclude.list\":\"a.b.c\",\"config\":{}}", "outside its object")]
    [InlineData("config: " + MySql, "is YAML")]
    [InlineData("", "none of connector.class")]
    [InlineData("connector.class=io.debezium.connector.oracle.OracleConnector", "is not supported")]
    public void Other_file_is_rejected(string input, string expected) =>
        Assert.Contains(expected, Assert.Throws<ConnectException>(() => Convert(input)).Message);

    private ConvertedFile Convert(params string[] files)
    {
        List<string> paths = [];
        foreach (var lines in files)
        {
            paths.Add(_folder.At($"{paths.Count}.properties"));
            File.WriteAllLines(paths[^1], lines.Split(' '));
        }

        return ConfigConverter.Convert(paths);
    }

    private CaptureSettings Load(ConvertedFile file)
    {
        File.WriteAllText(_folder.At("out"), file.Format());
        return SettingsFile.Load(_folder.At("out"), _ => "resolved");
    }
}
