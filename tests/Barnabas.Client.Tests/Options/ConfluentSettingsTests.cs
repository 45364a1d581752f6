using System.Text;
using System.Text.RegularExpressions;
using Barnabas.Client.SchemaRegistry;
using Barnabas.Shared;
using Confluent.Kafka;
using Confluent.SchemaRegistry;

namespace Barnabas.Client.Tests.Options;

/// <summary>Applies every property and enum value of Confluent's configuration classes, and generates the manual's table of them.</summary>
public sealed partial class ConfluentSettingsTests
{
    private const string Page = "docs/reference/confluent-settings.md";

    /// <summary>Confluent has no class for share consumers; their settings are in <see cref="ConsumerConfig"/>.</summary>
    private static readonly (Type Config, Type Client, string Name)[] Clients =
    [
        (typeof(ProducerConfig), typeof(ProducerOptions), "producer"),
        (typeof(ConsumerConfig), typeof(ConsumerOptions), "consumer"),
        (typeof(ConsumerConfig), typeof(ShareConsumerOptions), "share consumer"),
        (typeof(AdminClientConfig), typeof(AdminOptions), "admin client"),
        (typeof(SchemaRegistryConfig), typeof(SchemaRegistryOptions), "registry client"),
    ];

    private static readonly (ConfluentSetting Setting, Type Client, string Name, SettingOutcome Outcome)[] All =
    [
        .. from client in Clients
        from setting in ConfluentSetting.GetAll(client.Config)
        select (setting, client.Client, client.Name, setting.ApplyObject(client.Client)),
    ];

    [Fact]
    public void Every_configuration_class_of_Confluents_client_is_covered() =>
        Assert.Empty(
            typeof(ClientConfig)
                .Assembly.GetExportedTypes()
                .Where(type => type.IsSubclassOf(typeof(ClientConfig)))
                .Except(Clients.Select(client => client.Config))
        );

    [Fact]
    public void Every_property_is_honored_or_reported_or_rejected_with_a_replacement()
    {
        foreach (var values in All.GroupBy(each => (each.Setting.Property.Name, each.Client)))
        {
            foreach (var (setting, _, name, outcome) in values)
            {
                var context = $"{setting} in a {name}: {outcome}";
                Assert.False(context.Contains("unknown", StringComparison.OrdinalIgnoreCase), context);
                Assert.True(
                    outcome.Error is null || (outcome.Error.Contains(setting.Key) && Replacement().IsMatch(outcome.Error)),
                    context
                );
                Assert.True(
                    outcome.Warning == "" || (outcome.Warning.Contains($"{setting.Key} has no effect") && outcome.Changes == ""),
                    context
                );
            }

            // One value of several may describe what the client does anyway. Every other value must be distinguishable from it.
            var silent = values.Where(each => each.Outcome is { Error: null, Warning: "" }).Select(each => each.Outcome.Changes).ToList();
            Assert.True(values.Count() > 1 || silent is not [""], $"{values.Key} is ignored silently");
            Assert.True(
                silent.Distinct().Count() == silent.Count || values.Key.Name == nameof(SchemaRegistryConfig.BearerAuthCredentialsSource),
                $"{values.Key} has values with the same effect"
            );
        }
    }

    [Fact]
    public void Property_name_in_configuration_has_the_same_effect_as_its_key() => Assert.All(All, each =>
        {
            var byName = each.Setting.ApplyName(each.Client);
            Assert.Equal(
                (each.Setting, each.Outcome.Error is null, each.Outcome.Warning, each.Outcome.Changes),
                (each.Setting, byName.Error is null, byName.Warning, byName.Changes)
            );
            Assert.DoesNotContain("unknown", byName.Error ?? "");
        });

    [Fact]
    [Trait("Category", "Slow")]
    public void Common_section_differs_only_in_not_warning_about_settings_of_other_clients() =>
        Assert.All(All.Where(each => each.Client != typeof(SchemaRegistryOptions)), each =>
        {
            var own = each.Setting.ApplyName(each.Client);
            var expected = own.Warning.Contains("this type of client") ? own with { Warning = "" } : own;
            Assert.Equal((each.Setting, expected), (each.Setting, each.Setting.ApplyName(each.Client, isCommon: true)));
        });

    [Fact]
    public void Producer_and_consumer_do_not_warn_about_each_others_settings_in_appsettings() =>
        Assert.All(
            All.Where(each => each.Name is "producer" or "consumer" && each.Setting.Property.DeclaringType == each.Setting.Config),
            each => Assert.Empty(each.Setting.GetWarningsInCommonSection())
        );

    /// <summary>The exceptions cannot weaken a connection: GSSAPI is rejected, and a client without a source of tokens fails.</summary>
    [Fact]
    public void Security_settings_are_honored_or_rejected() =>
        Assert.Equal(
            ["enable.sasl.oauthbearer.unsecure.jwt", "sasl.oauthbearer.sub.claim.name"],
            All.Where(each => each.Outcome.Warning != "")
                .Select(each => each.Setting.Key)
                .Where(key => SecurityKey().IsMatch(key) && !key.StartsWith("sasl.kerberos.", StringComparison.Ordinal))
                .Distinct()
        );

    [Fact]
    public void Empty_value_in_configuration_is_accepted_and_sets_nothing_but_an_empty_string() =>
        Assert.All(All.DistinctBy(each => (each.Setting.Property, each.Client)), each =>
        {
            var outcome = (each.Setting with { Value = "" }).ApplyName(each.Client);
            var isRequired = RequiredKey().IsMatch(each.Setting.Key) && each.Outcome.Warning == "";
            Assert.True(outcome.Error is null || isRequired, $"{each.Setting}: {outcome}");
            Assert.True(outcome.Changes.Split('\n').All(change => change is "" or [.., '=']), $"{each.Setting}: {outcome}");
        });

    [Fact]
    public void Page_is_up_to_date()
    {
        var path = Checkout.At(Page);
        var text = File.ReadAllText(path);
        var expected = new StringBuilder(text[..text.IndexOf("\n## ClientConfig", StringComparison.Ordinal)]);
        foreach (var section in All.GroupBy(each => GetSection(each.Setting)).OrderBy(section => section.Key != nameof(ClientConfig)))
        {
            expected.Append($"\n## {section.Key}\n\n| Property | Key | Result |\n|---|---|---|\n");
            foreach (var property in section.GroupBy(each => each.Setting.Property.Name))
            {
                var results = property
                    .GroupBy(each => each.Name, each => (each.Setting, each.Outcome))
                    .GroupBy(client => Describe([.. client]), client => client.Key)
                    .ToList();
                var cell = results is [var only]
                    ? only.Key
                    : string.Join("<br>", results.Select(result => $"**{Capitalize(string.Join(", ", result))}:** {result.Key}"));
                expected.Append($"| `{property.Key}` | `{property.First().Setting.Key}` | {cell} |\n");
            }
        }

        if (Environment.GetEnvironmentVariable("BARNABAS_UPDATE") == "1")
        {
            File.WriteAllText(path, text = $"{expected}");
        }

        Assert.True($"{expected}" == text, $"{Page} is out of date. Run this test with BARNABAS_UPDATE=1.");
    }

    private static string GetSection(ConfluentSetting setting) =>
        (setting.Property.DeclaringType == typeof(Config) ? typeof(ClientConfig) : setting.Property.DeclaringType!).Name;

    private static string Describe(List<(ConfluentSetting Setting, SettingOutcome Outcome)> values)
    {
        var changes = values.SelectMany(each => each.Outcome.Changes.Split('\n', StringSplitOptions.RemoveEmptyEntries)).ToList();
        var names = changes.Where(change => !change.Contains('~')).Select(change => $"`{change.Split('=')[0]}`").Distinct().ToList();

        // Idempotence follows the acknowledgements by default.
        var options = names.Count > 1 ? names.Where(name => name != "`EnableIdempotence`") : names;
        var honored =
            names.Count > 0 ? $"Sets {string.Join(" and ", options)}."
            : changes.Count > 0 ? "Honored."
            : "Accepted.";
        var results = values.GroupBy(each => DescribeProblem(each.Outcome) ?? honored, each => $"`{each.Setting.Text}`").ToList();
        return results is [var only] ? only.Key : string.Join(' ', results.Select(result => $"{string.Join(", ", result)}: {result.Key}"));
    }

    private static string? DescribeProblem(SettingOutcome outcome)
    {
        if (outcome.Error is { } error)
        {
            return $"Rejected. {Capitalize(ErrorPrefix().Replace(error, ""))}.";
        }

        return outcome.Warning == "" ? null
            : outcome.Warning.Split(": ", 2) is [_, var advice] ? $"No effect. {Capitalize(advice)}."
            : "No effect.";
    }

    private static string Capitalize(string text) =>
        text.Split(' ')[0].AsSpan().ContainsAny(".'") ? text : char.ToUpperInvariant(text[0]) + text[1..];

    [GeneratedRegex(
        @"(^|[;:.,] )(or )?(use|set|pass|return|export|enable|restrict|supply|remove) |is not one of|IANA name",
        RegexOptions.IgnoreCase
    )]
    private static partial Regex Replacement();

    [GeneratedRegex(@"(^|\.)(ssl|sasl|https|security|auth)\.")]
    private static partial Regex SecurityKey();

    [GeneratedRegex(@"(bootstrap\.servers|security\.protocol|group\.id|\.url|\.client\.id|\.client\.secret)$")]
    private static partial Regex RequiredKey();

    [GeneratedRegex(@"^[a-z.]+: (('[^']*'|this value) is not supported: )?")]
    private static partial Regex ErrorPrefix();
}
