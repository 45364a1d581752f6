using Barnabas.Shared;

namespace Barnabas.Tests.App.Commands;

[Collection(CommandsCollection.Name)]
[Trait("Category", "Slow")]
public sealed class QuotaCommandTests(CommandShell shell)
{
    [PeerFact(Need.Linux)]
    public async Task Quotas_are_set_listed_and_removed()
    {
        var result = await shell.RunAsync(
            """
            barnabas quota set --user alice producer_byte_rate=1000000 consumer_byte_rate=2000000
            barnabas quota set --user alice --client app producer_byte_rate=500000
            barnabas quota set --client-defaults request_percentage=12.5
            barnabas quota set --ip 127.0.0.9 connection_creation_rate=5
            barnabas quota set --user alice producer_byte_rate=3000000
            barnabas quota list -o jsonl
            barnabas quota list --user alice --client app
            barnabas quota remove --user alice consumer_byte_rate
            barnabas quota remove --user alice
            barnabas quota remove --user alice --client app
            barnabas quota remove --client-defaults
            barnabas quota remove --ip 127.0.0.9
            barnabas quota list
            """
        );
        Assert.Equal(
            [
                "QUOTA               FROM       TO",
                "producer_byte_rate  -     1000000",
                "consumer_byte_rate  -     2000000",
                "QUOTA               FROM      TO",
                "producer_byte_rate  -     500000",
                "QUOTA               FROM    TO",
                "request_percentage  -     12.5",
                "QUOTA                     FROM  TO",
                "connection_creation_rate  -      5",
                "QUOTA                  FROM       TO",
                "producer_byte_rate  1000000  3000000",
                """{"user":null,"client":null,"ip":"127.0.0.9","quota":"connection_creation_rate","value":5}""",
                """{"user":null,"client":"(all others)","ip":null,"quota":"request_percentage","value":12.5}""",
                """{"user":"alice","client":null,"ip":null,"quota":"consumer_byte_rate","value":2000000}""",
                """{"user":"alice","client":null,"ip":null,"quota":"producer_byte_rate","value":3000000}""",
                """{"user":"alice","client":"app","ip":null,"quota":"producer_byte_rate","value":500000}""",
                "USER   CLIENT  IP  QUOTA                VALUE",
                "alice  app     -   producer_byte_rate  500000",
                "QUOTA                  FROM  TO",
                "consumer_byte_rate  2000000  -",
                "QUOTA                  FROM  TO",
                "producer_byte_rate  3000000  -",
                "QUOTA                 FROM  TO",
                "producer_byte_rate  500000  -",
                "QUOTA               FROM  TO",
                "request_percentage  12.5  -",
                "QUOTA                     FROM  TO",
                "connection_creation_rate     5  -",
                "USER  CLIENT  IP  QUOTA  VALUE",
            ],
            result.Lines
        );
    }

    [PeerTheory(Need.Linux)]
    [InlineData("set producer_byte_rate=1", "select an entity with --user NAME, --client ID, both, or --ip ADDRESS")]
    [InlineData("set --user a producer_byte_rat=1", "unknown quota producer_byte_rat; did you mean producer_byte_rate?")]
    [InlineData("set --user a producer_byte_rate=1MB", "producer_byte_rate=1MB: expected a number")]
    [InlineData("set --user a producer_byte_rate", "producer_byte_rate: expected KEY=VALUE")]
    [InlineData("set --user a --user-defaults producer_byte_rate=1", "--user cannot be combined with --user-defaults")]
    [InlineData("set --user '' producer_byte_rate=1", "--user needs a name; use --user-defaults for the default")]
    [InlineData("remove --user a", "user a has no quotas")]
    [InlineData("remove --user a producer_byte_rate", "user a has no producer_byte_rate")]
    public async Task Invalid_quota_command_fails_with_a_one_line_error(string words, string message)
    {
        var (code, output, errors) = await shell.RunAsync($"barnabas quota {words}");
        Assert.Equal((1, ""), (code, output));
        Assert.Contains(message, Assert.Single(errors.Split('\n', StringSplitOptions.RemoveEmptyEntries)));
    }
}
