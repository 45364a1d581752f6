using Barnabas.App.Start;

namespace Barnabas.Tests.App.Start;

public sealed class StartArgumentsTests
{
    [Fact]
    public void Everything_can_be_said_at_once()
    {
        string[] args =
        [
            "server.properties", "--data", "d", "--listen=127.0.0.1:1", "--config", "a=b=c", "--config=e=f", "--verbose", "--quiet",
            "--insecure-allow-public", "--strict",
        ];
        Assert.True(StartArguments.TryParse(args, out var start, out _));
        Assert.Equal(("server.properties", "d", "127.0.0.1:1", true, true, true, true),
            (start.File, start.Data, start.Listen, start.Verbose, start.Quiet, start.AllowPublic, start.IsStrict));
        Assert.Equal([new("a", "b=c"), new("e", "f")], start.Settings!);
    }

    [Fact]
    public void Nothing_need_be_said()
    {
        Assert.True(StartArguments.TryParse([], out var start, out _));
        Assert.Equal((null, null, null, false), (start.File, start.Data, start.Listen, start.Verbose));
        Assert.Empty(start.Settings!);
    }

    [Fact]
    public void What_a_node_of_several_is_told_is_read_as_it_was_meant()
    {
        string[] args = ["--config", "a=b=c", "a file", "--verbose", "--quiet", "--insecure-allow-public", "--strict", "--data=d", "--listen", "1"];
        Assert.True(StartArguments.TryParse([.. args, "--nodes", "3"], out var start, out _));
        Assert.Equal(3, start.Nodes);
        Assert.True(StartArguments.TryParse([StartArguments.Member, .. start.ToWords()], out var member, out _));
        Assert.Equal(start.Settings!, member.Settings!);
        Assert.Equal(start with { Nodes = 1, IsMember = true, Settings = null }, member with { Settings = null });
    }

    [Theory]
    [InlineData("--help")]
    [InlineData("server.properties", "-h")]
    public void A_call_for_help_is_no_mistake(params string[] args)
    {
        Assert.False(StartArguments.TryParse(args, out _, out var problem));
        Assert.Null(problem);
    }

    [Theory]
    [InlineData("--data needs a value: --data DIR", "--data")]
    [InlineData("--data needs a value: --data DIR", "--data=")]
    [InlineData("--listen needs a value: --listen HOST:PORT", "--quiet", "--listen")]
    [InlineData("--nodes needs a value: --nodes 3", "--nodes")]
    [InlineData("--nodes 2: there can be 1, 3 or 5; one node more than an odd number survives no more failures", "--nodes", "2")]
    [InlineData("--nodes 4: there can be 1, 3 or 5; one node more than an odd number survives no more failures", "--nodes=4")]
    [InlineData("--nodes 0: there can be 1, 3 or 5; one node more than an odd number survives no more failures", "--nodes", "0")]
    [InlineData("--nodes -1: there can be 1, 3 or 5; one node more than an odd number survives no more failures", "--nodes", "-1")]
    [InlineData("--nodes x: there can be 1, 3 or 5; one node more than an odd number survives no more failures", "--nodes", "x")]
    [InlineData("--tls is for one node; several nodes need a server.properties with TLS, each", "--tls", "node.pem", "--nodes", "3")]
    [InlineData("--save writes a file with which --user NAME logs in", "--save", "admin.properties")]
    [InlineData("start has no option --brokers; did you mean --nodes?", "--brokers", "3")]
    [InlineData("--config a: expected KEY=VALUE", "--config", "a")]
    [InlineData("--config =a: expected KEY=VALUE", "--config", "=a")]
    [InlineData("--verbose takes no value", "--verbose=yes")]
    [InlineData("start has no option --port; did you mean --listen?", "--port", "9092")]
    [InlineData("start has no option --port; did you mean --listen?", "--port=9092")]
    [InlineData("start has no option --lisen; did you mean --listen?", "--lisen")]
    [InlineData("start has no option -data; did you mean --data?", "-data", "d")]
    [InlineData("start has no option --override; did you mean --config?", "--override", "a=b")]
    [InlineData("start has no option --log.retention.ms; a key of the configuration is set with --config log.retention.ms=VALUE",
        "--log.retention.ms=5")]
    [InlineData("start has no option --bogus; 'barnabas help start' lists those that it has", "--bogus")]
    [InlineData("start takes one properties file, and one.properties and two.properties are two", "one.properties", "two.properties")]
    [InlineData("an argument is empty; is a variable of the shell not set?", "")]
    public void A_mistake_is_one_sentence(string sentence, params string[] args)
    {
        Assert.False(StartArguments.TryParse(args, out _, out var problem));
        Assert.Equal(sentence, problem);
    }
}
