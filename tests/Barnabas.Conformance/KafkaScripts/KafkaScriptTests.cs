using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.KafkaScripts;

/// <summary>Runs the program under the names of Kafka's scripts and compares its output with transcripts of the real tools.</summary>
public sealed class KafkaScriptTests
{
    [ProgramTheory]
    [InlineData("topics")]
    [InlineData("records")]
    [InlineData("groups")]
    [InlineData("settings")]
    [InlineData("quotas")]
    [InlineData("storage")]
    [InlineData("acls")]
    [InlineData("users")]
    [InlineData("tokens")]
    [InlineData("cluster")]
    [Trait("Category", "Slow")]
    public void Output_matches_Kafkas_tools(string name)
    {
        var transcript = new Transcript(name);
        transcript.AssertMatches(
            transcript.Play(
                (tool, input, arguments) => Command.Run(Checkout.Program, [tool, .. arguments], System.Text.Encoding.UTF8.GetBytes(input))
            )
        );
    }
}

/// <summary>Tests starting on directories that Barnabas's <c>kafka-storage</c> has formatted.</summary>
public sealed class FormattedDirectoryTests
{
    private const string ClusterId = "MkU3OEVBNTcwNTJENDM2Qk";

    [ProgramTheory]
    [InlineData("--standalone")]
    [InlineData(null)]
    public void Barnabas_starts_on_the_formatted_directory(string? option) => FormatAndStart(BrokerKind.Barnabas, option);

    [Trait("Category", "Slow")]
    [BrokerFact(Need.Kafka)]
    public void Kafka_starts_on_the_formatted_directory() => FormatAndStart(BrokerKind.Kafka, "--standalone");

    private static void FormatAndStart(BrokerKind kind, string? option)
    {
        using var folder = new TempFolder();
        var (port, file) = (Ports.Take(), folder.At("server.properties"));
        var (key, controller) = option is null
            ? ("controller.quorum.voters", $"1@127.0.0.1:{port}")
            : ("controller.quorum.bootstrap.servers", $"127.0.0.1:{port}");
        File.WriteAllLines(
            file,
            [
                "process.roles=broker,controller",
                "node.id=1",
                "controller.listener.names=CONTROLLER",
                $"log.dirs={folder.At("data")}",
                $"listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:{port}",
                $"{key}={controller}",
            ]
        );
        Command
            .Run(Checkout.Program, ["kafka-storage", "format", "-t", ClusterId, "-c", file, .. option is null ? [] : new[] { option }])
            .Succeeded();
        using var broker = BrokerProcess.Start(kind, new Dictionary<string, string> { [key] = controller }, folder.At("data"), port);
        Assert.Equal(ClusterId, broker.ClusterId);
        Command.Run(Checkout.Program, ["kafka-topics", "--bootstrap-server", broker.Bootstrap, "--create", "--topic", "t"]).Succeeded();
        Assert.Equal("t\n", Command.Run(Checkout.Program, ["kafka-topics", "--bootstrap-server", broker.Bootstrap, "--list"]).Text);
    }
}

/// <summary>
/// Verifies the transcripts against Kafka's real tools under --long. BARNABAS_UPDATE=1 then rewrites the transcripts.
/// </summary>
[Trait("Category", "Slow")]
public sealed class KafkaTranscriptTests(KafkaTools tools) : IClassFixture<KafkaTools>
{
    [BrokerTheory(Need.Kafka, Need.LongRun)]
    [InlineData("topics")]
    [InlineData("records")]
    [InlineData("groups")]
    [InlineData("settings")]
    [InlineData("quotas")]
    [InlineData("storage")]
    [InlineData("acls")]
    [InlineData("users")]
    [InlineData("tokens")]
    [InlineData("cluster")]
    public void Kafkas_tools_match_the_transcripts(string name)
    {
        var transcript = new Transcript(name);

        // A producer in the shared JVM may be closed late, so each record must be written synchronously before the next call.
        string[] WithSync(string[] arguments) =>
            [.. arguments, "--sync", .. arguments.Contains("--timeout") ? Array.Empty<string>() : ["--timeout", "0"]];
        var played = transcript.Play(
            (tool, input, arguments) =>
                tools.RunWithInput(input, tool.Replace("kafka-", "").Replace(".sh", ""), input.Length > 0 ? WithSync(arguments) : arguments)
        );
        if (Environment.GetEnvironmentVariable("BARNABAS_UPDATE") == "1")
        {
            transcript.Write(played);
        }

        new Transcript(name).AssertMatches(played);
    }
}
