using Barnabas.App;
using Barnabas.App.Start;

namespace Barnabas.Tests.App.Start;

public sealed class StartOptionsTests
{
    [Fact]
    public void All_options_can_be_combined()
    {
        var start = Parse(
            "server.properties",
            "--data",
            "d",
            "--listen=127.0.0.1:1",
            "--config",
            "a=b=c",
            "--config=e=f",
            "--config=g=",
            "--verbose",
            "--quiet",
            "--insecure-allow-public",
            "--strict"
        );
        Assert.Equal(
            ("server.properties", "d", "127.0.0.1:1", true, true, true, true),
            (start.File, start.Data, start.Listen, start.Verbose, start.Quiet, start.AllowPublic, start.IsStrict)
        );
        Assert.Equal([new("a", "b=c"), new("e", "f"), new("g", "")], start.Settings!);
    }

    [Fact]
    public void No_option_is_required()
    {
        var start = Parse();
        Assert.Empty(start.Settings!);
        Assert.Equal(new StartArguments(), start with { Settings = null });
    }

    [Fact]
    public void Last_value_of_a_repeated_option_wins()
    {
        var start = Parse("--data", "a", "--quiet", "--data", "b", "file", "--quiet", "--nodes", "3", "--nodes=5");
        Assert.Equal(("b", "file", true, 5), (start.Data, start.File, start.Quiet, start.Nodes));
    }

    [Theory]
    [InlineData("true")]
    [InlineData("@file")]
    [InlineData("start")]
    [InlineData("/h")]
    [InlineData("a:b=c")]
    public void Unusual_paths_are_taken_literally(string path)
    {
        Assert.Equal(path, Parse("--data", path).Data);
        Assert.Equal(path, Parse($"--data={path}").Data);
        Assert.Equal(path, Parse("--verbose", path).File);
    }

    [Fact]
    public void Arguments_round_trip_to_a_node_of_a_local_cluster()
    {
        var start = Parse(
            "--config",
            "a=b=c",
            "a file",
            "--verbose",
            "--quiet",
            "--insecure-allow-public",
            "--strict",
            "--data=d",
            "--listen",
            "1",
            "--nodes",
            "3"
        );
        Assert.Equal(3, start.Nodes);
        var member = Parse([StartArguments.MemberOption, .. start.ToCommandLine()]);
        Assert.Equal(start.Settings!, member.Settings!);
        Assert.Equal(start with { Nodes = 1, IsMember = true, Settings = null }, member with { Settings = null });
    }

    [Theory]
    [InlineData("--help")]
    [InlineData("-?")]
    [InlineData("server.properties", "-h")]
    public void Help_is_not_an_error_and_starts_nothing(params string[] args)
    {
        Assert.Null(StartOptions.Parse(["start", .. args]));
        Assert.Null(CommandLine.FindUsageError(["start", .. args]));
    }

    [Theory]
    [InlineData("--data needs a value: --data DIR", "--data")]
    [InlineData("--data needs a value: --data DIR", "--data=")]
    [InlineData("--data needs a value: --data DIR", "--data=", "server.properties")]
    [InlineData("--data needs a value: --data DIR", "--data", "")]
    [InlineData("--data needs a value: --data DIR", "--data", "d", "--data")]
    [InlineData("--listen needs a value: --listen [HOST:]PORT", "--quiet", "--listen")]
    [InlineData("--nodes needs a value: --nodes N", "--nodes")]
    [InlineData("--nodes 2: expected 1, 3 or 5; an even number of nodes adds no fault tolerance", "--nodes", "2")]
    [InlineData("--nodes 4: expected 1, 3 or 5", "--nodes=4")]
    [InlineData("--nodes 0: expected 1, 3 or 5", "--nodes", "0")]
    [InlineData("--nodes -1: expected 1, 3 or 5", "--nodes", "-1")]
    [InlineData("--nodes x: expected 1, 3 or 5", "--nodes", "x")]
    [InlineData("--tls cannot be combined with --nodes", "--tls", "node.pem", "--nodes", "3")]
    [InlineData("--save needs --user NAME", "--save", "admin.properties")]
    [InlineData("start has no option --brokers; did you mean --nodes?", "--brokers", "3")]
    [InlineData("--config a: expected KEY=VALUE", "--config", "a")]
    [InlineData("--config =a: expected KEY=VALUE", "--config", "=a")]
    [InlineData("--config ssl.key.password: other users of this host can read", "--config", "ssl.key.password=x")]
    [InlineData("--verbose takes no value", "--verbose=yes")]
    [InlineData("--insecure-allow-public takes no value", "--insecure-allow-public=false")]
    [InlineData("start has no option --port; did you mean --listen?", "--port", "9092")]
    [InlineData("start has no option --port; did you mean --listen?", "--port=9092")]
    [InlineData("start has no option --lisen; did you mean --listen?", "--lisen")]
    [InlineData("start has no option -data; did you mean --data?", "-data", "d")]
    [InlineData("start has no option --override; did you mean --config?", "--override", "a=b")]
    [InlineData(
        "start has no option --log.retention.ms; set a configuration key with --config log.retention.ms=VALUE",
        "--log.retention.ms=5"
    )]
    [InlineData("start has no option --bogus; the options are --data, --listen", "--bogus")]
    [InlineData("start takes one properties file, but got one.properties and two.properties", "one.properties", "two.properties")]
    [InlineData("an argument is empty; check for an unset shell variable", "")]
    public void Usage_error_is_reported_and_starts_nothing(string message, params string[] args)
    {
        Assert.Null(StartOptions.Parse(["start", .. args]));
        Assert.StartsWith(message, CommandLine.FindUsageError(["start", .. args]));
    }

    private static StartArguments Parse(params string[] args) => Assert.IsType<StartArguments>(StartOptions.Parse(["start", .. args]));
}
