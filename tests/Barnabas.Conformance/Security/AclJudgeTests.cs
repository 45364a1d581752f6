using Barnabas.Conformance.Support;
using Barnabas.Shared;
using Barnabas.Tests.Cluster.Security;

namespace Barnabas.Conformance.Security;

/// <summary>
/// Verifies the recorded authorization results against Kafka's authorizer, if it is installed. BARNABAS_UPDATE=1 rewrites them.
/// </summary>
public sealed class AclJudgeTests
{
    private const string Verdicts = "tests/Barnabas.Tests/Cluster/Security/verdicts.txt";

    [PeerFact(Need.Peer)]
    public void Kafkas_authorizer_matches_the_recorded_results()
    {
        using var folder = new TemporaryFolder();
        var input = folder.At("rules.txt");
        File.WriteAllText(input, string.Concat(DrawnRules.Draw(200, seed: 2024).Select(rules => rules.Lines())));
        var judge = Checkout.At("tests/Barnabas.Conformance/clients/java/AccessJudge.java");
        var command = $"java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -cp '{ApacheKafka.ClassPath}' '{judge}' < '{input}'";
        var answer = Command.Run("/bin/sh", ["-c", command]).Succeeded().Text;
        if (Environment.GetEnvironmentVariable("BARNABAS_UPDATE") == "1")
        {
            File.WriteAllText(Checkout.At(Verdicts), answer);
        }

        Assert.Equal(File.ReadAllText(Checkout.At(Verdicts)), answer);
    }
}
