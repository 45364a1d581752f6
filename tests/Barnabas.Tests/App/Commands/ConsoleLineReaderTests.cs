using System.Text;
using Barnabas.App.KafkaScripts;

namespace Barnabas.Tests.App.Commands;

public sealed class ConsoleLineReaderTests
{
    [Fact]
    public void Header_without_a_separator_has_a_null_value_if_errors_are_ignored()
    {
        var reader = new ConsoleLineReader(new Dictionary<string, string> { ["parse.headers"] = "true", ["ignore.error"] = "true" });
        Assert.Equal(
            [("a", "1"), ("bare", null)],
            reader
                .Read("a:1,bare,\tvalue"u8, 1)
                .Headers.Select(each => (each.Key, each.Value is null ? null : Encoding.UTF8.GetString(each.Value)))
        );
    }
}
