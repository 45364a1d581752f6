using System.Text.RegularExpressions;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Config.Security;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Barnabas.Tests.Conventions;

/// <summary>Checks the configuration reference against the key tables, and against the keys that tests prove to have an effect.</summary>
public sealed class ConfigurationPageTests
{
    /// <summary>Timeouts and sizes that the broker uses, but that no test changes. The page documents them as working.</summary>
    private static readonly string[] Unproven =
    [
        "add.partitions.to.txn.retry.backoff.max.ms",
        "controller.quorum.election.backoff.max.ms",
        "controller.quorum.election.timeout.ms",
        "controller.quorum.fetch.timeout.ms",
        "controller.quorum.request.timeout.ms",
        "controller.quorum.retry.backoff.ms",
        "delegation.token.expiry.check.interval.ms",
        "metadata.log.segment.bytes",
        "replica.fetch.backoff.ms",
        "replica.fetch.max.bytes",
        "replica.fetch.min.bytes",
        "replica.fetch.response.max.bytes",
        "replica.fetch.wait.max.ms",
        "replica.socket.timeout.ms",
        "share.coordinator.write.timeout.ms",
    ];

    /// <summary>Keys that are read but have no effect: no scope is required of a signed token.</summary>
    private static readonly string[] ReadWithoutEffect = ["sasl.oauthbearer.scope.claim.name"];

    [Fact]
    public void Page_is_up_to_date() =>
        GeneratedPage.AssertUpToDate("docs/reference/configuration.md", ConfigurationPage.Render([.. ProvenKeys(), .. Unproven]));

    [Fact]
    [Trait("Category", "Slow")]
    public void ConfigKey_attributes_name_existing_keys()
    {
        var unknown = ProvenKeys().Where(name => ConfigurationPage.Tables.All(table => table.Find(name) is null));
        Sources.AssertNone("[ConfigKey] must name a declared key:", unknown);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Every_key_that_the_broker_reads_is_documented_as_working()
    {
        var read =
            from file in Sources.CSharp("src/Barnabas.Broker")
            from call in Regex.Matches(file.Text, """\b(?:Int|Long|LongOrNull|Double|Boolean|Text|Items)\("([a-z0-9.]+)"[,)]""")
            let name = call.Groups[1].Value
            where ConfigurationPage.Tables.Any(table => table.Find(name) is { IsInternal: false })
            select name;
        var (unproven, listed) = (read.Except(ProvenKeys()).ToList(), Unproven.Concat(ReadWithoutEffect).ToList());
        Sources.AssertNone("A key that is read needs a test with [ConfigKey]:", unproven.Except(listed));
        Sources.AssertNone("Remove keys that are tested, or no longer read, from the lists in this class:", listed.Except(unproven));
    }

    [Fact]
    public void Example_loads_without_warnings()
    {
        var file = Path.GetTempFileName();
        try
        {
            File.WriteAllText(file, ConfigurationPage.Example);
            var config = ConfigLoader.Load(new ConfigInputs { File = file }, warning => Assert.Fail(warning));
            Assert.Equal(72 * 3_600_000L, config.TopicDefaults.Log.RetentionMs);
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Fact]
    public void Implemented_keys_are_not_listed_as_unsupported()
    {
        var proven = ProvenKeys();
        Sources.AssertNone(
            $"Remove implemented keys from {nameof(SafetyCriticalKeys)}:",
            SafetyCriticalKeys.Unsupported.Select(key => key.Name).Where(proven.Contains)
        );
    }

    [Fact]
    public void Every_key_without_effect_is_either_rejected_or_classified_as_harmless()
    {
        var code = string.Concat(
            Sources
                .CSharp("src/Barnabas.Broker")
                .Select(file => file.Text)
                .Where(text => !text.Contains("class ConfigRelations", StringComparison.Ordinal))
        );
        HashSet<string> working = [.. ProvenKeys(), .. Unproven];
        var ignored = ConfigurationPage
            .Tables.SelectMany(table => table.Keys)
            .Where(key => !working.Contains(key.Name) && !(key.IsInternal && code.Contains($"\"{key.Name}\"", StringComparison.Ordinal)))
            .Select(key => key.Name)
            .Except(SafetyCriticalKeys.Unsupported.Select(key => key.Name))
            .ToList();
        Sources.AssertNone(
            $"A key without effect belongs in {nameof(SafetyCriticalKeys)}, or with its reason in HarmlessKeys:",
            ignored.Except(HarmlessKeys.All)
        );
        Sources.AssertNone("Remove implemented and rejected keys from HarmlessKeys:", HarmlessKeys.All.Except(ignored));
    }

    private static HashSet<string> ProvenKeys() =>
        [
            .. from file in Sources.CSharp("tests")
            where file.Text.Contains("ConfigKey(", StringComparison.Ordinal)
            from attribute in file.Tree.DescendantNodes().OfType<AttributeSyntax>()
            where attribute.Name.ToString() == "ConfigKey"
            select ((LiteralExpressionSyntax)attribute.ArgumentList!.Arguments[0].Expression).Token.ValueText,
        ];
}
