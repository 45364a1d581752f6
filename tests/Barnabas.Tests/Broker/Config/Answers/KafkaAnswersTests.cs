using System.Diagnostics;
using Barnabas.Base;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Dynamic;
using Barnabas.Cluster.Controller;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Platform;
using Barnabas.Tests.Log;

namespace Barnabas.Tests.Broker.Config.Answers;

/// <summary>
/// Checks that about 5,000 settings are accepted or rejected as in Apache Kafka 4.4. refused.txt records Kafka's results.
/// </summary>
public sealed class KafkaAnswersTests
{
    private static readonly KeyValuePair<string, string>[] None = [];
    private static readonly BrokerConfig Running = BrokerConfig.Of();

    private static readonly string Answers = Checkout.At("tests/Barnabas.Tests/Broker/Config/Answers/refused.txt");

    [Fact]
    public void Rejects_exactly_the_values_that_Kafka_rejects()
    {
        var lines = new List<string>();
        foreach (var question in ConfigQuestion.All())
        {
            if (question.Values.Where(value => !Takes(question, value)).ToList() is { Count: > 0 } refused)
            {
                lines.Add(question.Line(refused));
            }
        }

        Assert.Equal(File.ReadAllLines(Answers).Where(line => !line.StartsWith('#')), lines);
    }

    [PeerFact(Need.Peer)]
    [Trait("Category", "Slow")]
    public void Recorded_results_match_Kafka()
    {
        using var folder = new TempFolder();
        using var kafka = new Kafka(folder.Path) { Version = "4.4.0" };
        kafka.Start();
        var questions = ConfigQuestion.All();
        var answers = new Queue<string>(Ask(kafka.Address, questions.SelectMany(question => question.Values.Select(value =>
            string.Join('\t', question.With(value).Select(setting => $"{setting.Key}={setting.Value}").Prepend(question.Kind))))));
        var lines = new List<string>();
        foreach (var question in questions)
        {
            if (question.Values.Where(_ => answers.Dequeue() == "-").ToList() is { Count: > 0 } refused)
            {
                lines.Add(question.Line(refused));
            }
        }

        if (Environment.GetEnvironmentVariable("BARNABAS_UPDATE") == "1")
        {
            File.WriteAllLines(Answers, [
                "# What Apache Kafka refuses of the values that ConfigQuestion.cs asks for; it takes all others.",
                "# Written by BARNABAS_UPDATE=1 ./test --only tests --filter KafkaAnswers", .. lines]);
        }

        Assert.Equal(File.ReadAllLines(Answers).Where(line => !line.StartsWith('#')), lines);
    }

    private static bool Takes(ConfigQuestion question, string value)
    {
        if (question.Kind == "start")
        {
            try
            {
                var node = question.Key is "node.id" ? None : [new("node.id", "1")];
                return BrokerConfig.Of([.. node, .. question.With(value)]) is not null;
            }
            catch (StartupException)
            {
                return false;
            }
        }

        ConfigChange[] changes =
            [.. question.With(value).Select(setting => new ConfigChange(setting.Key, ConfigChangeKind.Set, setting.Value))];
        var outcome = question.Kind switch
        {
            "broker" => ConfigEdits.Broker(Running, isForAll: false, None, changes),
            "topic" => ConfigEdits.Topic(Running, None, changes),
            _ => ConfigEdits.Group(Running, None, changes),
        };
        return outcome.Error == ErrorCode.None;
    }

    private static string[] Ask(string address, IEnumerable<string> questions)
    {
        var start = new ProcessStartInfo("java",
        [
            "-Xmx256m", ApacheKafka.LogOption,
            "-cp", ApacheKafka.ClassPath44,
            Checkout.At("tests/Barnabas.Tests/Broker/Config/Answers/AskKafka.java"), address,
        ])
        {
            RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true,
        };
        using var process = Programs.Start(start);
        var errors = process.StandardError.ReadToEndAsync();
        var output = process.StandardOutput.ReadToEndAsync();
        foreach (var question in questions)
        {
            process.StandardInput.WriteLine(question);
        }

        process.StandardInput.Close();
        Assert.True(process.WaitForExit(TimeSpan.FromMinutes(3)), "Kafka did not respond");
        Assert.True(process.ExitCode == 0, errors.Result);
        return output.Result.Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }
}
