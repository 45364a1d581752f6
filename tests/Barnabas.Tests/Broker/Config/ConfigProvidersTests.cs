using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Config;

public sealed class ConfigProvidersTests : IDisposable
{
    private const string Package = "org.apache.kafka.common.config.provider.";
    private readonly TempFolder _folder = new();

    public ConfigProvidersTests()
    {
        Write("secrets.properties", "dir=/from/file\nempty=\nblank=  a b  \nnested=${env:HOME_ON}\nwith\\:colon=c\nnumber=s3cret\n");
        Write("broken.properties", "\\u12g4=x");
        Write("sub/password", "from directory\n");
        Write("sub/.hidden", "x");
        Write("other/o.properties", "k=v\n");
    }

    public void Dispose() => _folder.Dispose();

    [Fact]
    [ConfigKey("config.providers")]
    public void Placeholders_resolve_as_in_Kafka_and_unresolved_ones_are_rejected()
    {
        var mismatches = new List<string>();
        foreach (var row in File.ReadLines(Checkout.At("tests/Barnabas.Tests/Broker/Config/kafka-placeholders.tsv")).Skip(1))
        {
            var (setup, value, expected) = row.Split('\t') is [var a, var b, var c] ? (a, b, c) : throw new FormatException(row);
            // Kafka uses an unresolved placeholder literally, for example as a directory name. Barnabas rejects it.
            expected = expected.Contains("${", StringComparison.Ordinal) ? "refused" : expected;
            var actual = Resolve(
                setup,
                value.Replace("@", _folder.Path, StringComparison.Ordinal).Replace("\\n", "\n", StringComparison.Ordinal)
            );
            actual = actual.Replace(_folder.Path, "@", StringComparison.Ordinal).Replace("\n", "\\n", StringComparison.Ordinal);
            if (actual != expected)
            {
                mismatches.Add($"{setup}: {value}: {actual}, not {expected}");
            }
        }

        Assert.Empty(mismatches);
    }

    [Theory]
    [InlineData("${env:NOT_SET}", "broker.rack: ${env:NOT_SET} cannot be resolved: the environment variable NOT_SET is not set")]
    [InlineData(
        "${vault:a:b}",
        "there is no provider named 'vault'; add config.providers=vault and config.providers.vault.class=" + Package
    )]
    [InlineData("${file:@/none:b}", "@/none does not exist")]
    [InlineData("${file:@/sub:b}", "@/sub is a directory, not a properties file")]
    [InlineData("${file:@/secrets.properties:b}", "@/secrets.properties has no key 'b'")]
    [InlineData("${file:@/broken.properties:b}", "@/broken.properties, line 1: \\u needs four hexadecimal digits")]
    [InlineData("${directory:@/sub:../secrets.properties}", "@/sub has no file '../secrets.properties'")]
    [InlineData("${plug:a}", "config.providers.plug.class is com.example.Vault, a Java plugin that Barnabas cannot load")]
    [InlineData("${DATA_DIR}", "unresolved placeholder ${DATA_DIR}; write the value, or use ${env:NAME} with config.providers=env")]
    [InlineData("${env:NESTED}", "the value of ${env:NESTED} contains another placeholder")]
    public void Unresolved_placeholder_is_reported_in_one_line(string value, string expected)
    {
        var settings = Providers("all");
        settings["config.providers"] += ",plug";
        settings["config.providers.plug.class"] = "com.example.Vault";
        settings["broker.rack"] = value.Replace("@", _folder.Path, StringComparison.Ordinal);
        var message = Assert.Throws<StartupException>(() => Load(settings)).Message;
        Assert.Contains(expected.Replace("@", _folder.Path, StringComparison.Ordinal), message);
        Assert.DoesNotContain('\n', message);
    }

    [Fact]
    public void Provider_missing_from_config_providers_is_not_used()
    {
        var settings = Providers("all");
        settings["config.providers"] = "file,directory";
        settings["broker.rack"] = "${env:DATA_DIR}";
        Assert.Contains("there is no provider named 'env'", Assert.Throws<StartupException>(() => Load(settings)).Message);
    }

    [Fact]
    public void Allowed_path_does_not_match_a_sibling_with_the_same_prefix()
    {
        Write("subway/o.properties", "k=v\n");
        var settings = Providers("allowed-several");
        settings["broker.rack"] = $"${{file:{_folder.Path}/subway/o.properties:k}}";
        Assert.Contains("param.allowed.paths does not allow it", Assert.Throws<StartupException>(() => Load(settings)).Message);
    }

    [Theory]
    [InlineData("num.partitions")]
    [InlineData("log.cleanup.policy")]
    [InlineData("compression.type")]
    [InlineData("listeners")]
    [InlineData("advertised.listeners")]
    [InlineData("inter.broker.listener.name")]
    [InlineData("max.connections.per.ip.overrides")]
    [InlineData("listener.security.protocol.map")]
    [InlineData("controller.quorum.voters")]
    public void Secret_in_the_wrong_key_is_not_printed(string key)
    {
        var settings = Providers("all");
        settings[key] = $"${{file:{_folder.Path}/secrets.properties:number}}";
        var message = Assert.Throws<StartupException>(() => Load(settings)).Message;
        Assert.Contains(key, message);
        Assert.DoesNotContain("s3cret", message, StringComparison.OrdinalIgnoreCase);
    }

    [Fact]
    public void Redacting_a_short_value_does_not_garble_other_errors()
    {
        var settings = Providers("all");
        settings["ssl.key.password"] = "${env:HOME_ON}";
        settings["broker.rack"] = "${env:BLANKS}";
        settings["listeners"] = "HOME://x:1";
        Assert.EndsWith(
            "listener HOME has no security protocol; add HOME:PLAINTEXT to listener.security.protocol.map",
            Assert.Throws<StartupException>(() => Load(settings)).Message
        );
    }

    [Fact]
    public void Providers_from_the_file_resolve_placeholders_in_flags()
    {
        var file = _folder.At("server.properties");
        File.WriteAllLines(file, Providers("all").Select(pair => $"{pair.Key}={pair.Value}"));
        var config = ConfigLoader.Load(
            new ConfigInputs
            {
                File = file,
                Environment = [new("RACK", "r1 ")],
                Flags = [new("broker.rack", "${env:RACK}")],
            }
        );
        Assert.Equal("r1", config.Text("broker.rack"));
    }

    private string Resolve(string setup, string value)
    {
        var settings = Providers(setup);
        settings["broker.rack"] = value;
        try
        {
            return Load(settings).Text("broker.rack")!;
        }
        catch (StartupException)
        {
            return "refused";
        }
    }

    private static BrokerConfig Load(Dictionary<string, string> settings) =>
        ConfigLoader.Load(
            new ConfigInputs
            {
                Flags = settings,
                Environment =
                [
                    new("DATA_DIR", "/from/env"),
                    new("HOME_ON", "home"),
                    new("EMPTY", ""),
                    new("BLANKS", "  x "),
                    new("NESTED", "${env:DATA_DIR}"),
                ],
            }
        );

    private Dictionary<string, string> Providers(string setup)
    {
        if (setup == "none")
        {
            return [];
        }

        if (setup == "named-otherwise")
        {
            return new() { ["config.providers"] = "strange", ["config.providers.strange.class"] = Package + "EnvVarConfigProvider" };
        }

        var all = new Dictionary<string, string>
        {
            ["config.providers"] = "env,file,directory",
            ["config.providers.env.class"] = Package + "EnvVarConfigProvider",
            ["config.providers.file.class"] = Package + "FileConfigProvider",
            ["config.providers.directory.class"] = Package + "DirectoryConfigProvider",
        };
        var pattern = setup switch
        {
            "allowlist" => "DATA_.*",
            "allowlist-part" => "DATA",
            "allowlist-alternatives" => "HOME_ON|DATA_DIR",
            "allowlist-empty" => "",
            _ => null,
        };
        if (pattern is not null)
        {
            all["config.providers.env.param.allowlist.pattern"] = pattern;
        }

        string[] paths = setup switch
        {
            "allowed-other" => ["other"],
            "allowed-several" => ["other", "sub", "secrets.properties"],
            "allowed-all" => [""],
            _ => [],
        };
        if (paths.Length > 0)
        {
            var allowed = string.Join(',', paths.Select(path => Path.TrimEndingDirectorySeparator(_folder.At(path))));
            all["config.providers.file.param.allowed.paths"] = allowed;
            all["config.providers.directory.param.allowed.paths"] = allowed;
        }

        return all;
    }

    private void Write(string name, string text)
    {
        var path = _folder.At(name);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllText(path, text);
    }
}
