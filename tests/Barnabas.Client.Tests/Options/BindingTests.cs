using Microsoft.Extensions.Configuration;

namespace Barnabas.Client.Tests.Options;

/// <summary>Tests that the configuration binder, which assigns every property, does not turn defaults into choices.</summary>
public sealed class BindingTests
{
    [Theory, InlineData("ClientId", "x", 1), InlineData("KeyHash", "Murmur2", 0), InlineData("KeyHash", "Crc32", 0)]
    public void Only_a_configured_hash_suppresses_the_warning_about_moving_keys(string name, string value, int expected)
    {
        List<string> warnings = [];
        var options = Bind(Bind(new ProducerOptions { OnWarning = warnings.Add }, name, value), "ClientId", "y");
        options.Set("metadata.broker.list", "localhost:9092");

        options.ToConnectionSettings();

        Assert.Equal(expected, warnings.Count(text => text.Contains("keys may move")));
    }

    [Theory, InlineData("ClientId", "x", true), InlineData("OffsetReset", "Latest", false)]
    public void Only_a_configured_reset_suppresses_the_warning_about_skipped_records(string name, string value, bool warns) =>
        Assert.Equal(warns, Bind(Bind(new ConsumerOptions(), name, value), "ClientId", "y").ToSettings().IsResetDefault);

    private static T Bind<T>(T options, string name, string value)
    {
        new ConfigurationBuilder().AddInMemoryCollection([new(name, value)]).Build().Bind(options);
        return options;
    }
}
