using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Dynamic;
using Barnabas.Broker.Config.Loading;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Config;

public sealed class KeyAliasesTests
{
    private const string Alias = "barnabas.wire",
        Key = "barnabas.network.transport";

    [Fact]
    [ConfigKey("barnabas.wire")]
    public void Alias_sets_the_current_key_from_a_file_the_environment_or_a_flag()
    {
        var file = Path.GetTempFileName();
        try
        {
            File.WriteAllText(file, $"{Alias}=sockets\n");
            ConfigInputs[] sources =
            [
                new() { File = file },
                new() { Environment = [new("KAFKA_BARNABAS_WIRE", "sockets")] },
                new() { Flags = [new(Alias, "sockets")] },
            ];
            Assert.All(sources, inputs => Assert.Equal("sockets", ConfigLoader.Load(inputs, warning => Assert.Fail(warning)).Text(Key)));
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Fact]
    public void Both_names_are_accepted_only_with_the_same_value()
    {
        Assert.Equal("sockets", Load((Alias, "sockets"), (Key, " sockets ")).Text(Key));

        var error = Assert.Throws<StartupException>(() => Load((Alias, "sockets"), (Key, "epoll")));
        Assert.Contains($"{Alias}=sockets conflicts with {Key}=epoll", error.Message);
    }

    [Theory]
    [InlineData(Alias)]
    [InlineData(Key)]
    public void DescribeConfigs_returns_the_value_under_either_name(string configuredName)
    {
        var entries = ConfigDescriber.Broker(Load((configuredName, "sockets")), [Alias, Key]);

        Assert.Equal([Key, Alias], entries.Select(entry => entry.Name));
        Assert.All(entries, entry => Assert.Equal(("sockets", ConfigSource.StaticBroker), (entry.Value, entry.Source)));
    }

    [Fact]
    public void Alias_is_not_listed_unless_it_is_set_or_requested() =>
        Assert.DoesNotContain(ConfigDescriber.Broker(Load((Key, "sockets"))), entry => entry.Name == Alias);

    private static BrokerConfig Load(params (string Key, string Value)[] settings) =>
        BrokerConfig.FromSettings(settings.Select(setting => KeyValuePair.Create(setting.Key, setting.Value)));
}
