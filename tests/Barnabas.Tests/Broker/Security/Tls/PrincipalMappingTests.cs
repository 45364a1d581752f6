using Barnabas.Broker.Config;
using Barnabas.Broker.Security.Tls;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Security.Tls;

/// <summary>
/// Compares principal mapping rules with the results of Apache Kafka 4.3.1 in kafka-rules.tsv. Its columns are the rules, the subject and
/// the name. ! means that no rule matches, and !! that the rules are invalid.
/// </summary>
public sealed class PrincipalMappingTests
{
    [Fact]
    [ConfigKey("ssl.principal.mapping.rules")]
    public void Rules_map_subjects_as_Kafka_does()
    {
        var rows = File.ReadAllLines(Checkout.At("tests/Barnabas.Tests/Broker/Security/Tls/kafka-rules.tsv"))
            .Select(line => line.Split('\t'))
            .ToList();
        var wrong = rows.Where(row => MapSubject(row[0], row[1]) != row[2])
            .Select(row => $"{row[0]} of {row[1]}: Kafka {row[2]}, ours {MapSubject(row[0], row[1])}")
            .ToList();
        Assert.True(wrong.Count == 0, string.Join('\n', wrong));
        Assert.True(rows.Count > 20);
    }

    [Fact]
    public void Invalid_rule_is_rejected_with_its_location()
    {
        var message = Assert.Throws<StartupException>(() => PrincipalMapping.Read("DEFAULT,RULE:^a$/x", "file, line 3")).Message;
        Assert.StartsWith("file, line 3: ssl.principal.mapping.rules: 'RULE:^a$/x' is not a valid rule", message);
    }

    private static string MapSubject(string rules, string subject)
    {
        try
        {
            return PrincipalMapping.Read(rules, "test").GetPrincipalName(subject);
        }
        catch (PrincipalMappingException)
        {
            return "!";
        }
        catch (StartupException)
        {
            return "!!";
        }
    }
}
