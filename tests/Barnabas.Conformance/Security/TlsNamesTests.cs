using System.Text;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Security;

/// <summary>Verifies the recorded certificate subjects and principal mappings against Java and Kafka.</summary>
public sealed class TlsNamesTests
{
    private const string Folder = "tests/Barnabas.Tests/Broker/Security/Tls/";

    [BrokerTheory(Need.Peer)]
    [InlineData("subjects", "java-subjects.tsv")]
    [InlineData("rules", "kafka-rules.tsv")]
    public void Recorded_results_match_Java_and_Kafka(string what, string file)
    {
        var recorded = File.ReadAllText(Checkout.At(Folder + file));
        var questions = string.Concat(recorded.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => line[..line.LastIndexOf('\t')] + "\n"));
        var judge = Checkout.At("tests/Barnabas.Conformance/clients/java/NameJudge.java");
        var told = Command.Run("java", ["-cp", ApacheKafka.ClassPath, judge, what], Encoding.UTF8.GetBytes(questions)).Succeeded().Text;
        Assert.Equal(recorded, told);
    }
}
