using Barnabas.Conformance.Support;
using Barnabas.Shared;
using Barnabas.Tests.Cluster.Security;

namespace Barnabas.Conformance.Security;

/// <summary>
/// Verifies the recorded authorization results against Kafka's authorizer, if it is installed. BARNABAS_UPDATE=1 rewrites them.
/// </summary>
public sealed class KafkaAuthorizerTests
{
    private const string ResultsFile = "tests/Barnabas.Tests/Cluster/Security/verdicts.txt";

    [PeerFact(Need.Kafka)]
    public void Kafkas_authorizer_matches_the_recorded_results()
    {
        using var folder = new TempFolder();
        var input = folder.At("rules.txt");
        File.WriteAllText(input, string.Concat(RandomAclCase.Generate(200, seed: 2024).Select(rules => rules.Serialize())));
        var program = Checkout.At("tests/Barnabas.Conformance/clients/java/AccessJudge.java");
        var command = $"java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -cp '{ApacheKafka.ClassPath}' '{program}' < '{input}'";
        var output = Command.Run("/bin/sh", ["-c", command]).Succeeded().Text;
        if (Environment.GetEnvironmentVariable("BARNABAS_UPDATE") == "1")
        {
            File.WriteAllText(Checkout.At(ResultsFile), output);
        }

        Assert.Equal(File.ReadAllText(Checkout.At(ResultsFile)), output);
    }
}
