using System.Text;
using System.Text.Json;
using Barnabas.Broker.Logging;

namespace Barnabas.Tests.Broker.Logging;

public sealed class OperatorLogTests
{
    private readonly MemoryStream _output = new();

    private string Written => Encoding.UTF8.GetString(_output.ToArray());

    [Fact]
    public void JSON_log_has_one_object_per_line()
    {
        var log = new OperatorLog(_output, isJson: true, LogLevel.Info);
        log.Warn("disk", "a \"slow\" write\nof two lines", new IOException("late"));
        log.Info("program", "ready", json => json.WriteNumber("nodeId", 1));
        log.WritePlain("a card for people");
        var lines = Written.TrimEnd('\n').Split('\n');
        Assert.Equal(2, lines.Length);
        var first = JsonDocument.Parse(lines[0]).RootElement;
        Assert.Equal(
            ("warn", "disk", "a \"slow\" write\nof two lines", "IOException: late"),
            (
                first.GetProperty("level").GetString(),
                first.GetProperty("source").GetString(),
                first.GetProperty("message").GetString(),
                first.GetProperty("fault").GetString()
            )
        );
        Assert.Equal(1, JsonDocument.Parse(lines[1]).RootElement.GetProperty("nodeId").GetInt32());
    }

    [Fact]
    public void Text_log_has_time_level_source_and_message()
    {
        var log = new OperatorLog(_output, isJson: false, LogLevel.Info);
        log.Error("disk", "offline");
        log.WritePlain("card\n");
        Assert.Matches(@"^\d\d:\d\d:\d\d\.\d{3} error disk: offline\ncard\n$", Written);
    }

    [Fact]
    public void Entries_below_the_minimum_level_are_dropped()
    {
        var quiet = new OperatorLog(_output, isJson: false, LogLevel.Warn);
        quiet.Debug("a", "b");
        quiet.Info("a", "b");
        quiet.WritePlain("card");
        Assert.Equal("", Written);
        quiet.Warn("a", "b");
        Assert.NotEqual("", Written);
    }

    [Fact]
    public void Stack_traces_appear_only_at_debug_level()
    {
        Exception? thrown = null;
        try
        {
            throw new IOException("x");
        }
        catch (IOException fault)
        {
            thrown = fault;
        }

        new OperatorLog(_output, isJson: false, LogLevel.Info).Error("a", "b", thrown);
        Assert.DoesNotContain("   at ", Written);
        new OperatorLog(_output, isJson: false, LogLevel.Debug).Error("a", "b", thrown);
        Assert.Contains("   at ", Written);
    }
}
