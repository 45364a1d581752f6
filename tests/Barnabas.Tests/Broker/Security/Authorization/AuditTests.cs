using System.Text.Json;
using Barnabas.Broker.Security.Audit;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Security.Authorization;

/// <summary>Tests the audit log, including the aggregation of repeated events, and the authorizer's shadow mode.</summary>
public sealed class AuditTests
{
    [Fact]
    [ConfigKey("barnabas.audit.file")]
    public async Task Denial_is_logged_as_one_escaped_JSON_line()
    {
        await using var broker = await ClientIdPrincipalBroker.Start("barnabas.audit.file=AUDIT");
        using var bob = broker.Connect("bob\n\"x\"");
        GetMetadataError(bob, "orders");
        var line = ReadAuditLines(broker).Single();
        Assert.Equal(
            ("denied", "User:bob\n\"x\"", "127.0.0.1", "Metadata", "Describe", "Topic", "orders"),
            (
                Text(line, "outcome"),
                Text(line, "principal"),
                Text(line, "host"),
                Text(line, "api"),
                Text(line, "operation"),
                Text(line, "resource"),
                Text(line, "name")
            )
        );
    }

    [Fact]
    public async Task Repeated_events_are_counted_and_flushed_at_shutdown()
    {
        var broker = await ClientIdPrincipalBroker.Start("barnabas.audit.file=AUDIT");
        await using (broker)
        {
            using var bob = broker.Connect("bob");
            for (var i = 0; i < 20; i++)
            {
                GetMetadataError(bob, "orders");
            }

            Assert.Single(ReadAuditLines(broker));
            await broker.Stop();
            Assert.Equal(19, ReadAuditLines(broker, 2)[1].GetProperty("times").GetInt32());
        }
    }

    /// <summary>A client that requests ever new names must not fill the disk or the memory.</summary>
    [Fact]
    public async Task Distinct_events_beyond_the_limit_are_only_counted()
    {
        var broker = await ClientIdPrincipalBroker.Start("barnabas.audit.file=AUDIT");
        await using (broker)
        {
            using var bob = broker.Connect("bob");
            bob.Send(
                "Metadata",
                12,
                Json(
                    $$"""{"topics":[{{string.Join(',', Enumerable.Range(0, AuditLog.MaxEvents + 77).Select(i => $$"""{"name":"t{{i}}"}"""))}}]}"""
                )
            );
            await broker.Stop();
            Assert.Equal(AuditLog.MaxEvents, ReadAuditLines(broker, AuditLog.MaxEvents).Count);
            Assert.Contains("77 audit events were dropped", broker.Log);
        }
    }

    [Fact]
    public async Task Unwritable_audit_file_is_reported_once_and_blocks_no_request()
    {
        await using var broker = await ClientIdPrincipalBroker.Start("barnabas.audit.file=AUDIT");
        Polling.Until(() => File.Exists(broker.AuditFile));
        File.Delete(broker.AuditFile);
        Directory.CreateDirectory(broker.AuditFile);
        using var bob = broker.Connect("bob");
        Assert.Equal(29, GetMetadataError(bob, "a"));
        Assert.Equal(29, GetMetadataError(bob, "b"));
        Polling.Until(() => broker.Log.Contains("events are being lost", StringComparison.Ordinal));
        Directory.Delete(broker.AuditFile);
        Assert.Equal(29, GetMetadataError(bob, "c"));

        // The line for "b" is written in the background, so it may also have succeeded.
        Polling.Until(() => Text(ReadAuditLines(broker)[^1], "name") == "c");
        Assert.Equal(2, broker.Log.Split("events are being lost").Length);
    }

    [Fact]
    public async Task Audit_file_in_a_missing_directory_is_reported_at_startup()
    {
        await using var broker = await ClientIdPrincipalBroker.Start("barnabas.audit.file=AUDIT/none.jsonl");
        Polling.Until(() => broker.Log.Contains("events are being lost", StringComparison.Ordinal));
    }

    [Fact]
    public void Control_characters_in_names_are_escaped()
    {
        foreach (var resource in (string?[])["Topic", null])
        {
            var line = new AuditEvent(
                "denied",
                "User:bob\n\u001b[2Jx",
                "127.0.0.1",
                "Metadata",
                resource is null ? "a\r\nb" : "Read",
                resource,
                "t\nu"
            ).ToString();
            Assert.DoesNotContain(line, char.IsControl);
        }
    }

    [Fact]
    public async Task Resources_filtered_from_a_list_are_not_logged_as_denials()
    {
        await using var broker = await ClientIdPrincipalBroker.Start("barnabas.audit.file=AUDIT");
        using var admin = broker.Connect("admin");
        admin.Send(
            "CreateTopics",
            7,
            Json(
                """{"timeoutMs":30000,"topics":[{"name":"a","numPartitions":1,"replicationFactor":1},{"name":"b","numPartitions":1,"replicationFactor":1}]}"""
            )
        );
        using var bob = broker.Connect("bob");
        Assert.Equal(0, bob.Send("Metadata", 12, Json("""{"topics":null}""")).GetProperty("topics").GetArrayLength());
        bob.Send("ListGroups", 4, Json("{}"));
        bob.Send("ListTransactions", 1, Json("{}"));
        GetMetadataError(bob, "last");
        Assert.Equal("last", Text(ReadAuditLines(broker).Single(), "name"));
    }

    [Fact]
    [ConfigKey("barnabas.authorizer.shadow")]
    public async Task Shadow_mode_allows_requests_and_logs_what_it_would_deny()
    {
        await using var broker = await ClientIdPrincipalBroker.Start("barnabas.audit.file=AUDIT", "barnabas.authorizer.shadow=true");
        using var bob = broker.Connect("bob");
        var created = bob.Send(
            "CreateTopics",
            7,
            Json("""{"timeoutMs":30000,"topics":[{"name":"a","numPartitions":1,"replicationFactor":1}]}""")
        );
        Assert.Equal(0, created.GetProperty("topics")[0].GetProperty("errorCode").GetInt32());
        Assert.Equal(0, GetMetadataError(bob, "a"));
        Assert.Contains(ReadAuditLines(broker), line => Text(line, "outcome") == "would be denied" && Text(line, "name") == "a");
    }

    [Fact]
    [ConfigKey("barnabas.audit")]
    public async Task Audit_all_without_a_file_logs_allowed_requests_to_the_broker_log()
    {
        await using var broker = await ClientIdPrincipalBroker.Start("barnabas.audit=all");
        using var admin = broker.Connect("admin");
        GetMetadataError(admin, "orders");
        Polling.Until(() =>
            broker.Log.Contains("User:admin from 127.0.0.1: Describe on Topic orders allowed (Metadata)", StringComparison.Ordinal)
        );
    }

    [Fact]
    [ConfigKey("allow.everyone.if.no.acl.found")]
    public async Task Allow_everyone_applies_only_to_resources_without_ACLs()
    {
        await using var broker = await ClientIdPrincipalBroker.Start(
            "allow.everyone.if.no.acl.found=true",
            "auto.create.topics.enable=false"
        );
        using var bob = broker.Connect("bob");
        Assert.Equal(3, GetMetadataError(bob, "free"));
        using var admin = broker.Connect("admin");
        admin.Send(
            "CreateAcls",
            3,
            Json(
                """{"creations":[{"resourceType":2,"resourceName":"fr","resourcePatternType":4,"principal":"User:x","host":"*","operation":3,"permissionType":3}]}"""
            )
        );
        Assert.Equal(29, GetMetadataError(bob, "free"));
    }

    private static int GetMetadataError(JsonKafkaConnection connection, string topic) =>
        connection
            .Send("Metadata", 12, Json($$"""{"topics":[{"name":"{{topic}}"}]}"""))
            .GetProperty("topics")[0]
            .GetProperty("errorCode")
            .GetInt32();

    private static JsonElement Json(string text) => JsonDocument.Parse(text).RootElement;

    private static string Text(JsonElement line, string name) => line.GetProperty(name).GetString()!;

    // Events are written asynchronously, so they can appear after the response.
    private static List<JsonElement> ReadAuditLines(ClientIdPrincipalBroker broker, int minCount = 1)
    {
        Polling.Until(() => File.Exists(broker.AuditFile) && File.ReadAllLines(broker.AuditFile).Length >= minCount);
        return [.. File.ReadAllLines(broker.AuditFile).Select(Json)];
    }
}
