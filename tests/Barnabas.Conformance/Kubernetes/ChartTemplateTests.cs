using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Barnabas.Shared;

namespace Barnabas.Conformance.Kubernetes;

/// <summary>Tests the chart without a cluster.</summary>
public sealed class ChartTemplateTests
{
    [PeerFact(Need.Helm)]
    public void Chart_passes_helm_lint() =>
        Command.Run(Chart.Helm, ["lint", "--strict", Checkout.At("packaging/chart"), "--set", "image.repository=barnabas"]).Succeeded();

    [PeerTheory(Need.Helm)]
    [InlineData("replica=5", "'replica' not allowed")]
    [InlineData("image.repository=", "Set image.repository")]
    [InlineData("replicas=2", "replicas must not be less than controllers")]
    [InlineData("controllers=2", "/controllers")]
    [InlineData("replicas=4,brokers.replicas=3", "replicas must equal controllers")]
    [InlineData("external.enabled=true", "Set external.host")]
    [InlineData("external.enabled=true,external.host=localhost", "must contain {id}")]
    [InlineData("external.host=a;b", "/external/host")]
    [InlineData(@"config.log\.dirs=/tmp", "Remove log.dirs from config")]
    [InlineData(@"config.node\.id=7", "Remove node.id from config")]
    [InlineData("env[0].name=KAFKA_LOG_DIRS", "Move KAFKA_LOG_DIRS")]
    [InlineData("apply.topics[0].config.a=9223372036854775807", "/apply/topics/0/config/a")]
    [InlineData("users={admin}", "Remove admin from users")]
    [InlineData("users={barnabas.node}", "/users/0")]
    [InlineData("users={a_b,a-b}", "would share the Secret kafka-user-a-b")]
    [InlineData("users={Admin}", "would share the Secret kafka-user-admin")]
    [InlineData("tiering.restore=true", "needs tiering.enabled")]
    [InlineData("tiering.enabled=true", "Set tiering.bucket")]
    [InlineData("mirrors.a.user=b,mirrors.a.config.topics=c", "Add b to users")]
    public void Invalid_values_are_rejected(string values, string message)
    {
        var result = Chart.Render(values);
        Assert.NotEqual(0, result.ExitCode);
        Assert.Contains(message, result.Errors);
    }

    // https://github.com/bitnami/charts/issues/23407
    [PeerFact(Need.Helm)]
    public void Templates_are_deterministic_and_contain_no_Secret()
    {
        var first = Chart.Render("users={a,b}").Succeeded().Text;
        Assert.Equal(first, Chart.Render("users={a,b}").Text);
        Assert.DoesNotContain("kind: Secret", first);
        Assert.DoesNotContain("insecure", first);
        Assert.All(Directory.GetFiles(Checkout.At("packaging/chart/templates")), file =>
            Assert.DoesNotContain("lookup", File.ReadAllText(file))
        );
    }

    // https://github.com/redpanda-data/documentation/issues/1142
    [PeerFact(Need.Helm)]
    public void Immutable_fields_depend_on_neither_the_version_nor_other_values()
    {
        using var folder = new TempFolder();
        var changed = Chart.Render("replicas=5,image.tag=v9,podAnnotations.a=b,monitoring.labels.c=d", Chart.Package(folder.At("")));
        Assert.Contains("volumeClaimTemplates", Extract(changed));
        Assert.Equal(Extract(Chart.Render("")), Extract(changed));

        static string Extract(CommandResult result) => Regex.Match(result.Text, "(?s)podManagementPolicy.*?\n  template:").Value;
    }

    // https://github.com/redpanda-data/helm-charts/issues/150
    [PeerFact(Need.Helm)]
    public void Liveness_does_not_depend_on_recovery_and_allows_a_slow_response() =>
        Assert.Matches("livenessProbe:\n.*/health/live.*\n *timeoutSeconds: 10", Chart.Render("").Text);

    [PeerFact(Need.Helm)]
    public void Config_can_replace_a_default_by_false_and_adds_to_the_super_users()
    {
        var text = Chart.Render(@"config.controller\.quorum\.auto\.join\.enable=false,config.super\.users=User:a\\b").Succeeded().Text;
        Assert.DoesNotContain("auto.join.enable=true", text);
        Assert.Contains(@"super.users=User:barnabas.node;User:admin;User:a\\b", text);
    }

    [PeerTheory(Need.Helm)]
    [InlineData("external.enabled=false", "9070"), InlineData("external.enabled=true,external.host=b{id}.test", "9070 9095")]
    public void NetworkPolicy_restricts_all_ports_except_the_console_and_the_external_listener(string values, string expected)
    {
        var text = Chart.Render($"networkPolicy.enabled=true,{values}").Succeeded().Text;
        var unrestricted = Regex.Matches(text, @"- ports: \[(.*)\]\n(?! *from:)").SelectMany(rule => Regex.Matches(rule.Value, @"\d+"));
        Assert.Equal(expected, string.Join(' ', unrestricted.Select(port => port.Value).Order()));
        Assert.DoesNotMatch(@"from: (\[\]|null)", text);
    }

    [PeerFact(Need.Helm)]
    public void Empty_values_equal_the_defaults() =>
        Assert.Equal(
            Chart.Render("").Text,
            Chart.Render("users=null,apply=null,podAnnotations=null,config=null,env=null").Succeeded().Text
        );

    [PeerFact(Need.Helm)]
    public void Parent_chart_can_replace_the_name_and_omit_the_IDs() =>
        Assert.DoesNotMatch(
            @"(?<![./])\bkafka\b|runAsUser",
            Chart.Render("fullnameOverride=other,platformAssignsIds=true").Succeeded().Text
        );

    [PeerFact(Need.Helm)]
    public void Packaged_chart_has_the_alerts_and_the_dashboard()
    {
        using var folder = new TempFolder();
        var result = Chart.Render(
            "monitoring.podMonitor=true,monitoring.rules=true,monitoring.dashboard=true",
            Chart.Package(folder.At(""))
        );
        Assert.All(["kind: PodMonitor", "- alert:", "grafana_dashboard", "panels"], text => Assert.Contains(text, result.Succeeded().Text));
    }

    // Kubernetes lets an installer grant only the permissions that it has, so another one would break upgrades.
    [PeerFact(Need.Helm)]
    public void Roles_grant_only_the_permissions_of_earlier_releases()
    {
        var granted =
            from match in Regex.Matches(Chart.Render("").Succeeded().Text, "(?m)^rules: (.*)")
            from rule in JsonNode.Parse(match.Groups[1].Value)!.AsArray()
            from resource in rule!["resources"]!.AsArray()
            from verb in rule!["verbs"]!.AsArray()
            select $"{verb} {resource}";
        Assert.Equal(
            ["create secrets", "get secrets", "get statefulsets", "list persistentvolumeclaims", "update secrets"],
            granted.Distinct().Order()
        );
    }

    [PeerFact(Need.Helm)]
    public void User_keeps_its_name_and_gets_a_valid_Secret()
    {
        var text = Chart.Render("users={Order_service},mirrors.a.user=Order_service,mirrors.a.config.topics=c").Succeeded().Text;
        Assert.Contains("- name: Order_service", text);
        Assert.Equal(
            ["admin", "order-service"],
            Regex.Matches(text, @"(?<=kafka-user-)[-\w]+").Select(name => name.Value).Distinct().Order()
        );
    }

    [PeerFact(Need.Helm)]
    public void Resources_are_applied_after_a_rollback_and_despite_added_partitions() =>
        Assert.Matches("(?s)post-rollback.*--allow-drift", Chart.Render("").Text);
}
