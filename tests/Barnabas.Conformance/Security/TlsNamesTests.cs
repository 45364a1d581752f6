using System.Text;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Security;

/// <summary>Verifies the recorded certificate subjects and principal mappings against Java and Kafka.</summary>
public sealed class TlsNamesTests
{
    private const string Folder = "tests/Barnabas.Tests/Broker/Security/Tls/";

    [BrokerTheory(Need.Kafka)]
    [InlineData("subjects", "java-subjects.tsv")]
    [InlineData("rules", "kafka-rules.tsv")]
    public void Recorded_results_match_Java_and_Kafka(string mode, string file)
    {
        var recorded = File.ReadAllText(Checkout.At(Folder + file));
        var inputs = string.Concat(
            recorded.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => line[..line.LastIndexOf('\t')] + "\n")
        );
        var program = Checkout.At("tests/Barnabas.Conformance/clients/java/NameJudge.java");
        var output = Command.Run("java", ["-cp", ApacheKafka.ClassPath, program, mode], Encoding.UTF8.GetBytes(inputs)).Succeeded().Text;
        Assert.Equal(recorded, output);
    }
}
